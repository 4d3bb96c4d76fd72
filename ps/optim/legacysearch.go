package optim

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
)

// legacyL2Search is newton with a search for the L2 regularization strength, for legacy jobs;
// crossvalidate.go has the current search. It trains with one fold held out, measures the validation loss,
// and continues with an l2 ten times as large or small until the loss has passed its minimum. A parabola
// through the last three losses, on logarithmic scales, locates the minimum. With that l2 it trains on all
// rows. On small datasets each fold is held out in turn, and each model starts from zero.
//
// All ranges see the same losses, so they make the same choice.
type legacyL2Search struct {
	newton
	parts  int // that take turns to be held out
	passes int // that there may be in all, of which the search takes half
}

// The memory behind that of newton.
const (
	searchL2     = newtonMemory + iota // the logarithm to the base 10, less that of the settings
	searchPart                         // held out now, from 1; 0 while all rows are trained on
	searchLoss                         // of the parts held out so far with this l2
	searchWeight                       // of their rows
	searchWay                          // 1 towards larger l2, -1 towards smaller, 0 while that is open
	searchBest                         // l2 of the least loss
	searchLeast                        // that loss
	searchStart                        // the loss with the first l2
	searchFar                          // the loss on the side that the search came from; 0 if there is none
	searchTried                        // values of l2
	searchPasses                       // over the rows
	searchScaled                       // 1 when the first l2 suits the size of the values
	searchMemory
)

const (
	// maxL2Trials bounds how many values are tried.
	maxL2Trials = 12
	// minGain is by how much the loss has to fall for a smaller l2, as a share of that with the
	// first one: a smaller l2 costs more passes, and errs more if it is too small. Few rows say
	// little, so they need surer.
	minGain, minGainFewRows = 1e-3, 0.005
	// searchRoughTolerance is the tolerance until all rows are trained on. Where parts take turns it is finer,
	// since each model begins anew.
	searchRoughTolerance, searchFineTolerance = 0.1, 0.01
)

// The terms behind those of newton: of a trial point, the logarithms of the Hessian's diagonal
// where it is above 1, and the number of keys that it is above 0 of.
const (
	termLogs = newtonTerms + iota
	termKeys
	searchTerms
)

func (legacyL2Search) Memory() int { return searchMemory }
func (legacyL2Search) Terms() int  { return searchTerms }

func (s legacyL2Search) Sum(dst []float64, state []float32, n, lo, hi int, memory []float64, penalized int) {
	s.newton.Sum(dst[:newtonTerms], state, n, lo, hi, memory, penalized)
	dst[termLogs], dst[termKeys] = 0, 0
	if memory[searchScaled] > 0 {
		return
	}
	for _, inverse := range slot(state, n, slotInverse)[lo:hi] {
		if inverse < 1 {
			dst[termLogs] -= linalg.Log(float64(inverse))
		}
		if inverse != 1 {
			dst[termKeys]++
		}
	}
}

// scale begins with an l2 for the size of the values, where most are far above 1, as those of
// pixels are. A few such columns among others do not count.
func (s legacyL2Search) scale(memory, totals []float64) {
	memory[searchScaled] = 1
	if size := math.Round(totals[termLogs] / max(1, totals[termKeys]) / math.Ln10); size > 0 {
		memory[searchL2], memory[newtonPoints], memory[newtonFirst] = size, 0, 0
		memory[newtonTask] = float64(param.Diagonal)
	}
}

func (s legacyL2Search) On(lo, n int) FullBatchOptimizer {
	s.newton = s.newton.On(lo, n).(newton)
	return s
}

// current returns the method with the l2 that is tried.
func (s legacyL2Search) current(memory []float64) newton {
	m := s.newton
	m.l2 = s.Penalty(memory)
	if memory[searchTried] < maxL2Trials+1 { // else all rows are trained on
		if m.tolerance = max(m.tolerance, searchRoughTolerance); s.parts > 1 {
			m.tolerance = searchFineTolerance
		}
	}
	return m
}

// Penalty is what is tried, or was chosen.
func (s legacyL2Search) Penalty(memory []float64) float64 {
	return float64(s.l2 * linalg.Exp(float64(memory[searchL2]*math.Ln10)))
}

// Part begins with the first one: the memory is all zeros then.
func (s legacyL2Search) Part(memory []float64) int {
	if memory[searchTried] > maxL2Trials {
		return 0
	}
	return 1 + int(memory[searchPart])
}

func (s legacyL2Search) Task(memory []float64) param.FullBatchTask {
	if task := param.FullBatchTask(memory[newtonTask]); task == param.ValidationLoss {
		return task
	}
	return s.newton.Task(memory)
}

func (s legacyL2Search) Gather(state []float32, n int, memory []float64, sums []float32, loss, weight float64, penalized int) {
	memory[searchPasses]++
	if s.Task(memory) == param.ValidationLoss {
		memory[newtonLoss] = loss
		memory[searchLoss] += loss
		memory[searchWeight] += weight
		return
	}
	s.current(memory).Gather(state, n, memory, sums, loss, weight, penalized)
}

func (s legacyL2Search) Move(state []float32, n int, memory, totals []float64, penalized int) {
	if s.Task(memory) == param.ValidationLoss {
		s.recordFoldLoss(memory)
		if s.parts > 1 { // else the next part is judged by what was learned from it
			clear(slot(state, n, slotTrialPoint))
			clear(slot(state, n, slotPoint))
		}
		memory[newtonTask], memory[newtonPoints], memory[newtonFirst] = float64(param.Diagonal), 0, 0
		return
	}
	if memory[searchScaled] == 0 {
		if s.scale(memory, totals); memory[searchL2] > 0 {
			return
		}
	}
	s.current(memory).Move(state, n, memory, totals[:newtonTerms], penalized)
	if param.FullBatchTask(memory[newtonTask]) == param.Over && s.Part(memory) > 0 {
		memory[newtonTask] = float64(param.ValidationLoss)
	}
}

// recordFoldLoss goes on after a part has been judged.
func (s legacyL2Search) recordFoldLoss(memory []float64) {
	if memory[searchPart]++; int(memory[searchPart]) < s.parts {
		return
	}
	loss := memory[searchLoss] / max(memory[searchWeight], math.SmallestNonzeroFloat64)
	memory[searchPart], memory[searchLoss], memory[searchWeight] = 0, 0, 0
	s.step(memory, loss)
}

// step takes the loss with an l2, and says which one is next.
func (s legacyL2Search) step(memory []float64, loss float64) {
	at, least := memory[searchL2], memory[searchLeast]
	memory[searchTried]++
	first, way := memory[searchTried] == 1, memory[searchWay]
	share := minGain
	switch {
	case way > 0:
		share = 0
	case s.parts > 1:
		share = minGainFewRows
	}
	if first {
		memory[searchStart] = loss
	}
	falls := first || loss < least-float64(share*math.Abs(memory[searchStart]))
	switch {
	case falls:
		if !first {
			memory[searchFar] = least
		}
		memory[searchBest], memory[searchLeast] = at, loss
		if way == 0 {
			memory[searchWay] = -1
		}
	case way < 0 && memory[searchTried] == 2: // the other side may be better
		memory[searchFar], memory[searchWay] = loss, 1
	default:
		s.interpolateBest(memory, loss)
		return
	}
	if memory[searchTried] >= maxL2Trials || memory[searchPasses] > float64(s.passes)/2 {
		memory[searchL2] = memory[searchBest]
		memory[searchTried] = maxL2Trials + 1
		return
	}
	memory[searchL2] = memory[searchBest] + memory[searchWay]
}

// interpolateBest ends the search between the best l2 and its neighbours, of which the one behind has
// the loss beyond.
func (s legacyL2Search) interpolateBest(memory []float64, beyond float64) {
	best, least, before, way := memory[searchBest], memory[searchLeast], memory[searchFar], memory[searchWay]
	shift := 0.0
	if bend := before - least + beyond - least; bend > 0 && bend <= math.MaxFloat64 {
		shift = float64(way * max(-0.5, min(0.5, (before-beyond)/(2*bend))))
	}
	memory[searchL2], memory[searchTried] = best+shift, maxL2Trials+1
}
