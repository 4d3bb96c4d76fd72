package quasinewton

import (
	"parley/internal/linalg"
	"parley/internal/storage/record"
)

// This file has the solver's steps in the rounds that compute a search direction. They run the two loops of
// lbfgs.Recursion, with the preconditioner between them. That works in centered coordinates (see preconditioner.go),
// in which a gradient has the column means times its bias elements subtracted. Only the last range owns the biases, so
// it broadcasts those elements, and every range tracks them in solver.biasElements.
//
// solver.Attachment calls the methods that sum or broadcast, and solver.Step hands their totals over all ranges to
// firstLoop and secondLoop. s_i and y_i are the changes of the weights and of the gradient i steps ago.
//
// A linear model has a bias for each of its Outputs. A block is some adjacent parameters of the range, and a slot is a
// vector with a float for each parameter. The recursion's vector, in slotWork, begins as the gradient and ends as the
// direction. slotMean has the mean of each parameter's column. The history has room for History pairs of s_i and y_i,
// of which Kept are in use. The first loop subtracts Alpha[i]·y_i from the vector, and the second adds multiples of the
// s_i. The trial point is the weights that the workers evaluate next.
//
// This is the two-loop recursion of L-BFGS, which multiplies the gradient g by an estimate of the inverse Hessian. The
// first loop goes from the latest pair to the oldest, and Alpha[i] = s_i·q / (s_i·y_i), where q is what the later
// pairs have left of g. The second goes back, and adds (Alpha[i] - y_i·r / (s_i·y_i))·s_i to r, which begins as the
// preconditioned q times Scale.

// recursionFields lists the state of these rounds, in the order in which checkpoints store it.
func (s *solver) recursionFields() record.Fields {
	r := &s.recursion
	return record.Fields{&r.Pairs, r.Products, s.biasElements, r.Alpha, &r.Scale}
}

// workBiases returns the bias elements of the recursion's vector, one for each output.
func (s *solver) workBiases() []float64 { return s.biasElements[:s.Outputs] }

// biasChange returns the bias elements of y_i, the change of the gradient i steps ago.
func (s *solver) biasChange(i int) []float64 { return s.biasElements[(i+1)*s.Outputs:][:s.Outputs] }

// sumFirstLoop computes a block's part of the dot products that the first loop needs. These are the recursion's
// Products: s_i·g for the gradient g, and s_i·y_j for j ≤ i. All Alpha[i] follow from them, so the loop takes one
// exchange of sums instead of one for each pair.
func (s *solver) sumFirstLoop(b block, terms []float64) { s.recursion.SumProducts(b, terms) }

// broadcastBiases writes the values of solver.biasElements to entries, if this range owns the biases. The other ranges
// leave zeros there, so the total over all ranges gives every range these values. Pair returns a block's part of s_i
// and of y_i.
func (s *solver) broadcastBiases(entries []float64) {
	b, has := s.biases()
	if !has {
		return
	}
	entries = linalg.AppendDoubles(entries[:0], b.Slot(slotWork))
	for i := range s.recursion.Kept() {
		_, change := s.recursion.Pair(b, i)
		entries = linalg.AppendDoubles(entries, change)
	}
}

// firstLoop runs the first loop, and applies the diagonal part of the preconditioner. totals has the sums of
// sumFirstLoop, and then the entries of broadcastBiases.
func (s *solver) firstLoop(totals []float64) {
	r := &s.recursion
	r.FirstLoop(totals)
	copy(s.biasElements, totals[len(r.Products):])
	for i := range r.Kept() { // the bias elements follow what SubtractChanges does to the vector
		linalg.AddScaled(s.workBiases(), s.biasChange(i), -r.Alpha[i])
	}
	s.each(func(b block) {
		r.SubtractChanges(b)
		// This centers the vector, with workBiases, and divides it by the diagonal.
		s.precondition(b)
	})
}

// sumSecondLoop computes a block's part of the dot products that the second loop needs: those of the preconditioned
// vector with each y_i, and then, for each output, with the column means.
func (s *solver) sumSecondLoop(b block, terms []float64) {
	work := b.Slot(slotWork)
	for i := range s.recursion.Kept() {
		_, change := s.recursion.Pair(b, i)
		terms[i] = linalg.DotSingles(work, change)
	}
	means := b.Slot(slotMean)
	shifts := terms[s.History:]
	if s.Outputs == 1 {
		shifts[0] = linalg.DotSingles(work, means)
		return
	}
	// The parameters of a column are adjacent, one for each output, so shifts[k] sums every Outputs-th element.
	for at := 0; at < len(work); at += len(shifts) {
		means := means[at:][:len(shifts)]
		for k, x := range work[at:][:len(shifts)] {
			shifts[k] += float64(float64(means[k]) * float64(x))
		}
	}
}

// secondLoop completes the direction from the totals of sumSecondLoop, and sets the next trial point.
func (s *solver) secondLoop(totals []float64) {
	r := &s.recursion
	// Undo the centering: each bias moves by minus the weights' product with the means. That also changes the vector's
	// products with the y_i, which were summed before.
	shifts := totals[s.History:]
	if b, has := s.biases(); has {
		linalg.SubFrom(b.Slot(slotWork), linalg.Singles(shifts))
	}
	products := make([]float64, r.Kept())
	for i := range products {
		products[i] = totals[i] - linalg.Dot(shifts, s.biasChange(i))
	}
	// The direction is the vector times r.Scale, plus these multiples of the s_i. Scale sizes the preconditioner so
	// that a step of length 1 is about right. AddSteps leaves the direction divided by Scale, and line.Begin makes up
	// for that in the first step length of the line search. setTrial takes that step from the accepted weights.
	multiples := r.SecondLoop(products)
	s.line.Begin(r)
	s.each(func(b block) {
		r.AddSteps(b, multiples)
		s.setTrial(b)
	})
}
