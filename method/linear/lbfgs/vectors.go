package lbfgs

import "parley/internal/linalg"

// This file lays out the vectors of L-BFGS on a range, for the solvers of quasinewton and gam. Each pass over the rows
// evaluates a trial point, and the line search accepts it if it lowers the objective enough. The two-loop recursion
// (recursion.go) then turns the gradient and the history, which is the last few steps, into the next direction.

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

// Slope returns a block's part of the change of the objective from the accepted point to the trial point, to first
// order. It is computed from the two points rather than the direction, since constraints may have bent the step.
func Slope(b Block) float64 {
	gradient := b.Slot(SlotGradient)
	return linalg.DotSingles(gradient, b.Slot(SlotTrial)) - linalg.DotSingles(gradient, b.Slot(SlotPoint))
}
