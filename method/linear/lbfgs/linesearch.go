package lbfgs

import (
	"math"

	"parley/internal/linalg"
	"parley/method/linear/newton"
)

// This file has the line search of L-BFGS. The solver of each range (quasinewton or gam) has a LineSearch, and all of
// them go through the same states. A Recursion is the two-loop recursion, which computes a direction from the history
// of recent steps. The solver then calls Begin and SetTrial. After the workers' pass over the rows, it calls Rejects,
// and then Backtrack or End.
//
// The accepted point (SlotPoint) is the best weights so far, and the trial point (SlotTrial) is those that the next
// pass evaluates. A slot is a vector with a float for each parameter, and a Block is some adjacent parameters of the
// range. SlotWork has the direction in which the objective rises, divided by Recursion.Scale.

const (
	// armijo is the fraction of the predicted decrease that a step must achieve. This is the textbook's value, which
	// accepts almost every decrease, since a rejected step costs a pass over the rows.
	armijo = 1e-4
	// maxBacktracks is how often a step is shortened before the search fails. Each time at least halves it, so it is
	// then below a millionth of its first length.
	maxBacktracks = 20
	// After an accepted step, LineSearch.Reach grows by the factor reachGrowth, and at least to leastReach. It thus
	// takes at most three steps to return to 1.
	reachGrowth = 4
	leastReach  = 0.1
)

// LineSearch is the state of a backtracking line search. The fields are exported so that a solver can store them in its
// checkpoints.
type LineSearch struct {
	// StepLength places the trial point at the accepted point minus this multiple of SlotWork. It is 0 if the next pass
	// evaluates the accepted point itself, as the first one does.
	StepLength float64
	// Backtracks counts the rejected steps since the last accepted point.
	Backtracks int
	// Reach is the fraction of the full step that is tried first. Backtracking shrinks it, and accepted steps let it
	// grow again, so that a badly failed step is not repeated at once.
	Reach float64
}

// NewLineSearch returns the state before the first pass.
func NewLineSearch() LineSearch { return LineSearch{Reach: 1} }

// Begin starts a search along the direction that a recursion has just computed. r.Scale is the factor of the
// recursion's initial inverse Hessian. The recursion leaves it out of SlotWork, so the full step has that length.
func (l *LineSearch) Begin(r *Recursion) { l.StepLength = l.Reach * r.Scale }

// Stepped reports whether the trial point is a step away from the accepted point.
func (l *LineSearch) Stepped() bool { return l.StepLength > 0 }

// SetTrial sets a block's trial point.
func (l *LineSearch) SetTrial(b Block) {
	if !l.Stepped() { // avoid multiplying by 0, since the direction may be infinite or NaN
		copy(b.Slot(SlotTrial), b.Slot(SlotPoint))
		return
	}
	linalg.Axpy(b.Slot(SlotTrial), b.Slot(SlotPoint), b.Slot(SlotWork), float32(-l.StepLength))
}

// Slope returns a block's part of the change of the objective from the accepted point to the trial point, to first
// order. It is computed from the two points rather than the direction, since constraints may have bent the step.
func Slope(b Block) float64 {
	gradient := b.Slot(SlotGradient)
	return linalg.DotSingles(gradient, b.Slot(SlotTrial)) - linalg.DotSingles(gradient, b.Slot(SlotPoint))
}

// Rejects reports whether a step fails the Armijo condition. change is what it has changed the objective by, and may be
// NaN. slope is the change that the gradient predicts, which is its dot product with the step, and so is negative.
func (l *LineSearch) Rejects(change, slope float64) bool {
	return l.Stepped() && !(change < min(0, armijo*slope))
}

// Backtrack shortens a rejected step, to the minimum of the parabola that fits change and slope, but to between 0.1 and
// 0.5 of its length. The search fails after maxBacktracks tries, or once the predicted and the observed change are both
// negligible. It then drops the recursion's history, and returns to the accepted point. If the solver goes on, the next
// pass evaluates that point again, Rejects is false, and End resets the count. negligible is in the objective's units,
// such as its rounding error.
func (l *LineSearch) Backtrack(r *Recursion, change, slope, negligible float64) (failed bool) {
	factor := newton.Shortening(change, slope)
	l.StepLength *= factor
	l.Reach *= factor
	l.Backtracks++
	failed = l.Backtracks >= maxBacktracks || max(math.Abs(slope), change) <= negligible
	if failed {
		l.StepLength = 0
		r.Pairs = 0
	}
	return failed
}

// End ends the search at an accepted point.
func (l *LineSearch) End() {
	l.Reach = min(1, max(leastReach, reachGrowth*l.Reach))
	l.StepLength = 0
	l.Backtracks = 0
}

// MinWindow is the fewest steps by whose decrease of the objective a fit may be judged. A single step may be small only
// because the line search has shortened it.
const MinWindow = 2

// RecentDecrease returns what the recent steps of a fit have together decreased its objective by. steps is the number
// of all its steps, and decreases has what the last ones have gained, latest first.
//
// The recent steps are the last third, but at least MinWindow, and at most as many as decreases has room for. A window
// that grows keeps slow progress from being mistaken for convergence.
func RecentDecrease(decreases []float64, steps int) float64 {
	window := max(MinWindow, min(len(decreases), steps/3))
	return linalg.Sum(decreases[:min(steps, window)])
}
