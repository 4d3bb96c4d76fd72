package fm

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/artifact/warmstart"
	"parley/internal/job"
	"parley/internal/numeric/objective"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/choice"
	"parley/internal/rows/batch"
)

// This file uses short trials of AdaGrad to decide whether the optimizer stagewise is worth its hundreds of passes
// (docs/adr/0025-gibbs-sampling.md#trials-before-stagewise). Any unclear result selects stagewise.

const (
	// With fewer than minTrialWork operations per pass, stagewise is cheap enough to run without trials.
	minTrialWork = 1e8
	// Trials need sparse rows, with less than the fraction maxDensity of the columns. With more than maxValues nonzeros
	// per row, the noise of the initial factors would look like overfitting.
	maxDensity, maxValues = 0.01, 100
	// Factors need about trialSteps row updates to grow from their initial values. With fewer than minTrialRows rows,
	// maxTrialEpochs epochs are too few for that.
	trialSteps, maxTrialEpochs, minTrialRows = 1e6, 8, 50_000
	// A trial has at least trialRounds rounds, so that workers exchange what they have learned often enough.
	trialRounds = 50

	// These are relative changes of the validation loss.
	noticeable    = 0.001 // the smallest change that counts
	slightOverfit = 0.003 // overfitting this small cannot hide an important interaction
	nearLinear    = 0.005 // how much worse than the linear model AdaGrad may be, so factors that gain less may only catch up
	largeGain     = 0.03  // a gain this large makes the better tuning of stagewise worthwhile

	advice = "; set optimizer.kind to stagewise for a slower, more thorough search for interactions"
)

// precisions are the penalties that trials try in turn until the factors stop overfitting. Each is model.l2 times the
// number of rows, which is the precision of a Gaussian prior.
var precisions = []float64{30, 100, 300, 1000}

// needsTrials reports whether stagewise would be expensive, and AdaGrad can be trusted to find the same interactions.
// That requires long sparse rows that are not text: in short rows stagewise also finds the interactions of rare
// columns, and on text AdaGrad misses strong ones.
func needsTrials(j *job.Job, p *plan.Plan, x *choice.Problem) bool {
	if j.Model.Init != "" || p.Train.Expansion != nil || x.Text != nil || x.Documents {
		return false
	}
	longAndSparse := x.Nonzeros > fewValues && x.Nonzeros < min(maxValues, maxDensity*float64(x.Used))
	large := x.PassWork() >= minTrialWork && x.TrainRows*x.Effective >= minTrialRows
	return longAndSparse && large && p.Keys <= choice.MaxEmbeddedKeys
}

// factorSearch is the state of one replay of the search.
type factorSearch struct {
	plan    *plan.Plan
	problem *choice.Problem
	trials  *choice.Trials
	linear  float64 // the result of linearLoss; 0 before its first call
}

// Offer implements warmstart.Offerer. Only the verdict that factors are useless saves work, since stagewise and gibbs
// choose their settings while they train.
func (Hooks) Offer(earlier *warmstart.EarlierJob, j *job.Job) (o warmstart.Offer) {
	if warmstart.Chosen[string](earlier, "model") == "linear" {
		o.Searched = job.Searched{Linear: true, L2: earlier.ChosenL2()}
	}
	o.Same("model.rank", earlier.Model.Rank, j.Model.Rank)
	return o
}

// Search implements choice.Searcher.
func (Hooks) Search(p *plan.Plan, t *choice.Trials) (*job.Job, []choice.Decision) {
	s := &factorSearch{plan: p, problem: choice.NewProblem(p), trials: t}
	if searched := s.plan.Reuse().Searched(); searched != nil && searched.Linear {
		j, more := linearTwin(s.plan, nil)
		return j, append([]choice.Decision{choice.Reuse("model", "linear", searched)}, more...)
	}
	without, with := s.compare(precisions[0], 1)
	switch gain := 1 - with/without; {
	case gain < -noticeable:
		if s.onlyOverfits() {
			return s.withoutFactors()
		}
	case gain > noticeable && gain < largeGain && s.adagradSuffices(without, with):
		j := s.adagrad(precisions[0], 1)
		return j, []choice.Decision{
			choice.Decide("optimizer.kind", j.Optimizer.Kind, "it beats the linear model on a validation split"+advice),
			choice.Decide("run.epochs", j.Run.Epochs, "as in that trial"),
			choice.Decide("model.l2", j.Model.L2, "as in that trial (in standardized units)"),
		}
	case gain < nearLinear && s.gainsTooLittle(gain, with):
		return s.withoutFactors()
	}
	j := *s.plan.Job
	j.Search = nil
	return defaultStagewise(&j, s.plan)
}

// withoutFactors returns the job of the linear model.
func (s *factorSearch) withoutFactors() (*job.Job, []choice.Decision) {
	j, more := linearTwin(s.plan, nil)
	const why = "factors do not clearly lower the validation loss in short trials, so the saved fm has factors of 0"
	return j, append([]choice.Decision{choice.Decide("model", "linear", why+advice)}, more...)
}

// gainsTooLittle reports whether factors that have hardly changed the loss stay useless when they train twice as long.
// They must have had an effect in one of the two trials: equal losses may only mean that they have not moved yet.
func (s *factorSearch) gainsTooLittle(gain, with float64) bool {
	laterWithout, later := s.compare(precisions[0], 2)
	laterGain := 1 - later/laterWithout
	moved := max(math.Abs(gain), math.Abs(laterGain)) > noticeable
	return moved && laterGain < nearLinear && 1-min(with, later)/s.linearLoss() <= noticeable
}

// linearLoss returns the validation loss of the linear model, whose trial runs only once.
func (s *factorSearch) linearLoss() float64 {
	if s.linear == 0 {
		twin, _ := linearTwin(s.plan, &job.TrialFold{Folds: param.Parts})
		s.linear = s.score("a linear model", twin)
	}
	return s.linear
}

// onlyOverfits reports whether the factors are useless: a stronger penalty ends their overfitting, but reveals no gain.
func (s *factorSearch) onlyOverfits() bool {
	for _, precision := range precisions[1:] {
		without, with := s.compare(precision, 1)
		if gain := 1 - with/without; gain > -slightOverfit || math.IsNaN(gain) {
			return gain <= 0
		}
	}
	return false
}

// compare returns the validation losses of AdaGrad without and with factors. Comparing with a converged linear model
// instead would let AdaGrad's own optimization error hide weak interactions.
func (s *factorSearch) compare(precision float64, length int) (without, with float64) {
	j := s.adagrad(precision, length)
	j.Run.Validation = &job.TrialFold{Folds: param.Parts}
	control := *j
	// Factors that start at 0 have no gradient, and stay 0.
	control.Model.Rank, control.Model.InitScale = 1, math.SmallestNonzeroFloat64
	name := fmt.Sprintf("%d epochs with l2 %.3g", j.Run.Epochs, j.Model.L2)
	return s.score(name+" and no factors", &control), s.score(name+" and factors", j)
}

// adagradSuffices reports whether the untuned settings of the trials suit the data, which they do if AdaGrad without
// factors comes close to the linear model. It is false for trends and for anything but two classes, since only
// stagewise keeps trends out of interactions, and fits the mean of a regression exactly.
func (s *factorSearch) adagradSuffices(without, with float64) bool {
	hasTrend := slices.ContainsFunc(s.plan.Train.Fields, func(f batch.Field) bool { return f.Trend })
	if hasTrend || s.plan.Job.Model.RowLoss().Labels != objective.TwoClasses {
		return false
	}
	linear := s.linearLoss()
	return 1-with/linear > noticeable && without/linear-1 < nearLinear
}

// score returns the validation loss of a trial. It is NaN, which fails every comparison, if the trial has diverged
// or is still to run.
func (s *factorSearch) score(name string, trial *job.Job) float64 {
	loss := s.trials.Score(func() *job.Job { return trial })
	s.trials.Log(fmt.Sprintf("%s: summed validation loss %.6g", name, loss))
	if math.IsInf(loss, 0) {
		return math.NaN()
	}
	return loss
}

// adagrad returns the job of a trial: a few epochs of AdaGrad with the given penalty (see precisions). length
// multiplies the epochs.
func (s *factorSearch) adagrad(precision float64, length int) *job.Job {
	const softmaxRate, softmaxDamping = 2, 3
	j, x := *s.plan.Job, s.problem
	j.Search, j.Model.Adaptive = nil, !j.Model.Adapts()
	j.Run.Epochs = length * min(maxTrialEpochs, int(math.Ceil(trialSteps/x.TrainRows)))
	j.Run.Batch = max(1, min(largeBatch, int(x.TrainRows)*j.Run.Epochs/(j.Run.Workers*trialRounds)))
	j.Model.L2 = precision / (x.TrainRows * x.Effective)
	j.Optimizer = job.Optimizer{Kind: "adagrad", Rate: job.AdaptiveRate}
	if j.Model.Outputs > 0 {
		j.Optimizer.Rate, j.Optimizer.Damping = softmaxRate/math.Sqrt(x.Nonzeros), softmaxDamping
	}
	return &j
}

// linearTwin returns the linear job that is trained in place of an fm whose factors do not help.
func linearTwin(p *plan.Plan, v *job.TrialFold) (*job.Job, []choice.Decision) {
	j, decisions := choice.Baseline(p, v)
	j.Model.ExpectedLabel, j.Model.Clip = p.Job.Model.ExpectedLabel, Clip(p.Job, p.Train)
	return j, decisions
}

// TwinEvaluator returns the model that evaluates the result of linearTwin as the saved fm will predict, with clipped
// predictions or expected labels. Its rank is 0, so it has the same keys as the linear model.
func TwinEvaluator(p *plan.Plan) *Model {
	m, labels := &p.Job.Model, p.Train.LabelValues()
	return newUnchecked(Settings{Loss: m.ObjectiveIn(p.Scaling.LossUnits(p.Train.Statistics), labels), Labels: labels, Clip: m.Clip}, nil)
}

// SavedAs implements choice.Searcher.
func (Hooks) SavedAs(p *plan.Plan, linear *job.Job) *job.Job {
	j := *p.Job
	j.Search, j.Data, j.Model.L2 = nil, linear.Data, linear.Model.L2
	return &j
}

// EmbedsByColumn says that FromLinear also converts any run of columns by itself.
func (Hooks) EmbedsByColumn() {}

// FromLinear returns the parameters of an fm with the weights and biases of a linear model, and factors of 0.
func (Hooks) FromLinear(j *job.Job, _ plan.Layers, linear []float32) []float32 {
	width, weights := j.Model.FactorWidth()
	keys := make([]float32, len(linear)/weights*width)
	for i, w := range linear {
		keys[i/weights*width+i%weights] = w
	}
	return keys
}
