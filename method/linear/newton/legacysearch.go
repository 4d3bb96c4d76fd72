package newton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// legacyL2Search is newton with a search for the L2 regularization strength, for legacy jobs;
// crossvalidate.go has the current search. It trains with one fold held out, measures the validation loss,
// and continues with an l2 ten times as large or small until the loss has passed its minimum. A parabola
// through the last three losses, on logarithmic scales, locates the minimum. With that l2 it trains on all
// rows. On small datasets each fold is held out in turn, and each model starts from zero.
//
// All ranges see the same losses, so they make the same choice.
type legacyL2Search struct {
	legacyNewton
	folds     int // that are held out in turn
	maxPasses int // of the job; the search takes up to half

	level                      float64 // the current l2 is that of the settings times 10^level
	fold                       int     // that is held out now, from 0
	heldOutLoss, heldOutWeight float64 // sums over the folds so far at this level
	direction                  int     // 1 towards a larger l2, -1 towards a smaller one, 0 at first
	bestLevel, bestLoss        float64
	firstLoss                  float64 // at the first level
	previousLoss               float64 // next to bestLevel, on the side that the search came from; or 0
	trials                     int     // levels so far; above maxL2Trials once the search has ended
	passes                     int
	scaled                     bool // the first level was adapted to the size of the values
}

func (s *legacyL2Search) Memory() record.Fields {
	return record.Fields{s.newton.Memory(), &s.level, &s.fold, &s.heldOutLoss, &s.heldOutWeight, &s.direction,
		&s.bestLevel, &s.bestLoss, &s.firstLoss, &s.previousLoss, &s.trials, &s.passes, &s.scaled}
}

const (
	// maxL2Trials bounds how many values are tried.
	maxL2Trials = 12
	// A smaller l2 must lower the loss by minGain of the first loss, since it costs more passes and risks overfitting.
	// Few rows give noisy losses, and need a larger gain.
	minGain, minGainFewRows = 1e-3, 0.005
	// The tolerances during the search. Several folds need the finer one, since each model starts from zero.
	searchRoughTolerance, searchFineTolerance = 0.1, 0.01
)

// Two more terms at a trial point: the sum of the logarithms of the Hessian's diagonal elements above 1, and the number
// of nonzero elements.
const (
	termLogs = newtonTerms + iota
	termKeys
	searchTerms
)

func (s *legacyL2Search) Shape() optim.Shape {
	return optim.Shape{Slots: slotHessian + s.hessianKeys, Pulled: 2, Terms: searchTerms}
}

func (s *legacyL2Search) Sum(dst []float64, lo, hi int) {
	s.newton.Sum(dst[:newtonTerms], lo, hi)
	dst[termLogs], dst[termKeys] = 0, 0
	if s.scaled {
		return
	}
	for _, inverse := range s.Slot(slotInverse)[lo:hi] {
		if inverse < 1 {
			dst[termLogs] -= linalg.Log(float64(inverse))
		}
		if inverse != 1 {
			dst[termKeys]++
		}
	}
}

// scale raises the first l2 if most values are far above 1, as pixels are. A few such columns have no effect.
func (s *legacyL2Search) scale(totals []float64) {
	s.scaled = true
	if size := math.Round(totals[termLogs] / max(1, totals[termKeys]) / math.Ln10); size > 0 {
		s.level = size
		s.initial = 0
		s.restart()
	}
}

func (s *legacyL2Search) currentTolerance() float64 {
	switch {
	case s.Part() == 0:
		return s.tolerance
	case s.folds > 1:
		return searchFineTolerance
	}
	return max(s.tolerance, searchRoughTolerance)
}

func (s *legacyL2Search) Penalty() float64 { return timesPowerOfTen(s.l2, s.level) }

func (s *legacyL2Search) Part() int {
	if s.trials > maxL2Trials {
		return 0
	}
	return 1 + s.fold
}

func (s *legacyL2Search) Gather(sums []float32, loss, weight float64) {
	s.passes++
	if s.Task() == param.ValidationLoss {
		s.loss = loss
		s.heldOutLoss += loss
		s.heldOutWeight += weight
		return
	}
	s.gather(sums, loss, weight, s.Penalty())
}

func (s *legacyL2Search) Move(totals []float64) {
	if s.Task() == param.ValidationLoss {
		s.recordFoldLoss()
		if s.folds > 1 { // otherwise the next fold would be validated on rows that the model has seen
			clear(s.Slot(optim.SlotTrialPoint))
			clear(s.Slot(optim.SlotPoint))
		}
		s.initial = 0
		s.restart()
		return
	}
	if !s.scaled {
		s.scale(totals)
		if s.level > 0 {
			return
		}
	}
	s.move(totals, s.Penalty(), s.currentTolerance())
	if s.task == param.Over && s.Part() > 0 {
		s.task = param.ValidationLoss
	}
}

// recordFoldLoss advances to the next fold, or after the last one to the next level.
func (s *legacyL2Search) recordFoldLoss() {
	s.fold++
	if s.fold < s.folds {
		return
	}
	loss := s.heldOutLoss / max(s.heldOutWeight, math.SmallestNonzeroFloat64)
	s.fold, s.heldOutLoss, s.heldOutWeight = 0, 0, 0
	s.step(loss)
}

// step takes the validation loss of the current level, and chooses the next level.
func (s *legacyL2Search) step(loss float64) {
	s.trials++
	share := minGain
	switch {
	case s.direction > 0:
		share = 0
	case s.folds > 1:
		share = minGainFewRows
	}
	switch {
	case s.trials == 1:
		s.firstLoss = loss
		s.bestLevel, s.bestLoss = s.level, loss
		s.direction = -1
	case loss < s.bestLoss-float64(share*math.Abs(s.firstLoss)):
		s.previousLoss = s.bestLoss
		s.bestLevel, s.bestLoss = s.level, loss
	case s.trials == 2: // the other side may be better
		s.previousLoss = loss
		s.direction = 1
	default:
		s.finish(s.bestLevel + s.vertex(loss))
		return
	}
	s.level = s.bestLevel + float64(s.direction)
	if s.trials >= maxL2Trials || 2*s.passes > s.maxPasses {
		s.finish(s.bestLevel)
	}
}

// vertex returns the offset from bestLevel to the minimum of the parabola through it and its neighbours.
func (s *legacyL2Search) vertex(nextLoss float64) float64 {
	return float64(float64(s.direction) * parabolaVertex(s.previousLoss-nextLoss, s.previousLoss-s.bestLoss+nextLoss-s.bestLoss))
}

func (s *legacyL2Search) finish(level float64) {
	s.level = level
	s.trials = maxL2Trials + 1
}

func (s *legacyL2Search) Progress() optim.Progress {
	p := s.newton.Progress()
	p.Fold = s.Part()
	return p
}
