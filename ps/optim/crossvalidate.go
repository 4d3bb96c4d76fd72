package optim

import (
	"math"
	"slices"

	"parley/internal/param"
)

// Cross-validation of the penalty. For each fold, glmNewton follows the regularization path: it begins
// at the strongest penalty, divides it by ten from level to level, and starts each model from the
// one before. The task ValidationLoss gives the loss of the fold's held-out rows. The level with the least
// sum of these, refined by a parabola, is then trained on all rows. All ranges get the same losses,
// so they choose alike.

// The memory behind that of glmNewton.
const (
	searchedFolds  = glmMemory + iota // that are complete
	searchedWeight                    // of their held-out rows
	searchedDepth                     // levels that any fold has reached
	// searchedPath has the current fold's mean loss at each level, and searchedSums the sum of the
	// losses of the complete folds.
	searchedPath
	searchedSums   = searchedPath + param.MaxLevels
	searchedMemory = searchedSums + param.MaxLevels
)

const (
	// A loss has clearly risen above the least one if by clearRise of the null model's loss. A
	// thorough search goes on up to steepRise: between nearly collinear features there may be a
	// signal that only a much weaker penalty lets through.
	clearRise, steepRise = 0.01, 0.25
	// A level that gains less than this share of what the path has gained is the last one.
	littleGain = 0.002
	// Levels whose losses differ by less than so many nats in all are taken for equally good.
	tieNats = 0.3
	// Each level beyond the usual ones has to gain so many nats. A category without a single event
	// has none in the held-out rows either, so their loss falls for ever as its weight runs away.
	weakCost = 0.5
)

// Part is the fold that is held out, from 1, or 0 when all rows are trained on.
func (g glmNewton) Part(memory []float64) int {
	if done := int(memory[searchedFolds]); done < g.folds {
		return done + 1
	}
	return 0
}

// recordFoldLoss takes the loss of the held-out rows, and begins the next model.
func (g glmNewton) recordFoldLoss(state []float32, n int, memory []float64) {
	level, weight := int(-memory[glmLevel]), memory[newtonWeight]
	path := memory[searchedPath:][:level+1]
	path[level] = memory[newtonLoss] / max(weight, math.SmallestNonzeroFloat64)
	memory[newtonTask], memory[newtonPoints] = float64(param.Diagonal), 0
	late := 3*memory[glmPasses] > 2*float64(g.passes) // the rest is for the final model
	if !late && g.tryWeakerPenalty(memory, path) {
		memory[glmLevel]--
		return
	}
	for i := range param.MaxLevels { // levels that were not reached count as the last one
		memory[searchedSums+i] += float64(weight * path[min(i, level)])
	}
	memory[searchedWeight] += weight
	memory[searchedDepth] = max(memory[searchedDepth], float64(len(path)))
	memory[glmLevel] = 0
	if memory[searchedFolds]++; late || g.Part(memory) == 0 {
		memory[glmLevel], memory[searchedFolds] = -g.bestLevel(memory), float64(g.folds)
	}
	if g.folds > 1 { // the next fold's rows were trained on
		copy(slot(state, n, slotTrialPoint), slot(state, n, slotStart))
		copy(slot(state, n, slotPoint), slot(state, n, slotStart))
		memory[glmBegun] = 0
	}
}

// tryWeakerPenalty reports whether a weaker penalty is worth trying after a path of losses.
func (g glmNewton) tryWeakerPenalty(memory, path []float64) bool {
	level, least := len(path)-1, slices.Min(path)
	last, sums := path[level], memory[searchedSums:][:int(memory[searchedDepth])]
	switch {
	case level+1 >= min(g.Levels, param.MaxLevels):
		return false
	case level == 0 || len(sums) > 0 && level <= slices.Index(sums, slices.Min(sums)): // other folds went further
		return true
	case g.Thorough:
		return last <= least+steepRise*g.NullLoss
	case !(last <= least+float64(clearRise*g.NullLoss)):
		return false
	case level+1 < g.MinLevels:
		return true
	}
	gain := path[level-1] - last
	return gain > littleGain*min(path[0]-least, g.NullLoss) || g.Dispersion == 0 && gain > 10*littleGain*last
}

// bestLevel returns the level, with its fraction, that the folds prefer.
func (g glmNewton) bestLevel(memory []float64) float64 {
	sums, weight := slices.Clone(memory[searchedSums:][:int(memory[searchedDepth])]), memory[searchedWeight]
	nat := float64(g.noise(slices.Min(sums)/max(weight, math.SmallestNonzeroFloat64)) * weight)
	for level := range sums {
		sums[level] += float64(weakCost * nat * float64(max(0, level-g.MinLevels)))
	}
	good := slices.Min(sums) + float64(tieNats*nat)
	best := max(0, slices.IndexFunc(sums, func(sum float64) bool { return sum <= good }))
	if best == 0 || best+1 == len(sums) {
		return float64(best)
	}
	before, after := sums[best-1]-sums[best], sums[best+1]-sums[best]
	if bend := before + after; bend > 0 && bend <= math.MaxFloat64 {
		return float64(best) + max(-0.5, min(0.5, (before-after)/(2*bend)))
	}
	return float64(best)
}
