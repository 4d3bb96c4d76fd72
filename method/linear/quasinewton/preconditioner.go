package quasinewton

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// This file has the solver's preconditioner. solver.evaluate refreshes it from the sums of a pass, and the rounds that
// compute a search direction apply it between the two loops of L-BFGS (recursion.go). It scales the gradient so that
// columns of very different frequency and size converge together.
//
// The preconditioner P approximates the inverse Hessian of an equivalent model whose columns are all centered, since
// centering decouples the weights from the biases. A diagonal element of that Hessian is the column's variance times
// the output's mean curvature (second derivative of the loss), plus the L2 strength. For the head columns, which are
// the most frequent ones, P also accounts for correlations (head.go). Means and variances weight the rows by their
// curvature for each output.
//
// A model has one output, or one for each class, and a key is the weight of a column for an output. A block is some
// adjacent keys of the range, and a slot is a vector with a float for each key. The recursion's vector, in slotWork, is
// what the first loop has left of the gradient. s.curvature has each output's mean curvature, and s.weight the total
// weight of the training rows. The L2 strength is that of the regularization path plus the job's own, s.l2, which has a
// factor for each key. Package choice derives these settings:
//
//   - Dense says that most columns are numbers that every row has. Head lists the head columns, and the first HeadAfter
//     passes do without their correlations.
//   - Damping is the least L2 strength in the preconditioner, which keeps its diagonal away from 0.
//   - BoundSteps is for losses whose curvature changes much within a few units of the margin, a row's raw score.

// meanOf returns the mean of some numbers.
func meanOf(x []float64) float64 { return linalg.Sum(x) / float64(len(x)) }

// refresh updates the preconditioner from a pass. sums has each key's curvature-weighted sum of values, followed by the
// sums of squared values. gram is this range's part of the encoded Gram matrix of the head.
func (s *solver) refresh(sums, gram []float32) {
	// A variance gets this share of the squared mean added, so that a nearly constant column does not take huge steps.
	const leastVariance = 0.01
	// Dividing by an output's total curvature turns sums into means. The floor keeps the reciprocal within float32.
	scales := buffer.Map(s.curvature, func(curvature float64) float32 {
		return float32(1 / max(curvature*s.weight, 1e-30))
	})
	s.each(func(b block) {
		means, variances := b.Slot(slotMean), b.Slot(slotVariance)
		repeat(variances, scales) // variances holds the scales, then the mean squares, and then the result
		linalg.Multiply(means, variances, sums[b.lo:b.hi])
		linalg.Multiply(variances, variances, sums[s.Keys:][b.lo:b.hi])
		for i, mean := range means {
			variances[i] = max(0, variances[i]-float32((1-leastVariance)*mean*mean))
		}
	})
	// From the pass on in which the head's correlations are used, its columns may become regular (see regularVariance).
	if s.Dense && s.path.passes > s.HeadAfter {
		s.eachHeadColumn(func(_ int, b block) { roundToRegular(b.Slot(slotVariance)) })
	}
	if b, has := s.biases(); has { // a bias is not centered, so its diagonal element is the mean curvature itself
		repeat(b.Slot(slotVariance), []float32{1})
	}
	s.gramPart = slices.Clone(gram) // kept for the next round, in which it is sent on towards the last range
	s.age = 0                       // counts the accepted points since this refresh
}

// The columns of an embedding are so collinear that scaling them unequally by a few percent spoils the head's inverse. So
// in a dense table, a head column whose variance is near 1 for all outputs is regular: it gets exactly that variance and
// no bound on its steps, and headSolver takes its covariances as they are.
const regularVariance = 1

// roundToRegular makes a column regular if its variances are near 1, and differ among the outputs by less than about a
// third. Those of a column with rare, extreme values differ far more, and the diagonal has to follow them.
func roundToRegular(variances []float32) {
	// Wider bounds would keep more columns on one scale, but make their diagonal elements less accurate.
	const (
		leastMean  = 0.4
		mostMean   = 2
		mostSpread = 1.1 // of the mean square over the squared mean: a standard deviation of √0.1 times the mean
	)
	n := float64(len(variances))
	mean := float64(linalg.Sum(variances)) / n
	meanSquare := linalg.SumSquares(variances) / n
	if leastMean < mean && mean < mostMean && meanSquare < mostSpread*mean*mean {
		repeat(variances, []float32{regularVariance})
	}
}

// repeat fills dst with copies of a pattern.
func repeat(dst, pattern []float32) {
	for n := copy(dst, pattern); n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
}

// addProducts sets dst[i] = x[i] + scale·slot[i]·outputs[k], where k is the output to which key i belongs.
func (s *solver) addProducts(dst, x, slot []float32, outputs []float64, scale float32) {
	products := s.scratch.Get(len(x))
	defer s.scratch.Put(products)
	repeat(products, linalg.Singles(outputs))
	linalg.Multiply(products, products, slot)
	linalg.Axpy(dst, x, products, scale)
}

// setInverse sets dst to the diagonal part of the preconditioner: the reciprocals of the Hessian's diagonal.
func (s *solver) setInverse(dst []float32, b block) {
	// dst gets the L2 strength first, of which unpenalized keys have only the damping, and then variance·curvature.
	// A key's factor f makes the job's penalty apply to f times its weight, so s.l2 is multiplied by f².
	strength := max(s.path.strength(), s.Damping)
	repeat(dst, []float32{float32(strength + s.l2)})
	for i := 0; i < len(dst) && len(b.Factors) > 0; i++ {
		dst[i] = float32(strength + float64(s.l2*b.factor(i)*b.factor(i)))
	}
	// penalized is the leading part of the block, without the biases.
	repeat(dst[b.penalized().hi-b.lo:], []float32{float32(s.Damping)})
	s.addProducts(dst, dst, b.Slot(slotVariance), s.curvature, 1)
	// The Newton step of a rare column with a large residual would overshoot. Adding |gradient|/maxStep to the diagonal
	// keeps gradient/diagonal below maxStep.
	if s.BoundSteps {
		const maxStep = 3 // in units of the margin; a lower bound is safer, but distant weights then take more steps
		variances := b.penalized().Slot(slotVariance)
		for i, gradient := range b.Slot(slotGradient) {
			if s.Dense && i < len(variances) && variances[i] == regularVariance {
				continue
			}
			// Clearing the sign bit gives |gradient|.
			dst[i] += float32(math.Float32frombits(math.Float32bits(gradient)&^(1<<31)) * (1.0 / maxStep))
		}
	}
	linalg.Invert(dst)
	if s.l1 > 0 {
		// Weights that the L1 penalty holds at 0 get a 0 here, so that the step leaves them out.
		s.maskInactive(b, dst)
	}
}

// center converts a gradient x to centered coordinates: it subtracts each column's mean times the gradient of the bias,
// which biases has for each output.
// That is because a weight's gradient is Σ d·v, over rows with the loss derivative d and the value v. For the centered
// column it is Σ d·(v - mean), and Σ d is the gradient of the bias.
func (s *solver) center(dst, x []float32, b block, biases []float64) {
	s.addProducts(dst, x, b.Slot(slotMean), biases, -1)
}

// precondition centers the recursion's vector, and divides it by the diagonal.
func (s *solver) precondition(b block) {
	work := b.Slot(slotWork)
	inverse := s.scratch.Get(b.hi - b.lo)
	defer s.scratch.Put(inverse)
	s.setInverse(inverse, b)
	// workBiases has the bias elements of the recursion's vector. Every range has a copy of them.
	s.center(work, work, b, s.workBiases())
	linalg.Multiply(work, work, inverse)
}

// lastChange sets inverse to the diagonal preconditioner, and centered to y_0, the last change of the gradient, in
// centered coordinates.
func (s *solver) lastChange(inverse, centered []float32, b block) {
	_, change := s.recursion.Pair(b, 0)
	s.setInverse(inverse, b)
	s.center(centered, change, b, s.biasChange(0))
}

// These index the sums of sumNorms. P is the diagonal preconditioner.
const (
	termChangeNorm   = iota // y·P·y for the last change y of the gradient, which gives the length of the next step
	termGradientNorm        // g·P·g for the gradient g, which gives the decrease that is left (path.decrement)
	termUncalibrated        // 1 unless the mean predictions match the mean labels; only the last range can tell
	normTerms               // the number of these sums
)

// sumNorms computes a block's part of the sums that describe the accepted point. Only the final fit, which holds out no
// fold, needs those after termChangeNorm.
func (s *solver) sumNorms(b block, terms []float64) {
	n := b.hi - b.lo
	memory := s.scratch.Get(3 * n)
	defer s.scratch.Put(memory)
	inverse, x, scaled := memory[:n], memory[n:2*n], memory[2*n:]
	s.lastChange(inverse, x, b)
	linalg.Multiply(scaled, inverse, x)
	terms[termChangeNorm] = linalg.DotSingles(scaled, x)
	if s.path.fold > 0 {
		return
	}
	// This is the gradient at the accepted point, plus the slope of the L1 penalty if there is one.
	s.setPseudoGradient(x, b)
	linalg.Multiply(scaled, inverse, x)
	terms[termGradientNorm] = linalg.DotSingles(scaled, x)
	// The biases are the last keys of the last block. Their stored gradient is a mean over the rows already.
	if biases, has := s.biases(); has && b.hi == biases.hi {
		if !s.path.calibrated(linalg.Doubles(biases.Slot(slotGradient)), 1) {
			terms[termUncalibrated] = 1
		}
	}
}

// eachHeadColumn visits the head columns that the range stores, with their index in the head.
func (s *solver) eachHeadColumn(visit func(i int, b block)) {
	for i, column := range s.Head {
		if at, found := s.find(param.Key(column) * param.Key(s.Outputs)); found {
			visit(i, s.between(at, at+s.Outputs))
		}
	}
}

// broadcastHead fills in the entries that headSolver.solve needs, for the head columns that this range stores. The
// head's matrix has a unit diagonal, so a gradient is multiplied by the root of the diagonal preconditioner. The
// recursion's vector has been multiplied by all of it already, and is therefore divided by the root.
//
// The entries are each column's share, then the recursion's vector for each output, and then y_0 for each output. A
// share is the fraction of the column's diagonal element that comes from the data rather than the penalty, averaged
// over the outputs. It is negated to mark a regular column.
func (s *solver) broadcastHead(entries []float64) {
	n := len(s.Head)
	inverse := make([]float32, s.Outputs)
	centered := make([]float32, s.Outputs)
	shares := entries[:n]
	vector := entries[n:]
	change := entries[n*(1+s.Outputs):]
	s.eachHeadColumn(func(i int, b block) {
		s.lastChange(inverse, centered, b)
		variances := b.Slot(slotVariance)
		for k, x := range b.Slot(slotWork) {
			if root := math.Sqrt(float64(inverse[k])); root > 0 {
				shares[i] += float64(variances[k]) * s.curvature[k] * float64(inverse[k]) / float64(s.Outputs)
				vector[k*n+i] = float64(x) / root
				change[k*n+i] = float64(centered[k]) * root
			}
		}
		if s.Dense && variances[0] == regularVariance {
			shares[i] = -shares[i]
		}
	})
}

// applyHead replaces the head columns' elements of the recursion's vector by those in a headSolver.solution, and sets
// lbfgs.Recursion.Scale. solution has y·P·y, and then the head's elements for each output. Multiplying by the root of
// the diagonal preconditioner undoes the scaling of the head's matrix.
func (s *solver) applyHead(solution []float64) {
	inverse := make([]float32, s.Outputs)
	s.eachHeadColumn(func(i int, b block) {
		s.setInverse(inverse, b)
		for k, x := range inverse {
			b.Slot(slotWork)[k] = float32(solution[1+k*len(s.Head)+i] * math.Sqrt(float64(x)))
		}
	})
	// Scale is s·y / y·P·y, for the last step s and its change y of the gradient. It multiplies P, so that P has the
	// curvature that this step has met (Nocedal and Wright, equation 7.20). It is 1 without a usable last step.
	s.recursion.SetScale(solution[0], 1)
}
