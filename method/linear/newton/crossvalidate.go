package newton

import (
	"math"
	"slices"

	"parley/internal/param"
	"parley/ps/optim"
)

// This file lets a GLM choose its L2 strength by cross-validation. For each fold in turn, it follows the regularization
// path: it begins at the strongest penalty, level 0, divides it by ten from level to level, and starts each model from
// the one before. When a model has converged, a pass with the task ValidationLoss gives the loss of the fold's held-out
// rows, and GLM.Move calls recordFoldLoss. The level with the least sum of these losses, refined by a parabola, is then
// trained on all rows. All ranges get the same losses, so they choose alike.
//
// Levels count upwards here, whereas GLM.level is the exponent of 10, and so their negative. The thresholds trade
// passes against the risk of missing a better level.
//
// A GLM is Newton's method for a linear model, on one range. The training rows form five folds, of which the first
// g.folds are held out in turn. On large data that is only one. Package choice derives these settings from the data:
//
//   - Levels is the most levels to try, up to param.MaxLevels (16). MinLevels is how many are tried unless the loss
//     clearly rises.
//   - Dispersion is the factor between a row's loss and its negative log-likelihood. It is 0 for the squared loss,
//     where that factor is the variance of the residuals, and is estimated as twice the mean loss.
//   - NullLoss is the mean loss of the null model, which has only a bias, above that of a perfect model.
//   - Thorough says that the model is small enough to afford the passes that resolve nearly collinear features.
//
// foldSearch (foldsearch.go), which trains all folds in the same passes, also calls tryWeakerPenalty and bestLevel.

const (
	// A fold's path ends when its validation loss exceeds the lowest so far by clearRise times the null model's loss.
	clearRise = 0.01
	// A thorough search continues up to steepRise, since nearly collinear features may carry a signal that only a much
	// weaker penalty lets through.
	steepRise = 0.25
	// The path also ends when a level lowers the validation loss by less than this fraction of the total improvement so
	// far.
	littleGain = 0.002
	// Levels whose total losses differ by less than tieNats count as equally good. A nat is a unit of log-likelihood,
	// and a fraction of one over all rows is no evidence.
	tieNats = 0.3
	// weakCost is the nats of log-likelihood that each level beyond MinLevels must gain to be chosen. Without it, a
	// category that has no positive label would favor ever weaker penalties: its held-out rows have none either, so
	// their loss keeps falling as its weight diverges.
	weakCost = 0.5
)

// fold returns the fold that is held out, from 1, or 0 when all rows are trained on.
func (g *GLM) fold() int {
	if g.foldsDone < g.folds {
		return g.foldsDone + 1
	}
	return 0
}

// recordFoldLoss takes the loss of the held-out rows, which the last pass has summed in g.loss, with their total sample
// weight in g.weight. It then begins the next model: restart makes the next pass begin a new minimization, from the
// current weights.
func (g *GLM) recordFoldLoss() {
	level := int(-g.level)
	weight := g.weight
	// g.path has the current fold's mean validation loss at each level. g.heldOutLoss sums the losses of the completed
	// folds by level, and g.depth is the number of levels that any of them has reached.
	path := g.path[:level+1]
	path[level] = g.loss / max(weight, math.SmallestNonzeroFloat64)
	g.restart()
	late := g.lowOnPasses()
	if !late && g.tryWeakerPenalty(path) {
		g.level--
		return
	}
	for i := range param.MaxLevels { // levels that were not reached count as the last one
		g.heldOutLoss[i] += float64(weight * path[min(i, level)])
	}
	g.heldOutWeight += weight
	g.depth = max(g.depth, len(path))
	g.level = 0
	g.foldsDone++
	// The search ends here, and the final model is trained on all rows at the best level.
	if late || g.fold() == 0 {
		g.level = -g.bestLevel()
		g.foldsDone = g.folds
	}
	// This model has seen the next fold's held-out rows, so the next one starts over. Both the point that workers
	// evaluate next and the accepted point return to slotStart, which is 0 or the weights of a warm start. Clearing
	// begun makes the stopping rule measure its gain from there. After a single fold only the final model follows,
	// which may see all rows, and so keeps the weights.
	if g.folds > 1 {
		copy(g.Slot(optim.SlotTrialPoint), g.Slot(slotStart))
		copy(g.Slot(optim.SlotPoint), g.Slot(slotStart))
		g.begun = false
	}
}

// lowOnPasses reports whether the search has to end, because the last third of the job's passes is kept for the final
// model.
func (g *GLM) lowOnPasses() bool { return 3*g.passes > 2*g.maxPasses }

// tryWeakerPenalty reports whether a weaker penalty is worth trying. path has the mean validation loss at each level so
// far.
func (g *GLM) tryWeakerPenalty(path []float64) bool {
	level := len(path) - 1
	least := slices.Min(path)
	last := path[level]
	sums := g.heldOutLoss[:g.depth]
	switch {
	case level+1 >= min(g.Levels, param.MaxLevels):
		return false
	// Always try a second level, and go one level past the best one of the earlier folds.
	case level == 0 || len(sums) > 0 && level <= slices.Index(sums, slices.Min(sums)):
		return true
	case g.Thorough:
		return last <= least+float64(steepRise*g.NullLoss)
	case !(last <= least+float64(clearRise*g.NullLoss)):
		return false
	case level+1 < g.MinLevels:
		return true
	}
	// The squared loss, whose Dispersion is 0, can fall towards 0. So there a gain also counts relative to what is
	// left.
	gain := path[level-1] - last
	return gain > littleGain*min(path[0]-least, g.NullLoss) || g.Dispersion == 0 && gain > 10*littleGain*last
}

// bestLevel returns the level with the lowest validation loss over the folds, preferring the stronger penalty on a tie.
// The result is fractional, since it is interpolated between the neighboring levels.
func (g *GLM) bestLevel() float64 {
	sums := slices.Clone(g.heldOutLoss[:g.depth])
	weight := g.heldOutWeight
	// nat is one nat of log-likelihood in the units of sums. A row's loss is its negative log-likelihood times the
	// dispersion. So one nat over all training rows changes their mean loss by dispersion/rows, which is g.noise, and
	// sums has mean losses times weight. For the squared loss, noise estimates the dispersion from the given loss.
	// foldSearch extrapolates its losses, which can then be below 0 for a nearly perfect fit. A negative nat would make
	// no level good.
	nat := max(0, float64(g.noise(slices.Min(sums)/max(weight, math.SmallestNonzeroFloat64))*weight))
	for level := range sums {
		sums[level] += float64(weakCost * nat * float64(max(0, level-g.MinLevels)))
	}
	good := slices.Min(sums) + float64(tieNats*nat)
	best := max(0, slices.IndexFunc(sums, func(sum float64) bool { return sum <= good }))
	if best == 0 || best+1 == len(sums) {
		return float64(best)
	}
	before, after := sums[best-1]-sums[best], sums[best+1]-sums[best]
	return float64(best) + parabolaVertex(before-after, before+after)
}

// parabolaVertex returns the position of the minimum of a parabola f, limited to ±0.5, or 0 if it has none. It takes
// f(-1) - f(1), and the second difference f(-1) - 2·f(0) + f(1).
func parabolaVertex(difference, second float64) float64 {
	if second > 0 && second <= math.MaxFloat64 {
		return max(-0.5, min(0.5, difference/(2*second)))
	}
	return 0
}
