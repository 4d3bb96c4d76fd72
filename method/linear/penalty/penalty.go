// Package penalty chooses the L2 regularization strength of a linear model by validation. Its type Search has the
// validation losses along the regularization path, and decides where the path ends and which strength is best. The
// solvers of packages newton and quasinewton fit the models, and measure those losses.
//
// A level is one of the path's decreasing strengths. For each fold, a solver holds out that fold's rows, and fits
// level after level, each from the weights of the one before. It passes a level's loss to Record, and goes on while
// TriesWeaker says so. It then calls EndFold. After the last fold, or when IsLate, it trains on all rows with the
// strength that Best returns. The thresholds here trade passes against the risk of missing a better level.
//
// The dispersion is the number by which a row's loss is divided to give its negative log-likelihood. Divided by the
// effective number of rows it is the noise, which is one nat of log-likelihood in units of the mean loss. The null
// model has only biases.
//
// Every range has its own Search, which one goroutine uses. All get the same losses, and so decide alike.
package penalty

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

const (
	// A fold may end before the usual level if its loss exceeds the lowest by clearRise times the null model's loss.
	clearRise = 0.01
	// A thorough search continues up to steepRise, since nearly collinear features may carry a signal that only a much
	// weaker penalty lets through.
	steepRise = 0.25
	// The next level is not tried if its expected improvement of the validation loss is less than littleGain of the
	// improvement so far, or of the remaining loss if that is smaller.
	littleGain = 0.001
	// Levels whose summed validation losses differ by less than tieNats count as equally good, and the stronger penalty
	// wins. A fraction of a nat over all rows is no evidence.
	tieNats = 0.3
	// Each level beyond the usual one must also gain weakCost nats. Without that, a category that has no positive label
	// would favor ever weaker penalties: its held-out rows have none either, so their loss keeps falling as its weight
	// diverges.
	weakCost = 0.25
)

// Path describes the levels of a search.
type Path struct {
	// Strengths has the L2 strength of each level. They are positive, and descend.
	Strengths []float64
	// Usual is the level of a typical best strength.
	Usual int
	// Rough says that the solver leaves a level before its fit has converged. A rise of the loss may then be an accident
	// of the steps, so every fold reaches Usual. And level 0 is not fitted at all: it stands for the initial model, whose
	// biases were computed with the validation rows included.
	Rough bool
}

// Search is the state of a search along a Path. The losses are exported so that a solver can store them in its
// checkpoints.
type Search struct {
	Path
	settings *param.NewtonSettings

	Losses []float64 // the mean validation loss at each level that the current fold has reached
	Totals []float64 // for each level, the weighted validation loss summed over the completed folds
	Weight float64   // the total weight of those folds' validation rows
}

// NewSearch returns a search that has no losses yet. It reads Thorough, NullLoss and Deviance from the settings.
func NewSearch(path Path, settings *param.NewtonSettings) *Search {
	n := len(path.Strengths)
	return &Search{Path: path, settings: settings, Losses: make([]float64, n), Totals: make([]float64, n)}
}

// IsLate reports whether a search has to end, because the last third of a job's passes is kept for the final fit.
func IsLate(passes, maxPasses int) bool { return 3*passes > 2*maxPasses }

// Record takes the mean validation loss of a level in the current fold. An overflow or NaN becomes a huge loss, whose
// sums and differences stay finite.
func (s *Search) Record(level int, loss float64) {
	if !(math.Abs(loss) < math.MaxFloat32) {
		loss = math.MaxFloat32
	}
	s.Losses[level] = loss
}

// TriesWeaker reports whether the level after the one just recorded is worth its passes. noise is that of the level's
// fit. scale is the largest improvement of the loss that the next level's is compared with.
func (s *Search) TriesWeaker(level int, noise, scale float64) bool {
	switch {
	case level+1 == len(s.Strengths):
		return false
	// Always try a second level, and go one level past the best one of the earlier folds.
	case level <= s.lowest(s.Totals), s.Rough && level < s.Usual:
		return true
	// Deviance is above 0 for losses, such as those of counts, whose dispersion falls as the fit improves. Usual assumes
	// that of the null model. If the fit's is much lower, the penalty is still strong: it equals a Gaussian prior whose
	// variance, noise/strength, is below 0.01.
	case s.settings.Deviance > 0 && level >= s.Usual && s.Strengths[level] > 100*noise:
		return true
	}
	losses := s.Losses
	last := losses[level]
	least := slices.Min(losses[s.firstFitted() : level+1])
	switch {
	case s.settings.Thorough: // the model is small enough for a longer search
		return last-least <= steepRise*s.settings.NullLoss
	case level < s.Usual:
		return last-least <= clearRise*s.settings.NullLoss
	}
	gain := losses[level-1] - last
	if before := losses[max(0, level-2)] - losses[level-1]; 0 < gain && gain < before {
		gain *= gain / before // extrapolate the shrinking gains geometrically to the next level
	}
	whole := min(max(losses[0], losses[1])-least, scale)
	if s.settings.Deviance == 0 { // other losses have an unknown offset
		whole = min(whole, last)
	}
	return gain > littleGain*whole
}

// EndFold adds the losses of a fold that has ended at a level to the totals. weight is that of its validation rows.
// Levels that the fold did not reach get the loss of its last one.
func (s *Search) EndFold(last int, weight float64) {
	for level := range s.Totals {
		s.Totals[level] += float64(weight * s.Losses[min(level, last)])
	}
	s.Weight += weight
}

// firstFitted returns the first level whose model has not seen the validation rows.
func (s *Search) firstFitted() int {
	if s.Rough {
		return 1
	}
	return 0
}

// lowest returns the first level with the lowest loss. A level 0 that was not fitted has an advantage. To offset that,
// it wins only if level 1 is the best of the other levels.
func (s *Search) lowest(losses []float64) int {
	first := s.firstFitted()
	best := first + slices.Index(losses[first:], slices.Min(losses[first:]))
	if best == 1 && losses[0] <= losses[1] {
		return 0
	}
	return best
}

// Best returns the level of the strongest penalty whose validation loss ties with the lowest. If that is a local
// minimum, a parabola through it and its two neighbors refines the strength, to Strengths[level]·exp(shift). That is at
// most halfway to a level that some fold has reached. noise returns the noise at a mean loss.
func (s *Search) Best(noise func(loss float64) float64) (level int, shift float64) {
	if s.Weight == 0 { // the folds had no validation rows
		return s.Usual, 0
	}
	totals := slices.Clone(s.Totals)
	// nat is one nat of log-likelihood in the unit of totals. A predicted squared loss, and so its noise, can be below
	// 0 for a nearly perfect fit.
	nat := max(0, float64(noise(slices.Min(totals)/s.Weight)*s.Weight))
	for level := range totals {
		totals[level] += float64(weakCost * nat * float64(max(0, level-s.Usual)))
	}
	best := s.lowest(totals)
	good := totals[best] + float64(tieNats*nat) // the highest loss that ties with the lowest
	for best > 0 && totals[best-1] <= good && totals[best-1] >= totals[best] {
		best--
	}
	if best == 0 || best+1 == len(totals) || s.Totals[best+1] == s.Totals[best] || totals[best-1] <= totals[best] {
		return best, 0
	}
	// A parabola's slope is linear, and halfway between two points it equals that of their chord. So the minimum is
	// where the interpolation of the two chords' slopes, over the logarithm of the strength, is 0.
	up := linalg.Log(s.Strengths[best-1] / s.Strengths[best])
	down := linalg.Log(s.Strengths[best+1] / s.Strengths[best])
	above := (totals[best-1] - totals[best]) / up
	below := min(0, (totals[best+1]-totals[best])/down)
	return best, (up + float64((down-up)*(above/(above-below)))) / 2
}
