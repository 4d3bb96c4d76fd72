package quasinewton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
)

// The preconditioner approximates the inverse Hessian of the model whose columns are all centered, which separates the
// weights from the biases. Its diagonal is a column's variance times an output's mean curvature, plus the L2 strength.
// The head columns also have their correlations (head.go). Rows are weighted by their curvature.

// meanOf returns the mean of some numbers.
func meanOf(x []float64) (mean float64) {
	for _, v := range x {
		mean += v
	}
	return mean / float64(len(x))
}

// moments returns the means and the variances of a block's columns, each at the column's first key.
func (s *solver) moments(b block) (means, variances []float32) {
	means = b.State[slotMoments*b.Keys+b.lo:]
	return means, means[s.secondMoment(b.Keys):]
}

// refresh takes the weighted sums of each column's values and of their squares, and the words of the Gram matrix.
func (s *solver) refresh(sums, gram []float32) {
	const leastVariance = 1e-3 // of the mean square, for columns that are nearly constant
	total, second := max(meanOf(s.curvature)*s.weight, math.SmallestNonzeroFloat32), s.secondMoment(s.Keys)
	s.each(func(b block) {
		means, variances := s.moments(b)
		for i := 0; i < b.hi-b.lo; i += s.Outputs {
			mean, square := float64(sums[b.lo+i])/total, float64(sums[b.lo+i+second])/total
			means[i], variances[i] = float32(mean), float32(max(square-float64(mean*mean), leastVariance*square))
		}
	})
	if b, has := s.biases(); has {
		means, variances := s.moments(b)
		means[0], variances[0] = 0, 1
		s.head.setGram(gram)
	}
	s.age = 0
}

// addOuter sets dst to x plus the outer product of a number for each column, which is at its first key, and one for each output.
func addOuter(dst, x, columns []float32, outputs []float64, sign float32) {
	row := linalg.Singles(outputs)
	if len(row) == 1 {
		linalg.Axpy(dst, x, columns[:len(x)], sign*row[0])
		return
	}
	for at := 0; at < len(x); at += len(row) {
		linalg.Axpy(dst[at:][:len(row)], x[at:][:len(row)], row, sign*columns[at])
	}
}

// setInverse sets dst to the inverse of the diagonal.
func (s *solver) setInverse(dst []float32, b block) {
	strength := max(s.path.strength(), s.Damping)
	if len(b.Factors) == 0 {
		dst[0] = float32(strength + s.l2)
		for n := 1; n < len(dst); n *= 2 {
			copy(dst[n:], dst[:n])
		}
	} else {
		for i := range dst {
			dst[i] = float32(strength + float64(s.l2*b.factor(i)*b.factor(i)))
		}
	}
	for i := b.penalized().hi - b.lo; i < len(dst); i++ {
		dst[i] = float32(s.Damping)
	}
	_, variances := s.moments(b)
	addOuter(dst, dst, variances, s.curvature, 1)
	if s.BoundSteps { // the Newton step of a rare column with a large residual would overshoot
		const maxStep = 3
		for i, gradient := range b.slot(slotGradient) {
			dst[i] += float32(math.Float32frombits(math.Float32bits(gradient)&^(1<<31)) * (1.0 / maxStep))
		}
	}
	linalg.Invert(dst)
	if s.l1 > 0 {
		s.maskInactive(b, dst)
	}
}

// center sets dst to the gradient x in centered coordinates, given its bias elements.
func (s *solver) center(dst, x []float32, b block, biases []float64) {
	addOuter(dst, x, b.slot(slotMoments), biases, -1)
}

// precondition centers the recursion's vector, and divides it by the diagonal.
func (s *solver) precondition(b block) {
	work, inverse := b.slot(slotWork), s.scratch.Get(b.hi-b.lo)
	defer s.scratch.Put(inverse)
	s.setInverse(inverse, b)
	s.center(work, work, b, s.recursion.biases[:s.Outputs])
	linalg.Multiply(work, work, inverse)
}

// lastChange sets inverse as setInverse does, and centered to the last change of the gradient in centered coordinates.
func (s *solver) lastChange(inverse, centered []float32, b block) {
	_, change := s.pair(b, 0)
	s.setInverse(inverse, b)
	s.center(centered, change, b, s.biasChange(0))
}

// sumChange has y·P·y of the last step, without the correlations of the head.
func (s *solver) sumChange(b block, terms []float64) {
	inverse, centered := s.scratch.Get(b.hi-b.lo), s.scratch.Get(b.hi-b.lo)
	defer s.scratch.Put(inverse)
	defer s.scratch.Put(centered)
	s.lastChange(inverse, centered, b)
	linalg.Multiply(inverse, inverse, centered)
	terms[0] = linalg.DotSingles(inverse, centered)
}

// eachHeadColumn visits the head columns that the range stores, with their index in the head.
func (s *solver) eachHeadColumn(visit func(i int, b block)) {
	for i, column := range s.Head {
		if at, found := s.find(param.Key(column) * param.Key(s.Outputs)); found {
			visit(i, s.between(at, at+s.Outputs))
		}
	}
}

// shareHead writes the input of headSolver.solve.
func (s *solver) shareHead(entries []float64) {
	n, inverse, centered := len(s.Head), make([]float32, s.Outputs), make([]float32, s.Outputs)
	shares, vector, change := entries[:n], entries[n:], entries[n*(1+s.Outputs):]
	s.eachHeadColumn(func(i int, b block) {
		s.lastChange(inverse, centered, b)
		_, variances := s.moments(b)
		for k, x := range b.slot(slotWork) {
			if root := math.Sqrt(float64(inverse[k])); root > 0 {
				shares[i] += float64(variances[0]) * s.curvature[k] * float64(inverse[k]) / float64(s.Outputs)
				vector[k*n+i], change[k*n+i] = float64(x)/root, float64(centered[k])*root
			}
		}
	})
}

// applyHead takes headSolver.solution.
func (s *solver) applyHead(solution []float64) {
	inverse := make([]float32, s.Outputs)
	s.eachHeadColumn(func(i int, b block) {
		s.setInverse(inverse, b)
		for k, x := range inverse {
			b.slot(slotWork)[k] = float32(solution[1+k*len(s.Head)+i] * math.Sqrt(float64(x)))
		}
	})
	_, sy := s.recursion.row(0)
	s.recursion.scale = 1
	if scale := sy[0] / solution[0]; scale > 0 && scale < math.MaxFloat32 {
		s.recursion.scale = scale
	}
}
