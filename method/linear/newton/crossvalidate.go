package newton

import (
	"math"

	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/linear/penalty"
	"parley/ps/optim"
)

// This file takes a GLM through the search for its L2 strength. Package penalty decides which levels are tried, and
// which is best. For each fold in turn, the GLM begins at the strongest penalty, level 0, divides it by ten from level
// to level, and starts each model from the one before. When a model has converged, a pass with the task ValidationLoss
// gives the loss of the fold's held-out rows, and GLM.Move calls recordFoldLoss.
//
// The levels of the search count upwards, whereas GLM.level is the exponent of 10, and so their negative.
//
// A GLM is Newton's method for a linear model, on one range. The training rows form five folds, of which the first
// g.folds are held out in turn. On large data that is only one. foldSearch (foldsearch.go) trains all folds in the same
// passes instead, and shares the rest of this file.

// newSearch returns the search of a GLM. Levels is the most levels to try, and the last of the first MinLevels is a
// typical best one.
func (g *GLM) newSearch() *penalty.Search {
	strengths := make([]float64, max(1, min(g.Levels, param.MaxLevels)))
	for level := range strengths {
		strengths[level] = timesPowerOfTen(g.l2, -float64(level))
	}
	usual := max(0, min(g.MinLevels, len(strengths))-1)
	return penalty.NewSearch(penalty.Path{Strengths: strengths, Usual: usual}, &g.NewtonSettings)
}

// searchFields lists the state of the search as checkpoints store it. They have room for param.MaxLevels losses, and
// for an integer that is not used.
func (g *GLM) searchFields() record.Fields {
	s := g.search
	unused := make([]float64, param.MaxLevels-len(s.Strengths))
	return record.Fields{&g.foldsDone, &s.Weight, new(int), s.Losses, unused, s.Totals, unused}
}

// fold returns the fold that is held out, from 1, or 0 when all rows are trained on.
func (g *GLM) fold() int {
	if g.foldsDone < g.folds {
		return g.foldsDone + 1
	}
	return 0
}

// searchLevel returns the level that the search is at.
func (g *GLM) searchLevel() int { return int(-g.level) }

// recordFoldLoss takes the loss of the held-out rows, which the last pass has summed in g.loss, with their total sample
// weight in g.weight. It then begins the next model: restart makes the next pass begin a new minimization, from the
// current weights.
func (g *GLM) recordFoldLoss() {
	g.restart()
	if g.descend(g.loss / max(g.weight, math.SmallestNonzeroFloat64)) {
		return
	}
	g.search.EndFold(g.searchLevel(), g.weight)
	g.level = 0
	g.foldsDone++
	if g.lowOnPasses() || g.fold() == 0 {
		g.endSearch()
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

// descend records the mean validation loss of the current level, and moves to the next one if that is worth trying. It
// reports whether it has moved.
func (g *GLM) descend(loss float64) bool {
	level := g.searchLevel()
	g.search.Record(level, loss)
	// NullLoss, the mean loss of a model with only a bias above that of a perfect one, is all that a fit can gain.
	if g.lowOnPasses() || !g.search.TriesWeaker(level, g.noise(loss), g.NullLoss) {
		return false
	}
	g.level--
	return true
}

// lowOnPasses reports whether the search has to end, to leave passes for the final model.
func (g *GLM) lowOnPasses() bool { return penalty.IsLate(g.passes, g.maxPasses) }

// endSearch sets the best strength for the final model, which is trained on all rows. It may lie between two levels.
func (g *GLM) endSearch() {
	level, shift := g.search.Best(g.noise)
	g.level = shift/math.Ln10 - float64(level)
	g.foldsDone = g.folds // makes fold() return 0
}
