package quasinewton

import (
	"parley/internal/linalg"
	"parley/internal/storage/record"
)

// recursion is the scalar state of the two-loop recursion of L-BFGS (Nocedal, Wright, "Numerical Optimization",
// algorithm 7.4). s_i and y_i are the changes of the point and of the gradient i steps ago, and g is the gradient. The
// textbook form needs a dot product over all ranges for each pair. Here each loop is expanded in terms of the products
// s_i·y_j, so that it needs only one exchange.
type recursion struct {
	pairs    int       // the pairs s, y added since the history was last dropped; the last History are kept
	products []float64 // row i has s_i·g, and then s_i·y_j for j ≤ i
	biases   []float64 // the bias elements of the recursion's vector, and then of each y_i
	alpha    []float64
	scale    float64 // the usual L-BFGS scaling of the preconditioner P: s·y / y·P·y for the last step
}

func newRecursion(m *Method) recursion {
	n := m.History
	return recursion{products: make([]float64, n*(n+1)), biases: make([]float64, (n+1)*m.Outputs), alpha: make([]float64, n)}
}

func (r *recursion) fields() record.Fields {
	return record.Fields{&r.pairs, r.products, r.biases, r.alpha, &r.scale}
}

// row returns s_i·g and the s_i·y_j.
func (r *recursion) row(i int) (sg float64, sy []float64) {
	row := r.products[i*(len(r.alpha)+1):]
	return row[0], row[1:]
}

// overCurvature returns x / (s_i·y_i). If rounding has made that curvature nonpositive it returns 0, which ignores the
// pair.
func (r *recursion) overCurvature(x float64, i int) float64 {
	if _, sy := r.row(i); sy[i] > 0 {
		return x / sy[i]
	}
	return 0
}

// kept returns the number of pairs s, y in the L-BFGS history.
func (s *solver) kept() int { return min(s.recursion.pairs, s.History) }

// pair returns a block's part of s_i and y_i: the changes of the point and of the gradient i steps ago.
func (s *solver) pair(b block, i int) (step, change []float32) {
	slot := slotHistory + 2*((s.recursion.pairs-i)%s.History)
	return b.slot(slot), b.slot(slot + 1)
}

// biasChange returns the bias elements of y_i.
func (s *solver) biasChange(i int) []float64 { return s.recursion.biases[(i+1)*s.Outputs:][:s.Outputs] }

func (s *solver) sumFirstLoop(b block, terms []float64) {
	for i := range s.kept() {
		step, _ := s.pair(b, i)
		row := terms[i*(s.History+1):]
		row[0] = linalg.DotSingles(step, b.slot(slotWork))
		for j := range i + 1 {
			_, change := s.pair(b, j)
			row[1+j] = linalg.DotSingles(step, change)
		}
	}
}

// shareBiases writes the bias elements of the recursion's vector and of each y_i to entries, if this range owns the
// biases. Every range needs them for centering.
func (s *solver) shareBiases(entries []float64) {
	b, has := s.biases()
	if !has {
		return
	}
	entries = linalg.AppendDoubles(entries[:0], b.slot(slotWork))
	for i := range s.kept() {
		_, change := s.pair(b, i)
		entries = linalg.AppendDoubles(entries, change)
	}
}

func (s *solver) firstLoop(totals []float64) {
	r := &s.recursion
	copy(r.products, totals)
	copy(r.biases, totals[len(r.products):])
	for i := range s.kept() {
		sg, sy := r.row(i)
		r.alpha[i] = r.overCurvature(sg-linalg.Dot(r.alpha[:i], sy[:i]), i)
		linalg.AddScaled(r.biases[:s.Outputs], s.biasChange(i), -r.alpha[i])
	}
	s.each(func(b block) {
		work := b.slot(slotWork)
		for i := range s.kept() {
			_, change := s.pair(b, i)
			linalg.Axpy(work, work, change, float32(-r.alpha[i]))
		}
		s.precondition(b)
	})
}

// sumSecondLoop computes a block's part of the dot products that the second loop needs: those of the preconditioned
// vector with each y_i, and then, for each output, with the column means.
func (s *solver) sumSecondLoop(b block, terms []float64) {
	work, means := b.slot(slotWork), b.slot(slotMean)
	for i := range s.kept() {
		_, change := s.pair(b, i)
		terms[i] = linalg.DotSingles(work, change)
	}
	shifts := terms[s.History:]
	if s.Outputs == 1 {
		shifts[0] = linalg.DotSingles(work, means)
		return
	}
	for at := 0; at < len(work); at += len(shifts) {
		means := means[at:][:len(shifts)]
		for k, x := range work[at:][:len(shifts)] {
			shifts[k] += float64(float64(means[k]) * float64(x))
		}
	}
}

// secondLoop completes the direction, and sets the next trial point.
func (s *solver) secondLoop(totals []float64) {
	r, shifts := &s.recursion, totals[s.History:]
	if b, has := s.biases(); has { // undo the centering: each bias moves by minus the weights' product with the means
		linalg.SubFrom(b.slot(slotWork), linalg.Singles(shifts))
	}
	weights := make([]float64, s.kept())
	for i := len(weights) - 1; i >= 0; i-- {
		product := float64(r.scale * (totals[i] - linalg.Dot(shifts, s.biasChange(i))))
		for j := i + 1; j < len(weights); j++ {
			_, sy := r.row(j)
			product += float64(weights[j] * sy[i])
		}
		weights[i] = r.alpha[i] - r.overCurvature(product, i)
	}
	s.stepLength = s.reach * r.scale // slotWork holds the direction divided by r.scale, so the step makes up for it
	s.each(func(b block) {
		work := b.slot(slotWork)
		for i, weight := range weights {
			step, _ := s.pair(b, i)
			linalg.Axpy(work, work, step, float32(weight/r.scale))
		}
		s.setTrial(b)
	})
}
