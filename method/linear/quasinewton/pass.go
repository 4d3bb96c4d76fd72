package quasinewton

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// pass is the state of one worker's pass over its rows.
type pass struct {
	*workers
	*passSums
	weights []float32 // the trial weights of the worker's columns, and then the biases
	// sums has the gradient. If task.refresh is set, each column's curvature-weighted sums of values and of squared
	// values follow.
	sums    []float64
	sampler gramSampler
	rows    int64
	classes []float32

	// selected has the current shard's rows of nonzero weight: first the training rows, and then the validation rows,
	// which validating also lists.
	selected, validating []int
	labels               []float32
	losses, nullLosses   []float64
	squares              []float32 // the squared values of the current row
	gradients, hessians  []float64 // one element for each selected row and output
}

// newPass begins a pass at the given weights. place returns the number that a column has in the worker's rows.
func (w *workers) newPass(worker param.Worker, weights []float32, place func(column uint32) (int, bool)) *pass {
	m := w.method
	p := &pass{workers: w, passSums: newPassSums(m.Outputs), weights: weights, sums: w.Sums(len(weights) * w.task.pushed())}
	p.classes = w.Plan.Train.LabelValues()
	if w.task.refresh {
		p.sampler = gramSampler{gram: w.Sums(packedGramSize(len(m.Head))), n: len(m.Head), places: make([]int16, len(weights)/m.Outputs)}
		for i, column := range m.Head {
			if at, used := place(column); used {
				p.sampler.places[at] = int16(i + 1)
			}
		}
	}
	if worker == 0 {
		copy(p.trial[:], w.totals)
	}
	return p
}

// add adds a shard to the pass. Margins, derivatives and gradient sums each have their own loop over the rows, so that
// the CPU can overlap the cache misses of successive rows.
func (p *pass) add(rows *batch.CSR) {
	outputs := p.method.Outputs
	columns := len(p.weights)/outputs - 1
	trained := p.selectRows(rows)
	p.setMargins(rows, columns)
	p.model.DeriveAll(p.losses, p.gradients, p.hessians, p.labels)
	p.validate(rows, len(trained))
	for at, i := range trained {
		weight, gradient := batch.Weight(rows.Weights, i), p.gradients[at*outputs:][:outputs]
		p.loss += float64(weight * p.losses[at])
		p.weight += weight
		p.trainedWeights[p.classOf(at)] += weight
		p.squaredGradients += float64(weight * gradient[0] * gradient[0])
		hessians := p.hessians[at*outputs:][:outputs]
		for k := range gradient {
			gradient[k], hessians[k] = float64(weight*gradient[k]), float64(weight*hessians[k])
			p.biasGradient[k] += gradient[k]
			p.biasCurvature[k] += hessians[k]
		}
		index, values, _ := rows.Known(i, columns)
		scatter(p.sums, index, values, gradient)
	}
	if p.task.refresh {
		p.measure(rows, trained, columns)
	}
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
	limit, null := p.method.MaxExcess, p.nullLosses
	if limit > 0 {
		margins, bias := p.gradients[from:], []float32{0}
		p.Plan.Scaling.AddOffsets(bias)
		for at, i := range p.validating {
			margins[at] = linalg.WithExposure(float64(bias[0]), rows.Exposure, i)
		}
		p.model.DeriveAll(null, margins, p.hessians[from:], p.labels[from:])
	}
	for at, i := range p.validating {
		weight, loss := batch.Weight(rows.Weights, i), p.losses[from+at]
		if most := null[at] + limit; limit > 0 && !(loss <= most) {
			p.clipped += float64(weight * (loss - most))
			loss = most
		}
		p.validationLosses[p.classOf(from+at)] += float64(weight * loss)
		p.validationWeight += weight
	}
}

// selectRows divides a shard's rows into training and validation rows, and returns the training rows.
func (p *pass) selectRows(rows *batch.CSR) (trained []int) {
	trains := p.Plan.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
	all := p.Plan.TrainRows == p.Plan.Train.Rows
	trained, p.validating = p.selected[:0], p.validating[:0]
	for i := range rows.Labels {
		if !all && !trains(i) {
			continue
		}
		p.rows++
		switch {
		case batch.Weight(rows.Weights, i) == 0:
		case p.task.fold > 0 && p.Plan.Part(rows, i) == p.task.fold:
			p.validating = append(p.validating, i)
		default:
			trained = append(trained, i)
		}
	}
	p.selected = append(trained, p.validating...)
	return trained
}

// setMargins computes the margins (raw scores) of the selected rows. It stores them in p.gradients, where DeriveAll
// replaces them by the gradients.
func (p *pass) setMargins(rows *batch.CSR, columns int) {
	n, outputs := len(p.selected), p.method.Outputs
	p.labels, p.losses = buffer.Resize(p.labels, n), buffer.Resize(p.losses, n)
	p.gradients, p.hessians = buffer.Resize(p.gradients, n*outputs), buffer.Resize(p.hessians, n*outputs)
	biases := linalg.Doubles(p.weights[columns*outputs:])
	for at, i := range p.selected {
		p.labels[at] = rows.Labels[i]
		index, values, _ := rows.Known(i, columns)
		if outputs == 1 {
			p.gradients[at] = linalg.WithExposure(biases[0]+linalg.GatherDot(index, values, p.weights), rows.Exposure, i)
			continue
		}
		margins := p.gradients[at*outputs:][:outputs]
		copy(margins, biases)
		linalg.AddRows(margins, index, values, p.weights)
	}
}

// measure adds a shard to the statistics of the preconditioner: the moments of the columns, and the Gram matrix of the
// head. The latter samples rows in proportion to their curvature (second derivative), because a few rows may have most
// of it, and weights them by the inverse of that probability.
func (p *pass) measure(rows *batch.CSR, trained []int, columns int) {
	m := p.method
	first, second := p.sums[len(p.weights):], p.sums[2*len(p.weights):]
	mean := meanOf(p.hessians[:len(trained)*m.Outputs])
	for at, i := range trained {
		index, values, _ := rows.Known(i, columns)
		hessians := p.hessians[at*m.Outputs:][:m.Outputs]
		scatter(first, index, values, hessians)
		// Under a log link or softmax, a step changes the curvature of a row with extreme values most. Such rows get a
		// minimum curvature, which damps the steps of their columns before their loss explodes. It reaches the mean
		// curvature when a row's sum of squares exceeds that of as many unit values by extremeSquares.
		if m.LogLink || m.Outputs > 1 {
			const extremeSquares = 3000
			least := mean * (linalg.SumSquares(values) - float64(len(values))) / extremeSquares
			for k := range hessians {
				hessians[k] = max(hessians[k], least)
			}
		}
		p.squares = buffer.Resize(p.squares, len(values))
		linalg.Multiply(p.squares, values, values)
		scatter(second, index, p.squares, hessians)
		if len(m.Head) == 0 {
			continue
		}
		const stream = 0x6772616d // an arbitrary salt, which keeps this hash independent of the one that assigns folds
		draw := float64(linalg.Mix(stream^linalg.Mix(uint64(rows.FirstRow)+uint64(i)))>>11) / (1 << 53)
		if curvature, threshold := meanOf(hessians), mean/m.SampleRate; curvature > draw*threshold {
			p.sampler.add(index, values, max(curvature, threshold))
		}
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

// complete finishes the sums after the last shard: it adds the gradient of the biases, and the buffered dense rows.
func (p *pass) complete() {
	copy(p.sums[len(p.weights)-p.method.Outputs:], p.biasGradient)
	p.sampler.flush()
}

// contribution rounds the sums to float32 for pushing. If they overflow, it reports the loss trainer.OverflowLoss,
// which makes the ranges reject the step and backtrack.
func (p *pass) contribution(own *trainer.SparsePass) *trainer.Contribution {
	p.complete()
	c, finite := own.Finish(p.rows, p.loss, p.sums, p.sampler.gram)
	if !finite {
		p.loss = trainer.OverflowLoss
	}
	c.Append(p.fields().Append(nil))
	return c
}
