package newton

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// This file chooses the L2 strength of a small linear model. Its range calls GatherFolds with the workers' sums of each
// pass, and then Move. It builds on GLM, which is Newton's method for one model.
//
// The objective is the mean loss plus the penalty. The trial point is the weights that a pass evaluates, and becomes
// the accepted point (SlotPoint) if it lowers the objective. GLM.threshold is the largest decrease that is negligible.
// That is about tolerance² of what the model has gained since its start, or of the noise if that is larger. GLM.noise
// is the dispersion divided by the effective number of rows. The dispersion is the number by which a loss is divided
// to give a negative log-likelihood: 1 for the logistic loss, and the variance of the residuals for the squared loss.
//
// The field level is the exponent of 10 in the strength, and so falls from 0. depth counts the recorded levels, and
// path and heldOutLoss have the mean and the summed validation loss of each. fold() is above 0 until the search ends.

// foldSearch is the optim.FullBatchOptimizer that cross-validates the L2 strength with the exact Hessian, and then
// trains on all rows as a GLM. New chooses it, and one range has all its parameters (keys).
//
// The search follows the regularization path, whose levels each have a tenth of the strength before. The models of all
// folds do so together, and a pass (param.FoldHessians) gives each a Newton step. It also gives the gradient of the
// held-out rows, which predicts their loss after that step. So a level needs no pass at its optimum, and one that
// hardly changes the models needs none at all. crossvalidate.go decides where the path ends, and which level is best.
//
// Until the search ends, SlotTrialPoint keeps the initial parameters, and the folds' models are changes of them.
// Workers pull these from param.FoldSlot on, in slots that the final model does not need yet.
type foldSearch struct {
	*GLM          // the final model, which also has the search's level, damping and validation losses
	models []*GLM // one per fold; heldOutLoss[0] and heldOutWeight of each are its held-out sums of the last pass
}

// A slot is a vector with a float for each key. The search has the slots of a GLM up to its Hessian, then one for each
// level, and then all slots of each fold's model.
const (
	// slotHeldOut, in a fold's model, is the summed gradient of its held-out rows. The exact Hessian needs no
	// preconditioner, so that slot is free.
	slotHeldOut = slotInverse
	// From slotMeans on, a slot for each level has the mean of the folds' models there. The final model later
	// overwrites these with its Hessian.
	slotMeans = slotExact
)

// A level's validation loss is predicted instead of measured, and recordLevel accepts the prediction if its uncertainty
// could not change which level is chosen. Otherwise the folds take another pass. So larger values of these constants
// save passes, and risk choosing a worse level.
const (
	// trustedNats is an uncertainty that is always acceptable, in nats of log-likelihood over all held-out rows. It is
	// a third of tieNats, within which levels count as equally good anyway.
	trustedNats = 0.1
	// trustedShare is the acceptable uncertainty as a fraction of the level's difference from the best level so far. It
	// is well below 1, so that the sign of this difference is reliable.
	trustedShare = 0.3
	// bestShare limits the uncertainty of a new best level further, to this fraction of its whole gain over the initial
	// parameters. Such a level is also compared with the following ones, which an optimistic prediction would wrongly
	// beat.
	bestShare = 0.03
)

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

// GatherFolds is Gather for the task FoldHessians. For each fold, sums has the gradient and the Hessian of its training
// rows, and the gradient of its held-out rows. scalars has the loss and the weight of the pass, and then for each fold
// those of its training rows and those of its held-out rows.
func (s *foldSearch) GatherFolds(sums []float32, scalars []float64) {
	n := s.Keys
	s.passes++
	s.loss = scalars[0]
	s.weight = scalars[1]
	for k, m := range s.models {
		own := sums[k*n*(n+2):]
		x := scalars[2+4*k:]
		m.heldOutLoss[0] = x[2]
		m.heldOutWeight = x[3]
		m.gatherExact(own, x[0], x[1])
		copy(m.Slot(slotHeldOut), own[n+n*n:])
	}
	// initial is the mean loss of the initial parameters over all rows, which are the training and the held-out rows of
	// any one fold. begun says that it is set.
	if s.passes == 1 {
		s.begun = true
		s.initial = (s.loss + s.models[0].heldOutLoss[0]) / (s.weight + s.models[0].heldOutWeight)
	}
}

// Move implements optim.FullBatchOptimizer. During the search, each fold accepts its trial point or backtracks. If all
// have accepted, Move records as many levels as it can predict well enough, and leaves the folds with a step for the
// first level that it cannot.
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
	// The first fold stands for all. Its dispersion enters noise.
	s.objective = s.models[0].objective
	s.dispersion = s.models[0].dispersion
	decrease := s.solveFolds(accepted)
	if len(accepted) < s.folds {
		// The damping is curvature that workers add to shorten the steps. Only losses with a barrier have any. It rises
		// after a rejected step, and falls after an accepted one.
		s.raiseDamping()
	} else {
		for visited := true; s.recordLevel(visited); visited = false {
			// The search ends when only the third of the passes that is kept for the final model is left, or when the
			// validation losses so far promise nothing from a weaker penalty.
			if s.lowOnPasses() || !s.tryWeakerPenalty(s.path[:s.depth]) {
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
		g.initial = objective
		g.objective = objective
	}
	g.dispersion = g.ResidualDispersion()
	if !(objective <= g.objective+float64(0.1*g.threshold())) {
		g.backtrack(objective)
		return false
	}
	g.accept(objective, 0) // the norm of the gradient is not computed
	return true
}

// trialObjective returns the objective at the trial point of the last pass. Penalty is the L2 strength at the level of
// g, and applies to the first Penalized keys.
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
		// solve puts the Newton step into slotStep, and returns the decrease that it promises. So predicted is
		// negative.
		m.predicted = -m.solve(m.Penalty())
		m.stepLength = 1
		m.backtracks = 0
		m.setTrialPoint()
		decrease -= m.predicted / float64(len(models))
	}
	return decrease
}

// recordLevel predicts the validation loss after the folds' pending Newton steps, using the curvature of the training
// rows in place of that of the held-out rows. If the prediction is accurate enough, it records it as the current
// level's loss and returns true. visited is true if the last pass evaluated this level.
func (s *foldSearch) recordLevel(visited bool) bool {
	var (
		loss       float64 // the predicted loss of the held-out rows of all folds
		weight     float64 // the sample weight of these rows
		decrease   float64 // the predicted decrease of the folds' objectives, scaled to that weight
		change     float64 // the size of the first-order terms in loss; with decrease, it is the uncertainty
		negligible float64 // the decrease below which the folds have converged
	)
	for _, m := range s.models {
		step := m.Slot(slotStep)
		w := m.heldOutWeight
		linear := linalg.Dot(linalg.Doubles(m.Slot(slotHeldOut)), linalg.Doubles(step))
		// For a Newton step s, -predicted is s·H·s/2 with the Hessian of the objective. Without the penalty's part,
		// that is the second-order term of the mean loss.
		quadratic := -m.predicted - float64(m.Penalty()/2*linalg.SumSquares(step[:m.Penalized]))
		loss += m.heldOutLoss[0] + linear + float64(w*quadratic)
		weight += w
		decrease -= float64(w * m.predicted)
		change += math.Abs(linear)
		negligible += float64(w * m.threshold())
	}
	mean := loss / max(weight, math.SmallestNonzeroFloat64)
	// noise is one nat of log-likelihood in units of the mean loss, and weight turns that into units of the sum.
	allowed := max(negligible, trustedNats*s.noise(mean)*weight)
	if s.depth > 0 {
		excess := loss - slices.Min(s.heldOutLoss[:s.depth]) // negative for a new best level
		allowed = max(allowed, trustedShare*excess, min(-trustedShare*excess, bestShare*(float64(s.initial*weight)-loss)))
	}
	if converged := visited && decrease <= negligible; decrease+change > allowed && !converged && !s.lowOnPasses() {
		return false
	}
	for _, m := range s.models {
		linalg.AddTo(s.Slot(slotMeans+s.depth), m.Slot(optim.SlotTrialPoint))
	}
	linalg.Scale(s.Slot(slotMeans+s.depth), 1/float32(s.folds))
	s.path[s.depth] = mean
	s.heldOutLoss[s.depth] = loss
	s.heldOutWeight = weight
	s.depth++
	return true
}

// beginFinalModel ends the search. Training on all rows starts from the mean of the folds' models at the best level,
// which is interpolated if that lies between two levels.
func (s *foldSearch) beginFinalModel() {
	// best is an index into the recorded levels, and may have a fraction.
	best := s.bestLevel()
	s.level = -best
	s.foldsDone = s.folds // makes fold() return 0
	// The final model's penalty pulls towards slotStart: the initial parameters with Prior, as in a warm start, and
	// otherwise 0.
	clear(s.Slot(slotStart))
	if s.Prior {
		copy(s.Slot(slotStart), s.Slot(optim.SlotTrialPoint))
	}
	point := linalg.Doubles(s.Slot(optim.SlotTrialPoint))
	fraction := best - math.Floor(best)
	linalg.AddScaled(point, linalg.Doubles(s.Slot(slotMeans+int(best))), 1-fraction)
	linalg.AddScaled(point, linalg.Doubles(s.Slot(slotMeans+int(math.Ceil(best)))), fraction)
	linalg.Round(s.Slot(optim.SlotTrialPoint), point)
}
