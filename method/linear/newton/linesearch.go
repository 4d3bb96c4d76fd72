package newton

import "math"

// This file has the backtracking line search of Newton's method. The optimizer tries the full step from its accepted
// point, which costs a pass over the rows. If accepts rejects that trial point, it multiplies the step by Shortening,
// and tries again. The objective is the mean loss plus the L2 penalty, and the accepted point is the best weights so
// far. GLM.evaluateTrial calls accepts after each such pass. The line search of package lbfgs also uses Shortening.

const (
	// armijo is the fraction of the predicted decrease that a step must achieve. This customary value accepts nearly
	// any decrease.
	armijo = 1e-4
	// flatTolerance is a relative change of the objective that counts as rounding error.
	flatTolerance = 1e-10
	// After maxBacktracks the step is at most a millionth of its first length, and the optimizer ends.
	maxBacktracks = 20
	// shrinkMin and shrinkMax bound the factor of one backtrack, so that a poorly fitting parabola neither collapses
	// the step nor leaves it nearly as it was.
	shrinkMin = 0.1
	shrinkMax = 0.5
)

// lineSearch is the state of a backtracking line search.
type lineSearch struct {
	loss         float64 // the sum of the rows' losses at the trial point
	weight       float64 // the sum of their sample weights
	iterations   int     // the number of accepted points
	objective    float64 // the mean loss plus the penalty at the accepted point
	gradientNorm float64 // the squared norm of its gradient there
	stepLength   float64 // the distance of the trial point, as a multiple of the Newton step
	backtracks   int     // how often the current step has been shortened
}

// Loss implements optim.FullBatchOptimizer.
func (s *lineSearch) Loss() float64 { return s.loss }

// accepts reports whether a trial point satisfies the Armijo condition. objective and gradientNorm are those of the
// trial point. change is the first-order prediction of the change of the objective, and is negative. It also accepts an
// objective that is equal up to rounding if the gradient is shorter (Hager, Zhang, "A new conjugate gradient method
// with guaranteed descent", SIAM J. Optim. 2005). The first point has nothing to be compared with, and is always
// accepted. Any later one fails the comparisons if its objective is +Inf or NaN.
func (s *lineSearch) accepts(objective, change, gradientNorm float64) bool {
	return s.iterations == 0 || objective <= s.objective+float64(armijo*change) ||
		objective <= s.objective+s.roundingError() && gradientNorm < s.gradientNorm
}

// roundingError returns the change of the objective that counts as none.
func (s *lineSearch) roundingError() float64 { return float64(flatTolerance * math.Abs(s.objective)) }

// Shortening returns the factor by which a rejected step shrinks: to the minimum of the parabola with the observed
// change of the objective and the linear one that the initial slope predicts, but to between 0.1 and 0.5 of its length.
func Shortening(observed, linear float64) float64 {
	// At the fraction t of the step, the parabola is linear·t + rise·t². If it has no minimum, or the objective has
	// overflowed, the step shrinks as much as is allowed.
	if rise := observed - linear; rise > 0 && rise <= math.MaxFloat64 {
		return min(shrinkMax, max(shrinkMin, -linear/(2*rise)))
	}
	return shrinkMin
}
