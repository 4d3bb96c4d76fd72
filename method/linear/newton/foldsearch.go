package newton

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// foldSearch cross-validates the penalty with the exact Hessian, and then trains on all rows as a GLM. The models of
// all folds follow the regularization path together, and a pass (param.FoldHessians) gives each a Newton step. It also
// gives the gradient of the held-out rows, which predicts their loss after that step. So a level needs no pass at its
// optimum, and one that hardly changes the models needs none at all.
//
// Until the search ends, SlotTrialPoint keeps the initial parameters, and the folds' models are changes of them. The folds
// use the other slots of the final model meanwhile. One range has all keys.
type foldSearch struct {
	*GLM
	models []*GLM // one per fold; their heldOutLoss[0] and heldOutWeight are from the last pass
}

const (
	slotHeldOut = slotInverse // of a fold's model: the summed gradient of its held-out rows
	slotMeans   = slotExact   // from here on: the mean of the folds' models at each level
)

// The predicted validation loss of a level is good enough if its uncertainty is below trustedShare of its difference
// from the best level so far, or below trustedNats. A new best level is also compared with the next ones, so its
// uncertainty must be below bestShare of the whole gain.
const trustedShare, trustedNats, bestShare = 0.3, 0.1, 0.03

func newFoldSearch(s Settings, keys int) *foldSearch {
	search := &foldSearch{GLM: NewGLM(s, keys)}
	for range search.folds {
		search.models = append(search.models, NewGLM(s, keys))
	}
	return search
}

// modelSlot returns the first slot of a fold's model.
func (s *foldSearch) modelSlot(k int) int {
	return slotMeans + param.MaxLevels + k*s.GLM.Shape().Slots
}

func (s *foldSearch) Shape() optim.Shape {
	return optim.Shape{Slots: s.modelSlot(s.folds), Pulled: param.FoldSlot + s.folds, Terms: newtonTerms}
}

// Begin implements optim.FullBatchOptimizer.
func (s *foldSearch) Begin(v optim.Vectors) {
	s.Vectors = v
	for k, m := range s.models {
		v.State = s.State[s.modelSlot(k)*v.Keys:]
		m.Begin(v)
	}
}

// Memory implements optim.FullBatchOptimizer.
func (s *foldSearch) Memory() record.Fields {
	fields := s.GLM.Memory()
	for _, m := range s.models {
		fields = append(fields, m.Memory())
	}
	return fields
}

// Task implements optim.FullBatchOptimizer.
func (s *foldSearch) Task() param.FullBatchTask {
	if s.fold() > 0 {
		return param.FoldHessians(s.folds)
	}
	return s.GLM.Task()
}

// GatherFolds is Gather for the task FoldHessians, with all of its scalars.
func (s *foldSearch) GatherFolds(sums []float32, scalars []float64) {
	n := s.Keys
	s.passes++
	s.loss, s.weight = scalars[0], scalars[1]
	for k, m := range s.models {
		own, x := sums[k*n*(n+2):], scalars[2+4*k:]
		m.heldOutLoss[0], m.heldOutWeight = x[2], x[3]
		m.gatherExact(own, x[0], x[1])
		copy(m.Slot(slotHeldOut), own[n+n*n:])
	}
	if s.passes == 1 {
		s.begun = true
		s.initial = (s.loss + s.models[0].heldOutLoss[0]) / (s.weight + s.models[0].heldOutWeight)
	}
}

// Move implements optim.FullBatchOptimizer.
func (s *foldSearch) Move(totals []float64) {
	if s.fold() == 0 {
		s.GLM.Move(totals)
		return
	}
	var accepted []*GLM
	for _, m := range s.models {
		if m.acceptOrBacktrack() {
			accepted = append(accepted, m)
		}
	}
	s.objective, s.dispersion = s.models[0].objective, s.models[0].dispersion
	decrease := s.solveFolds(accepted)
	if len(accepted) < s.folds {
		s.raiseDamping()
	} else {
		for visited := true; s.recordLevel(visited); visited = false {
			if s.late() || !s.tryWeakerPenalty(s.path[:s.depth]) {
				s.beginFinalModel()
				return
			}
			s.level--
			decrease = s.solveFolds(accepted)
		}
		s.predicted = -decrease
		s.lowerDamping()
	}
	for k, m := range s.models {
		copy(s.Slot(param.FoldSlot+k), m.Slot(optim.SlotTrialPoint))
	}
}

// acceptOrBacktrack accepts the trial point of a fold's model, or shortens its step and returns false. It tolerates a
// negligible rise, because a model that has converged goes on while the others have not.
func (g *GLM) acceptOrBacktrack() bool {
	objective := g.trialObjective()
	if g.iterations == 0 {
		g.initial, g.objective = objective, objective
	}
	g.dispersion = g.ResidualDispersion()
	if !(objective <= g.objective+float64(0.1*g.threshold())) {
		g.backtrack(objective)
		return false
	}
	g.accept(objective, 0)
	return true
}

// trialObjective returns the objective at the trial point of the last pass.
func (g *GLM) trialObjective() float64 {
	return g.loss/g.weight + float64(g.Penalty()/2*linalg.SumSquares(g.Slot(optim.SlotTrialPoint)[:g.Penalized]))
}

// solveFolds moves the trial points of some models by a Newton step for the current level, from the points that they have
// just accepted. It returns the mean of the predicted decreases.
func (s *foldSearch) solveFolds(models []*GLM) (decrease float64) {
	for _, m := range models {
		copy(m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint))
		m.level = s.level
		m.objective = m.trialObjective()
		m.predicted = -m.solve(m.Penalty())
		m.stepLength, m.backtracks = 1, 0
		m.setTrialPoint()
		decrease -= m.predicted / float64(len(models))
	}
	return decrease
}

// recordLevel predicts the validation loss after the folds' pending Newton steps, using the curvature of the training
// rows in place of that of the held-out rows. If the prediction is accurate enough, it records it as the current
// level's loss and returns true. visited is true if the last pass evaluated this level.
func (s *foldSearch) recordLevel(visited bool) bool {
	var loss, weight, decrease, change, negligible float64
	for _, m := range s.models {
		step, w := m.Slot(slotStep), m.heldOutWeight
		linear := linalg.Dot(linalg.Doubles(m.Slot(slotHeldOut)), linalg.Doubles(step))
		quadratic := -m.predicted - float64(m.Penalty()/2*linalg.SumSquares(step[:m.Penalized]))
		loss += m.heldOutLoss[0] + linear + float64(w*quadratic)
		weight += w
		decrease -= float64(w * m.predicted)
		change += math.Abs(linear)
		negligible += float64(w * m.threshold())
	}
	mean := loss / max(weight, math.SmallestNonzeroFloat64)
	allowed := max(negligible, trustedNats*s.noise(mean)*weight)
	if s.depth > 0 {
		excess := loss - slices.Min(s.heldOutLoss[:s.depth])
		allowed = max(allowed, trustedShare*excess, min(-trustedShare*excess, bestShare*(float64(s.initial*weight)-loss)))
	}
	if converged := visited && decrease <= negligible; decrease+change > allowed && !converged && !s.late() {
		return false
	}
	for _, m := range s.models {
		linalg.AddTo(s.Slot(slotMeans+s.depth), m.Slot(optim.SlotTrialPoint))
	}
	linalg.Scale(s.Slot(slotMeans+s.depth), 1/float32(s.folds))
	s.path[s.depth], s.heldOutLoss[s.depth], s.heldOutWeight = mean, loss, weight
	s.depth++
	return true
}

// beginFinalModel ends the search. Training on all rows starts from the mean of the folds' models at the best level.
func (s *foldSearch) beginFinalModel() {
	best := s.bestLevel()
	s.level, s.foldsDone = -best, s.folds
	clear(s.Slot(slotStart))
	if s.Prior {
		copy(s.Slot(slotStart), s.Slot(optim.SlotTrialPoint))
	}
	point, fraction := linalg.Doubles(s.Slot(optim.SlotTrialPoint)), best-math.Floor(best)
	linalg.AddScaled(point, linalg.Doubles(s.Slot(slotMeans+int(best))), 1-fraction)
	linalg.AddScaled(point, linalg.Doubles(s.Slot(slotMeans+int(math.Ceil(best)))), fraction)
	linalg.Round(s.Slot(optim.SlotTrialPoint), point)
}
