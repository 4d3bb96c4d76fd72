package newton

import "math"

const (
	armijo        = 1e-4  // the fraction of the predicted decrease that a step must achieve
	flatTolerance = 1e-10 // a relative change of the objective that counts as none
	maxBacktracks = 20    // after this many the step is below rounding error, and the optimizer ends
	shrinkMin     = 0.1
	shrinkMax     = 0.5
)

// lineSearch is the state of a backtracking line search.
type lineSearch struct {
	loss, weight float64 // sums over the rows at the trial point
	iterations   int     // accepted points
	objective    float64 // at the accepted point
	gradientNorm float64 // squared, at the accepted point
	stepLength   float64 // of the trial point, as a multiple of the direction
	backtracks   int     // along the current direction
}

func (s *lineSearch) Loss() float64 { return s.loss }

// accepts reports whether a trial point satisfies the Armijo condition, where change is the first-order prediction.
// It also accepts an objective that is equal up to rounding if the gradient is shorter (Hager, Zhang, "A new
// conjugate gradient method with guaranteed descent", SIAM J. Optim. 2005). Only the first point may be Inf or NaN.
func (s *lineSearch) accepts(objective, change, gradientNorm float64) bool {
	return s.iterations == 0 || objective <= s.objective+float64(armijo*change) ||
		objective <= s.objective+s.roundingError() && gradientNorm < s.gradientNorm
}

func (s *lineSearch) roundingError() float64 { return float64(flatTolerance * math.Abs(s.objective)) }

// Shortening returns the factor by which a rejected step shrinks: to the minimum of the parabola with the observed
// change of the objective and the linear one that the initial slope predicts, but to between 0.1 and 0.5 of its length.
func Shortening(observed, linear float64) float64 {
	if rise := observed - linear; rise > 0 && rise <= math.MaxFloat64 {
		return min(shrinkMax, max(shrinkMin, -linear/(2*rise)))
	}
	return shrinkMin
}
