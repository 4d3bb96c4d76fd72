package fm

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/batch"
	"parley/internal/choice"
	"parley/internal/compat"
	"parley/internal/job"
	"parley/internal/objective"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file decides by short trials of adagrad whether stagewise is worth its hundreds of passes
// (docs/adr/0025-gibbs-sampling.md#trials-before-stagewise). Every unclear result leads to stagewise.

const (
	// Below minTrialWork operations in a pass, stagewise is cheap enough.
	minTrialWork = 1e8
	// A sparse row has less than maxDensity of the columns. In more than maxValues nonzeros, the noise of the initial
	// factors would look like overfitting.
	maxDensity, maxValues = 0.01, 100
	// Factors take about trialSteps rows to grow from their initial values. Fewer than minTrialRows leave too few.
	trialSteps, maxTrialEpochs, minTrialRows = 1e6, 8, 50_000
	// A trial has at least trialRounds rounds, in which workers exchange what they have learned.
	trialRounds = 50

	// Shares of the validation loss.
	noticeable    = 0.001 // a change that counts
	slightOverfit = 0.003 // hides no interaction of consequence
	nearLinear    = 0.005 // what adagrad without factors may lose against the linear model
	largeGain     = 0.03  // deserves the tuning of stagewise

	advice = "; set optimizer.kind to stagewise for a slower, more thorough search for interactions"
)

// precisions are the values of model.l2 times the rows that are tried, until the factors stop overfitting.
var precisions = []float64{30, 100, 300, 1000}

// needsTrials reports whether stagewise is expensive, and adagrad finds the interactions that stagewise would. That
// takes long sparse rows: in short ones stagewise also finds those of rare columns. On text adagrad misses strong ones.
func needsTrials(j *job.Job, p *plan.Plan, x *choice.Problem) bool {
	if !j.Has(compat.FactorTrials) || j.Model.Init != "" || p.Train.Expansion != nil || j.Data.Text != nil || x.Documents {
		return false
	}
	longAndSparse := x.Nonzeros > fewValues && x.Nonzeros < min(maxValues, maxDensity*float64(x.Used))
	large := x.PassWork() >= minTrialWork && x.TrainRows*x.Effective >= minTrialRows
	return longAndSparse && large && p.Keys <= choice.MaxEmbeddedKeys
}

// factorSearch replays the trials of a job from their scores.
type factorSearch struct {
	choice.SearchStep // its Job is the first trial without a score
	plan              *plan.Plan
	problem           *choice.Problem
	scores            []float64 // those not yet replayed
}

// Search implements choice.Searcher.
func (Hooks) Search(p *plan.Plan, scores []float64) choice.SearchStep {
	s := &factorSearch{plan: p, problem: choice.NewProblem(p), scores: scores}
	final, decisions := s.choose()
	if s.Job == nil {
		s.Job, s.Decisions = final, decisions
	}
	return s.SearchStep
}

// choose returns the job that trains on all rows, provided that no score is missing.
func (s *factorSearch) choose() (*job.Job, []choice.Decision) {
	without, with := s.compare(precisions[0])
	switch gain := 1 - with/without; {
	case gain < -noticeable && s.onlyOverfits(): // equal losses would only show that the factors have not moved
		j, more := linearTwin(s.plan, nil)
		const why = "factors do not lower the validation loss in short trials, so the saved fm has factors of 0"
		return j, append([]choice.Decision{choice.Decide("model", "linear", why+advice)}, more...)
	case gain > noticeable && gain < largeGain && s.adagradSuffices(without, with):
		j := s.adagrad(precisions[0])
		return j, []choice.Decision{
			choice.Decide("optimizer.kind", j.Optimizer.Kind, "it beats the linear model on a validation split"+advice),
			choice.Decide("run.epochs", j.Run.Epochs, "as in that trial"),
			choice.Decide("model.l2", j.Model.L2, "as in that trial (in standardized units)"),
		}
	}
	j := *s.plan.Job
	j.Search = nil
	return defaultStagewise(&j, s.plan)
}

// onlyOverfits reports whether a stronger penalty ends the overfitting of the factors without revealing a gain.
func (s *factorSearch) onlyOverfits() bool {
	for _, precision := range precisions[1:] {
		without, with := s.compare(precision)
		if gain := 1 - with/without; gain > -slightOverfit || math.IsNaN(gain) {
			return gain <= 0
		}
	}
	return false
}

// compare returns the validation losses of adagrad without and with factors. Against a converged linear model,
// the errors of adagrad itself would hide weak interactions.
func (s *factorSearch) compare(precision float64) (without, with float64) {
	j := s.adagrad(precision)
	j.Run.Validation = &job.TrialFold{Folds: param.Parts}
	control := *j
	control.Model.Rank, control.Model.InitScale = 1, math.SmallestNonzeroFloat64 // factors of 0 have no gradient
	name := fmt.Sprintf("%d epochs with l2 %.3g", j.Run.Epochs, j.Model.L2)
	return s.score(name+" and no factors", &control), s.score(name+" and factors", j)
}

// adagradSuffices reports whether the untuned settings of the trials suit the data: without factors they come close to the
// linear model. Only stagewise keeps trends out of pairs, and fits the mean of a regression.
func (s *factorSearch) adagradSuffices(without, with float64) bool {
	hasTrend := slices.ContainsFunc(s.plan.Train.Fields, func(f batch.Field) bool { return f.Trend })
	if hasTrend || s.plan.Job.Model.RowLoss().Labels != objective.TwoClasses {
		return false
	}
	twin, _ := linearTwin(s.plan, &job.TrialFold{Folds: param.Parts})
	linear := s.score("a linear model", twin)
	return 1-with/linear > noticeable && without/linear-1 < nearLinear
}

// score returns the validation loss of a trial. It is NaN, which fails every comparison, if the trial has diverged
// or is still to run.
func (s *factorSearch) score(name string, trial *job.Job) float64 {
	if len(s.scores) == 0 {
		s.Job = cmp.Or(s.Job, trial)
		return math.NaN()
	}
	loss := s.scores[0]
	s.scores = s.scores[1:]
	s.Tried = append(s.Tried, fmt.Sprintf("%s: summed validation loss %.6g", name, loss))
	if math.IsInf(loss, 0) {
		return math.NaN()
	}
	return loss
}

// adagrad returns the job of a few regularized epochs.
func (s *factorSearch) adagrad(precision float64) *job.Job {
	const softmaxRate, softmaxDamping = 2, 3
	j, x := *s.plan.Job, s.problem
	j.Search, j.Model.Adaptive = nil, !j.Model.Adapts()
	j.Run.Epochs = min(maxTrialEpochs, int(math.Ceil(trialSteps/x.TrainRows)))
	j.Run.Batch = max(1, min(largeBatch, int(x.TrainRows)*j.Run.Epochs/(j.Run.Workers*trialRounds)))
	j.Model.L2 = precision / (x.TrainRows * x.Effective)
	j.Optimizer = job.Optimizer{Kind: "adagrad", Rate: job.AdaptiveRate}
	if j.Model.Outputs > 0 {
		j.Optimizer.Rate, j.Optimizer.Damping = softmaxRate/math.Sqrt(x.Nonzeros), softmaxDamping
	}
	return &j
}
