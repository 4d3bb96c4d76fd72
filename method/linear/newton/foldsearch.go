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
// The field level is the exponent of 10 in the strength, and so falls from 0. searchLevel() is its negative, and so
// the number of levels whose validation loss is recorded in search. fold() is above 0 until the search ends.

// foldSearch is the optim.FullBatchOptimizer that cross-validates the L2 strength with the exact Hessian, and then
// trains on all rows as a GLM. New chooses it, and one range has all its parameters (keys).
//
// The search follows the regularization path, whose levels each have a tenth of the strength before. The models of all
// folds do so together, and a pass (param.FoldHessians) gives each a Newton step. It also gives the gradient of the
// held-out rows, which predicts their loss after that step. So a level needs no pass at its optimum, and one that
// hardly changes the models needs none at all. Package penalty decides where the path ends, and which level is best. It
// gets the held-out rows of all folds as one fold.
//
// Until the search ends, SlotTrialPoint keeps the initial parameters, and the folds' models are changes of them.
// Workers pull these from param.FoldSlot on, in slots that the final model does not need yet.
type foldSearch struct {
	*GLM          // the final model, which also has the search's level, damping and validation losses
	models []*GLM // one per fold
}

// heldOut returns the variables for the summed loss and the weight of a fold's held-out rows in the last pass. They are
// those of the search of the fold's model, which has no other use, so that checkpoints store them.
func (g *GLM) heldOut() (loss, weight *float64) { return &g.search.Totals[0], &g.search.Weight }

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

// A level's validation loss is predicted instead of measured, and predictLoss trusts the prediction if its uncertainty
// could not change which level is chosen. Otherwise the folds take another pass. So larger values of these constants
// save passes, and risk choosing a worse level.
const (
	// trustedNats is an uncertainty that is always acceptable, in nats of log-likelihood over all held-out rows. It is
	// a third of the difference within which levels count as equally good anyway.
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
		loss, weight := m.heldOut()
		*loss = x[2]
		*weight = x[3]
		m.gatherExact(own, x[0], x[1])
		copy(m.Slot(slotHeldOut), own[n+n*n:])
	}
	// initial is the mean loss of the initial parameters over all rows, which are the training and the held-out rows of
	// any one fold. begun says that it is set.
	if s.passes == 1 {
		s.begun = true
		s.initial = (s.loss + scalars[4]) / (s.weight + scalars[5])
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
		for visited := true; ; visited = false {
			loss, weight, trusted := s.predictLoss(visited)
			if !trusted {
				break
			}
			s.keepMeanModel()
			if !s.descend(loss) {
				s.beginFinalModel(weight)
				return
			}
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

// predictLoss predicts the mean validation loss after the folds' pending Newton steps, using the curvature of the
// training rows in place of that of the held-out rows. It also returns the weight of those rows, and whether the
// prediction is accurate enough. visited is true if the last pass evaluated this level.
func (s *foldSearch) predictLoss(visited bool) (mean, weight float64, trusted bool) {
	var (
		loss       float64 // the predicted loss of the held-out rows of all folds
		decrease   float64 // the predicted decrease of the folds' objectives, scaled to the weight of these rows
		change     float64 // the size of the first-order terms in loss; with decrease, it is the uncertainty
		negligible float64 // the decrease below which the folds have converged
	)
	for _, m := range s.models {
		step := m.Slot(slotStep)
		heldOutLoss, heldOutWeight := m.heldOut()
		w := *heldOutWeight
		linear := linalg.Dot(linalg.Doubles(m.Slot(slotHeldOut)), linalg.Doubles(step))
		// For a Newton step s, -predicted is s·H·s/2 with the Hessian of the objective. Without the penalty's part,
		// that is the second-order term of the mean loss.
		quadratic := -m.predicted - float64(m.Penalty()/2*linalg.SumSquares(step[:m.Penalized]))
		loss += *heldOutLoss + linear + float64(w*quadratic)
		weight += w
		decrease -= float64(w * m.predicted)
		change += math.Abs(linear)
		negligible += float64(w * m.threshold())
	}
	mean = loss / max(weight, math.SmallestNonzeroFloat64)
	// noise is one nat of log-likelihood in units of the mean loss, and weight turns that into units of the sum.
	allowed := max(negligible, trustedNats*s.noise(mean)*weight)
	if level := s.searchLevel(); level > 0 {
		excess := loss - float64(weight*slices.Min(s.search.Losses[:level])) // negative for a new best level
		allowed = max(allowed, trustedShare*excess, min(-trustedShare*excess, bestShare*(float64(s.initial*weight)-loss)))
	}
	converged := visited && decrease <= negligible
	return mean, weight, !(decrease+change > allowed) || converged || s.lowOnPasses()
}

// keepMeanModel stores the mean of the folds' models at the current level.
func (s *foldSearch) keepMeanModel() {
	mean := s.Slot(slotMeans + s.searchLevel())
	for _, m := range s.models {
		linalg.AddTo(mean, m.Slot(optim.SlotTrialPoint))
	}
	linalg.Scale(mean, 1/float32(s.folds))
}

// beginFinalModel ends the search, whose held-out rows have the given weight. Training on all rows starts from the mean
// of the folds' models at the best level, which is interpolated if that lies between two levels.
func (s *foldSearch) beginFinalModel(weight float64) {
	// Checkpoints of earlier releases have totals already, for the levels up to theirs.
	clear(s.search.Totals)
	s.search.Weight = 0
	s.search.EndFold(s.searchLevel(), weight)
	s.endSearch()
	best := -s.level // an index into the recorded levels, which may have a fraction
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
