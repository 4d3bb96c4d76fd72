package lbfgs

import (
	"math"

	"parley/internal/linalg"
)

// This file computes the search direction of L-BFGS. The solver of each range (quasinewton or gam) has an identical
// Recursion, and calls it after it has accepted a point.
//
// The vectors are divided among the ranges. linalg.Axpy(dst, y, x, a) sets dst to y + a·x.

// A range stores several floats for each key (parameter), called slots. One slot of all keys forms a vector. A solver
// begins its slots with these. Its own follow, and somewhere among them the history (see NewRecursion).
const (
	SlotTrial    = iota // the trial point, which the workers evaluate in the next pass
	SlotPoint           // the last accepted point, which is the model
	SlotGradient        // the gradient of the smooth part of the objective at the accepted point
	SlotWork            // the vector of the two-loop recursion, and then the direction in which the objective rises
	FirstOwnSlot        // the first slot that the solver may use for itself
)

// Block is some adjacent keys of a range. Sums are computed block by block, and the solver adds those in a fixed order,
// so that their rounding does not depend on how the keys are divided among ranges.
type Block interface {
	// Slot returns the block's part of a vector, which the caller may change.
	Slot(s int) []float32
}

// Recursion is the scalar state of the two-loop recursion (Nocedal and Wright, "Numerical Optimization", algorithm
// 7.4), which multiplies the gradient g by an approximation of the inverse Hessian. That approximation is the solver's
// preconditioner P, corrected by the history: the pairs of s_i and y_i, which are the changes of the point and of the
// gradient i steps ago. Pair 0 is the latest.
//
// The textbook form takes one dot product after another, each of which would be an exchange among all ranges. Here each
// loop is expanded in terms of the products s_i·y_j, so that it needs only one. A solver finds a direction as follows:
//
//  1. It puts g into SlotWork, and adds up SumProducts over all blocks.
//  2. It calls FirstLoop with the totals, and SubtractChanges for each block. SlotWork then holds q = g - Σ α_i·y_i.
//  3. It replaces q by P·q, and adds up y_0·P·y_0 for SetScale, and y_i·P·q for each pair.
//  4. It calls SecondLoop with the latter, and AddSteps for each block. SlotWork then holds H·g / Scale, where H is
//     that approximation. This points uphill, so the line search subtracts a multiple of it from the point.
//
// The fields are exported so that a solver can store them in its checkpoints.
type Recursion struct {
	// Pairs counts the pairs that were added since the history was last dropped. Setting it to 0 drops the history.
	Pairs int
	// Products has a row for each pair i: s_i·g, and then s_i·y_j for j ≤ i.
	Products []float64
	// Alpha has the coefficients α_i of the first loop. Its length is the number of pairs that the history can hold.
	Alpha []float64
	// Scale multiplies the preconditioner, so that a step of length 1 is usually about right.
	Scale float64

	firstSlot int // where the slots of the history begin
}

// NewRecursion returns a recursion that remembers so many pairs, in twice as many slots from firstSlot on.
func NewRecursion(history, firstSlot int) Recursion {
	return Recursion{Products: make([]float64, history*(history+1)), Alpha: make([]float64, history), firstSlot: firstSlot}
}

// Kept returns the number of pairs in the history.
func (r *Recursion) Kept() int { return min(r.Pairs, len(r.Alpha)) }

// Pair returns a block's part of s_i and y_i. The history is a ring, in which a new pair replaces the oldest.
func (r *Recursion) Pair(b Block, i int) (step, change []float32) {
	slot := r.firstSlot + 2*((r.Pairs-i)%len(r.Alpha))
	return b.Slot(slot), b.Slot(slot + 1)
}

// Accept makes a block's trial point the accepted one. SlotWork must hold the gradient there. With stepped it also
// stores the new pair, which Pairs must count already. Otherwise the same point was only evaluated again.
func (r *Recursion) Accept(b Block, stepped bool) {
	gradient := b.Slot(SlotWork)
	if stepped {
		step, change := r.Pair(b, 0)
		linalg.Axpy(step, b.Slot(SlotTrial), b.Slot(SlotPoint), -1)
		linalg.Axpy(change, gradient, b.Slot(SlotGradient), -1)
	}
	copy(b.Slot(SlotGradient), gradient)
	copy(b.Slot(SlotPoint), b.Slot(SlotTrial))
}

// SumProducts sets sums, which has the layout of Products, to a block's part of them.
func (r *Recursion) SumProducts(b Block, sums []float64) {
	for i := range r.Kept() {
		step, _ := r.Pair(b, i)
		row := sums[i*(len(r.Alpha)+1):]
		row[0] = linalg.DotSingles(step, b.Slot(SlotWork))
		for j := range i + 1 {
			_, change := r.Pair(b, j)
			row[1+j] = linalg.DotSingles(step, change)
		}
	}
}

// row returns s_i·g and the s_i·y_j.
func (r *Recursion) row(i int) (sg float64, sy []float64) {
	row := r.Products[i*(len(r.Alpha)+1):]
	return row[0], row[1:]
}

// overCurvature returns x / (s_i·y_i). If rounding has made that curvature nonpositive it returns 0, which ignores the
// pair.
func (r *Recursion) overCurvature(x float64, i int) float64 {
	if _, sy := r.row(i); sy[i] > 0 {
		return x / sy[i]
	}
	return 0
}

// FirstLoop takes the totals of SumProducts, and computes Alpha. α_i is the product of s_i with what the later pairs
// have left of g, over the curvature s_i·y_i.
func (r *Recursion) FirstLoop(products []float64) {
	copy(r.Products, products)
	for i := range r.Kept() {
		sg, sy := r.row(i)
		r.Alpha[i] = r.overCurvature(sg-linalg.Dot(r.Alpha[:i], sy[:i]), i)
	}
}

// SubtractChanges completes the first loop for a block: it subtracts each α_i·y_i from SlotWork.
func (r *Recursion) SubtractChanges(b Block) {
	work := b.Slot(SlotWork)
	for i := range r.Kept() {
		_, change := r.Pair(b, i)
		linalg.Axpy(work, work, change, float32(-r.Alpha[i]))
	}
}

// SetScale sets Scale to s_0·y_0 / y_0·P·y_0, given the denominator, so that the scaled preconditioner has the curvature
// that the last step has met (Nocedal and Wright, equation 7.20). Without a usable last step, Scale is fallback.
func (r *Recursion) SetScale(changeNorm, fallback float64) {
	_, sy := r.row(0)
	r.Scale = fallback
	if scale := sy[0] / changeNorm; scale > 0 && scale < math.MaxFloat32 {
		r.Scale = scale
	}
}

// SecondLoop returns the multiple of each s_i that the second loop adds to Scale·P·q. products has y_i·P·q for each
// pair. The loop runs from the oldest pair to the latest, and each pair sees what the older ones have added.
func (r *Recursion) SecondLoop(products []float64) (multiples []float64) {
	multiples = make([]float64, r.Kept())
	for i := len(multiples) - 1; i >= 0; i-- {
		product := float64(r.Scale * products[i])
		for j := i + 1; j < len(multiples); j++ {
			_, sy := r.row(j)
			product += float64(multiples[j] * sy[i])
		}
		multiples[i] = r.Alpha[i] - r.overCurvature(product, i)
	}
	return multiples
}

// AddSteps completes the second loop for a block, given the result of SecondLoop. It divides the multiples by Scale
// instead of multiplying P·q by it, which saves a loop over the keys. LineSearch.Begin makes up for that.
func (r *Recursion) AddSteps(b Block, multiples []float64) {
	work := b.Slot(SlotWork)
	for i, multiple := range multiples {
		step, _ := r.Pair(b, i)
		linalg.Axpy(work, work, step, float32(multiple/r.Scale))
	}
}
