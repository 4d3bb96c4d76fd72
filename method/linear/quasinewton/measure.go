package quasinewton

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// This file has what a worker's pass (pass.go) adds when the ranges ask it to refresh the preconditioner. They turn its
// sums into the means and variances of the columns (preconditioner.go), and into the correlations of the head, which is
// the set of the most frequent columns (head.go). A row counts with its curvature, the second derivative of its loss.
//
// pass.addChunk calls measure for each chunk, which is a run of up to 1,024 rows, and c.trained lists its training
// rows. A row has a curvature for each of the model's outputs, of which a multiclass model has one for each class.
// p.sums has three vectors with an element for each key, which is a pair of a column and an output: the gradient, and
// the two sums of this file. scatter adds a row's values, times a factor for each output, to such a vector.
//
// The rows come from a coded block, which may hold features as fields, each for all rows, instead of in the sparse
// rows. p.fieldPass multiplies those if the model has up to four outputs, and p.matrix the numeric ones if it has more.
// At most one of the two is set, and neither without fields.

// measure adds a chunk to the statistics of the preconditioner: the moments of the columns, and the Gram matrix of the
// head. p.hessians must have the weighted curvatures of the chunk's training rows, and measure may raise them. columns is
// the number of the worker's columns.
//
// Sparse values are added here. Those in the fields of a coded block are added by p.matrix, or later by
// fieldPass.finish, for which the curvatures are stored.
func (p *pass) measure(rows *batch.CSR, c chunk, columns int) {
	m := p.method
	f := p.fieldPass
	first := p.sums[len(p.weights):]    // Σ curvature·x for each key
	second := p.sums[2*len(p.weights):] // Σ curvature·x², with the raised curvatures
	mean := meanOf(p.hessians[:len(c.trained)*m.Outputs])
	if f != nil {
		f.store(f.hessians, p.hessians, c)
	}
	var excess [coded.MatrixRows]float64 // the argument of raiseCurvature for the values in p.matrix
	if p.matrix != nil {
		p.matrix.AddSums(first, p.hessians, c.trained)
		// Square fills in excess, and squares the matrix's values in place, so that AddSums adds squares from here on.
		p.matrix.Square(excess[:])
	}
	for at := 0; at < len(c.trained) && (len(rows.Columns) > 0 || m.raisesCurvature()); at++ {
		// Known returns the row's sparse nonzeros, without those in columns that the model lacks.
		index, values, _ := rows.Known(c.trained[at], columns)
		hessians := p.hessians[at*m.Outputs:][:m.Outputs]
		if len(index) > 0 {
			scatter(first, index, values, hessians)
		}
		// A row's excess is the sum of x² - 1 over its nonzeros. The branches differ only in where its values are.
		if m.raisesCurvature() && f != nil {
			raiseCurvature(hessians, mean, f.excess[c.trained[at]])
		} else if p.matrix != nil { // it implies several outputs, and so raisesCurvature
			raiseCurvature(hessians, mean, excess[c.trained[at]]+linalg.SumSquares(values)-float64(len(values)))
		} else if m.raisesCurvature() {
			raiseCurvature(hessians, mean, linalg.SumSquares(values)-float64(len(values)))
		}
		if len(index) > 0 {
			p.squares = buffer.Resize(p.squares, len(values))
			linalg.Multiply(p.squares, values, values)
			scatter(second, index, p.squares, hessians)
		}
	}
	if f != nil && m.raisesCurvature() {
		f.store(f.raised, p.hessians, c)
	}
	if p.matrix != nil {
		p.matrix.AddSums(second, p.hessians, c.trained)
	}
	// The ranges may postpone the Gram matrix. With this threshold, a row of mean curvature is drawn with the
	// probability SampleRate, which package choice sets to bound the cost.
	if len(m.Head) > 0 && p.task.measuresGram() {
		p.sampleHead(rows, c.trained, columns, mean/m.SampleRate)
	}
}

// raisesCurvature reports whether the loss has a log link or softmax, under which a step changes the curvature of a row
// with extreme values most.
func (m *Method) raisesCurvature() bool { return m.LogLink || m.Outputs > 1 }

// raiseCurvature gives a row with extreme values a minimum curvature, which damps the steps of its columns before its
// loss explodes. excess is by how much the row's sum of squares exceeds that of as many unit values, and mean is the mean
// curvature of the rows.
func raiseCurvature(hessians []float64, mean, excess float64) {
	// The minimum reaches the mean at this excess, which is that of a single value of about 55. A lower one would also
	// slow down the columns of harmless rows, and a higher one would let more steps overshoot.
	const extremeSquares = 3000
	least := mean * excess / extremeSquares
	for k := range hessians {
		hessians[k] = max(hessians[k], least)
	}
}

// sampleHead adds a sample of the training rows to the Gram matrix. It draws rows in proportion to their curvature,
// because a few rows may have most of it, and weights them by the inverse of that probability. From the threshold on, a
// row is always drawn.
func (p *pass) sampleHead(rows *batch.CSR, trained []int, columns int, threshold float64) {
	const stream = 0x6772616d // an arbitrary salt, which keeps this hash independent of the one that assigns folds
	outputs := p.method.Outputs
	for at, i := range trained {
		// The draw is uniform in [0, 1). It is a hash of the row's number, so it is the same on any trainer.
		draw := float64(linalg.Mix(stream^linalg.Mix(uint64(rows.FirstRow)+uint64(i)))>>11) / (1 << 53)
		curvature := p.hessians[at]
		if outputs > 1 {
			curvature = meanOf(p.hessians[at*outputs:][:outputs])
		}
		if !(curvature > draw*threshold) {
			continue
		}
		// The sampler sums the Gram matrix, which has the weighted products of all pairs of head columns.
		g := p.sampler
		weight := max(curvature, threshold) // the curvature divided by the probability of the draw
		if len(p.block.Fields) > 0 {        // rows lacks the values of the fields, so addDrawn expands the row
			g.drawn = append(g.drawn, int(rows.FirstRow-p.block.FirstRow)+i)
			g.weights = append(g.weights, weight)
		} else {
			index, values, _ := rows.Known(i, columns)
			g.add(index, values, weight)
		}
	}
	p.sampler.addDrawn(p.block)
}
