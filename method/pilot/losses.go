package pilot

import (
	"math"

	"parley/internal/linalg"
)

// losses has the mean loss of each group of validation rows, in the label's units. All fits to a subsample have the
// same groups, so their losses can be compared in pairs. A fit that has diverged has infinite losses.
type losses []float64

func (l losses) mean() float64 { return linalg.Sum(l) / float64(len(l)) }

// standardError returns that of the difference between the two means.
func (l losses) standardError(other losses) float64 {
	mean, squares := other.mean()-l.mean(), 0.0
	for i := range l {
		d := other[i] - l[i] - mean
		squares += float64(d * d)
	}
	return math.Sqrt(squares) / float64(len(l))
}

// below reports whether the mean is lower than the other one by more than so many standard errors. Every mean is below
// an infinite one. A single group that explodes makes a difference of just over one standard error.
func (l losses) below(other losses, errors float64) bool {
	if math.IsInf(other.mean(), 1) {
		return !math.IsInf(l.mean(), 1)
	}
	return other.mean()-l.mean() > errors*l.standardError(other)
}
