package quasinewton

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
	"parley/trainer"
)

// This file has a worker's pass over its rows, for the L-BFGS of a linear model. The trial point is the weights that
// the ranges want evaluated. The model has one output, or one for each class, and a row's margin is its raw score for
// an output. The weight of column c for output k is at c·outputs + k, and the biases come last.
// A row may have an exposure, such as the time over which its events were counted. WithExposure adds its logarithm to
// the margin.
//
// The task is the ranges' instruction. If task.fold is above 0, the rows of that fold are validation rows: they add
// only their loss, by which the ranges choose the L2 strength. task.refresh also asks for the statistics of the
// preconditioner (measure.go). These weight a row by its curvature, the second derivative of its loss, and may include
// the Gram matrix of the head, which is the set of the most frequent columns.
//
// Rows come in coded blocks. A block may store features as fields, each of which holds one feature for all rows, and
// has its other nonzeros as sparse rows. This file handles the sparse rows, and leaves the fields to a fieldPass or a
// coded.Matrix (fields.go).

// pass is the state of one worker's pass over its rows, in which it sums their losses and the gradient at the trial
// point. workers.Contribute creates it, calls add for each block of rows, and pushes its contribution. One goroutine uses
// it.
type pass struct {
	*workers            // the method, the model and the task, which the pass only reads
	*passSums           // the scalar results so far
	weights   []float32 // the trial weights of the worker's columns, and then the biases
	// sums has the gradient, in the layout of weights. If task.refresh is set, two more vectors of that length follow:
	// each column's curvature-weighted sums of values and of squared values.
	sums    []float64
	sampler *gramSampler // sums the Gram matrix of the head, if the task asks for that
	rows    int64        // the rows of the training set so far, including the validation fold and those of weight 0
	classes []float32    // the label of each class, in ascending order

	block     *coded.Block  // the block that is being added
	fieldPass *fieldPass    // nil unless that block has fields, and the model few outputs
	matrix    *coded.Matrix // nil unless that block has fields, and the model many outputs

	// The rest describes the current chunk.
	parts      []uint8   // the fold of each row, or 0 if the pass leaves it out; see plan.Plan.TrainingParts
	selected   []int     // the indexes of the rows of nonzero weight: first the training rows, then the validation rows
	validating []int     // the indexes of the validation rows alone
	labels     []float32 // the label of each selected row
	losses     []float64 // the loss of each selected row
	nullLosses []float64 // the loss of each validation row under the null model; only valid in validate
	gradients  []float64 // for each selected row and output, the margin, and then the loss's derivative by it
	hessians   []float64 // the second derivatives, in the same layout
	squares    []float32 // the squared values of the current row
}

// newPass begins a pass at the given weights. A worker numbers only the columns that its rows use, and places returns
// these numbers for some of the model's columns, or -1 for those that it lacks.
func (w *workers) newPass(worker param.Worker, weights []float32, places func(columns []uint32) []int) *pass {
	m := w.method
	p := &pass{
		workers:  w,
		passSums: newPassSums(m.Outputs),
		weights:  weights,
		sums:     w.Sums(len(weights) * w.task.floatsPerKey()),
	}
	p.classes = w.Plan.Train.LabelValues()
	p.sampler = samplers.Get().(*gramSampler)
	if w.task.measuresGram() {
		p.sampler.gram = w.Sums(packedGramSize(len(m.Head)))
		p.sampler.n = len(m.Head)
		// places has, for each of the worker's columns, 1 plus its index in the head, or 0 if it is not in the head.
		p.sampler.places = make([]int16, len(weights)/m.Outputs)
		for i, at := range places(m.Head) {
			if at >= 0 {
				p.sampler.places[at] = int16(i + 1)
			}
		}
	}
	// Each range has its part of some sums over the parameters, such as the slope of the step, and w.totals has added
	// the parts. Only worker 0 pushes them back, so that they count once in the sum of all contributions.
	if worker == 0 { // it relays the totals of the ranges' sums about the trial point
		copy(p.trial[:], w.totals)
	}
	return p
}

// chunk is a run of a block's rows, few enough for their derivatives to stay in the CPU cache. A shard is one chunk.
type chunk struct {
	first, end int   // it has the rows from first up to, but not including, end
	trained    []int // its training rows of nonzero weight
}

// chunkRows is the most rows in a chunk. It is the most that a shard has, and the losses and derivatives of so many rows
// take 24 KB with one output.
const chunkRows = 1024

// add adds a block to the pass.
func (p *pass) add(b *coded.Block) {
	p.block = b
	p.fieldPass = nil
	// A fieldPass takes one output at a time. Beyond maxCodedOutputs (4), a matrix product over all outputs is faster.
	// addMatrix sets p.matrix, and calls addChunk too.
	if len(b.Fields) > 0 && p.method.Outputs > maxCodedOutputs {
		p.addMatrix(b)
		return
	}
	if len(b.Fields) > 0 {
		p.fieldPass = p.beginFields(b)
	}
	for first := 0; first < b.Rows(); first += chunkRows {
		p.addChunk(&b.CSR, p.selectRows(&b.CSR, first, min(first+chunkRows, b.Rows())))
	}
	if p.fieldPass != nil {
		p.fieldPass.finish(p.sums, len(p.weights))
	}
}

// addChunk adds the selected rows. Margins, derivatives and gradient sums each have their own loop over the rows, so that
// the CPU can overlap the cache misses of successive rows.
func (p *pass) addChunk(rows *batch.CSR, c chunk) {
	outputs := p.method.Outputs
	columns := len(p.weights)/outputs - 1
	p.setMargins(rows, columns)
	// DeriveAll computes each row's loss and second derivatives, and replaces its margins by the first derivatives.
	p.model.DeriveAll(p.losses, p.gradients, p.hessians, p.labels)
	p.validate(rows, len(c.trained))
	if outputs == 1 && rows.Weights == nil {
		p.addUnweighted(len(c.trained))
	} else {
		p.addWeighted(rows, c.trained)
	}
	for at := 0; at < len(c.trained) && len(rows.Columns) > 0; at++ {
		index, values, _ := rows.Known(c.trained[at], columns)
		scatter(p.sums, index, values, p.gradients[at*outputs:][:outputs])
	}
	if p.fieldPass != nil {
		// The chunk's margins are no longer needed, so their memory keeps the derivatives, with 0 for rows that are not
		// trained on. fieldPass.finish multiplies them by the fields, once for the whole block.
		p.fieldPass.store(p.fieldPass.margins, p.gradients, c)
	}
	if p.matrix != nil {
		p.matrix.AddSums(p.sums, p.gradients, c.trained)
	}
	if p.task.refresh {
		p.measure(rows, c, columns)
	}
}

// addWeighted multiplies the derivatives of the training rows by their weights, and adds the rows to the scalar sums.
func (p *pass) addWeighted(rows *batch.CSR, trained []int) {
	outputs := p.method.Outputs
	for at, i := range trained {
		weight := batch.Weight(rows.Weights, i)
		gradient := p.gradients[at*outputs:][:outputs]
		p.loss += float64(weight * p.losses[at])
		p.weight += weight
		// trainedWeights shows which classes have no training rows, and so must not count in the validation loss.
		// biasGradient and biasCurvature are the weighted sums of the first and second derivatives, by output.
		// squaredGradients / biasCurvature[0] estimates the dispersion, which is the factor between the loss and a
		// negative log-likelihood. For the squared loss that is the variance of the residuals.
		p.trainedWeights[p.classOf(at)] += weight
		p.squaredGradients += float64(weight * gradient[0] * gradient[0])
		hessians := p.hessians[at*outputs:][:outputs]
		if weight == 1 && outputs >= 16 { // fewer outputs do not repay the calls
			linalg.AddScaled(p.biasGradient, gradient, 1)
			linalg.AddScaled(p.biasCurvature, hessians, 1)
			continue
		}
		for k := range gradient {
			gradient[k], hessians[k] = float64(weight*gradient[k]), float64(weight*hessians[k])
			p.biasGradient[k] += gradient[k]
			p.biasCurvature[k] += hessians[k]
		}
	}
}

// addUnweighted is a faster addWeighted for n rows of weight 1 and a single output. It keeps the sums in local
// variables, so that they stay in registers.
func (p *pass) addUnweighted(n int) {
	loss := p.loss
	squares := p.squaredGradients
	gradient := p.biasGradient[0]
	curvature := p.biasCurvature[0]
	losses, hessians := p.losses[:n], p.hessians[:n]
	for at, g := range p.gradients[:n] {
		loss += losses[at]
		squares += float64(g * g)
		gradient += g
		curvature += hessians[at]
	}
	p.loss = loss
	p.squaredGradients = squares
	p.biasGradient[0] = gradient
	p.biasCurvature[0] = curvature
	p.weight += float64(n)
	p.trainedWeights[0] += float64(n)
}

// classOf returns the class index of the row p.selected[at], or 0 if the model has a single output.
func (p *pass) classOf(at int) (k int) {
	if p.method.Outputs > 1 {
		k, _ = slices.BinarySearch(p.classes, p.labels[at])
	}
	return k
}

// validate sums the losses of the validation rows, which are p.selected[from:]. In a regression, a row's loss is capped
// at its loss under the null model plus PathSettings.MaxExcess, or a single outlier could decide the choice of the
// penalty.
func (p *pass) validate(rows *batch.CSR, from int) {
	p.nullLosses = buffer.Resize(p.nullLosses, len(p.validating))
	// MaxExcess is 50 times the typical loss of a row, or 0 if losses are not capped. p.clipped sums what the cap
	// removes, so that the ranges know the full loss too.
	limit := p.method.MaxExcess
	null := p.nullLosses
	if limit > 0 {
		// The null model has only a bias, which AddOffsets supplies. The derivatives of validation rows are not needed,
		// so their room is reused.
		margins := p.gradients[from:]
		bias := []float32{0}
		p.Plan.Scaling.AddOffsets(bias)
		for at, i := range p.validating {
			margins[at] = linalg.WithExposure(float64(bias[0]), rows.Exposure, i)
		}
		p.model.DeriveAll(null, margins, p.hessians[from:], p.labels[from:])
	}
	for at, i := range p.validating {
		weight := batch.Weight(rows.Weights, i)
		loss := p.losses[from+at]
		if most := null[at] + limit; limit > 0 && !(loss <= most) {
			p.clipped += float64(weight * (loss - most))
			loss = most
		}
		p.validationLosses[p.classOf(from+at)] += float64(weight * loss)
		p.validationWeight += weight
	}
}

// selectRows divides the rows from first up to end into training and validation rows.
func (p *pass) selectRows(rows *batch.CSR, first, end int) chunk {
	p.parts = buffer.Resize(p.parts, end-first)
	// A part is a fold, from 1 to param.Parts. If none is held out, all rows of the training set get part 1.
	p.rows += int64(p.Plan.TrainingParts(p.parts, rows, first, p.task.fold > 0))
	for i := 0; rows.Weights != nil && i < len(p.parts); i++ {
		if rows.Weights[first+i] == 0 {
			p.parts[i] = 0
		}
	}
	// The folds are random, so a branch on them would often be mispredicted. Each row is written to both lists instead,
	// and a table says which of them keeps it.
	var keeps [1 << 8]struct{ trained, validating uint8 }
	for part := 1; part <= param.Parts; part++ {
		if part == p.task.fold {
			keeps[part].validating = 1
		} else {
			keeps[part].trained = 1
		}
	}
	trained := buffer.Resize(p.selected, end-first)
	validating := buffer.Resize(p.validating, end-first)
	t, v := 0, 0 // how many rows each list has kept
	for i, part := range p.parts {
		trained[t], validating[v] = first+i, first+i
		t, v = t+int(keeps[part].trained), v+int(keeps[part].validating)
	}
	p.selected = append(trained[:t], validating[:v]...)
	p.validating = validating[:v]
	return chunk{first, end, trained[:t]}
}

// setMargins computes the margins (raw scores) of the selected rows. It stores them in p.gradients, where DeriveAll
// replaces them by the gradients.
func (p *pass) setMargins(rows *batch.CSR, columns int) {
	n := len(p.selected)
	outputs := p.method.Outputs
	p.labels = buffer.Resize(p.labels, n)
	p.losses = buffer.Resize(p.losses, n)
	p.gradients = buffer.Resize(p.gradients, n*outputs)
	p.hessians = buffer.Resize(p.hessians, n*outputs)
	labels := p.labels
	margins := p.gradients
	all := rows.Labels
	for at, i := range p.selected {
		labels[at] = all[i]
	}
	for k, bias := range p.weights[columns*outputs:] {
		for at, x := k, float64(bias); at < len(margins); at += outputs {
			margins[at] = x
		}
	}
	if p.fieldPass != nil {
		p.fieldPass.addMargins(margins, p.selected)
	}
	if p.matrix != nil {
		p.matrix.AddMargins(margins, p.selected)
	}
	for at := 0; at < n && len(rows.Columns) > 0; at++ {
		index, values, _ := rows.Known(p.selected[at], columns)
		if outputs == 1 {
			margins[at] += linalg.GatherDot(index, values, p.weights)
		} else {
			linalg.AddRows(margins[at*outputs:][:outputs], index, values, p.weights)
		}
	}
	for at := 0; at < n && outputs == 1 && rows.Exposure != nil; at++ {
		margins[at] = linalg.WithExposure(margins[at], rows.Exposure, p.selected[at])
	}
}

// scatter adds the outer product of a sparse row and factors, which has one element per output, to sums.
func scatter(sums []float64, index []uint32, values []float32, factors []float64) {
	if len(factors) == 1 {
		linalg.ScatterAxpy(sums, index, values, factors[0])
	} else {
		linalg.ScatterRows(sums, index, values, factors)
	}
}

// complete finishes the sums after the last block: it adds the gradient of the biases, and the buffered dense rows.
func (p *pass) complete() {
	copy(p.sums[len(p.weights)-p.method.Outputs:], p.biasGradient)
	p.sampler.flush()
}

// contribution rounds the sums to float32 for pushing. If they overflow, it reports the loss trainer.OverflowLoss,
// which makes the ranges reject the step and backtrack.
func (p *pass) contribution(own *trainer.SparsePass) *trainer.Contribution {
	p.complete()
	c, finite := own.Finish(p.rows, p.loss, p.sums, p.sampler.gram)
	p.sampler.gram, p.sampler.places = nil, nil
	samplers.Put(p.sampler)
	if !finite {
		p.loss = trainer.OverflowLoss
	}
	// These fields are the scalars of passSums, which follow the gradient. They are not the fields of a coded block.
	c.Append(p.fields().Append(nil))
	return c
}
