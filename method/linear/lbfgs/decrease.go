package lbfgs

import "parley/internal/linalg"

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
