// Package selfcheck checks a job's result, and warns where the model is likely to be poor: not
// converged, worse than the null model, or miscalibrated. docs/reference/warnings.md lists the codes.
//
// A trainer calls OfSample, Conditioning and Optimum before training, for what the rows alone show. The coordinator
// calls OfResult after the last evaluation. All functions are pure.
package selfcheck

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// Result is what is known of a job after its last evaluation.
type Result struct {
	Plan      *plan.Plan
	Summaries map[plan.Set]*metric.Summary
	Hooks     kind.Hooks
	Measured  []float64 // what the kind's Measure hook has found in the saved model
	// FirstTrain is the summary of the training rows of the first fit, if this is the second fit of data.refit.
	FirstTrain *metric.Summary
	// Losses are the mean training losses of the model's epochs, as they were logged.
	Losses []float64
	// Exhausted says that a method that ends by itself has used all of run.epochs.
	Exhausted bool
	// NotConverged is the message of a method that has found its own result short of the tolerance, or "".
	NotConverged string
	// Fixed says that the number of epochs was not chosen by early stopping.
	Fixed bool
	// UnseenClasses says that some test rows have classes that the training data lacks, which inflates the test loss.
	UnseenClasses bool
}

const (
	// farMean is the share of the mean label, or of a numeric label's deviation, by which the mean
	// prediction may be off.
	farMean = 0.05
	// aboveNull is the share of the null model's loss by which a loss must exceed it to count.
	aboveNull = 0.01
	// These are fractions of the model's gain over the null model. A warning is due if the loss still falls by
	// stillFalling at the end of training, or if the saved model's loss exceeds the logged one by worseSaved.
	stillFalling, worseSaved = 0.05, 0.1
)

// check returns a warning about a result with this summary of the training rows, or nil.
type check func(*Result, *metric.Summary) *param.Warning

// Warner is the hook of a kind with warnings of its own.
type Warner interface {
	// Warnings gets a result that has a summary of the training rows.
	Warnings(*Result) []param.Warning
}

// Adviser is the hook of a kind to which the general advice on the optimizer and on model.l2 does not apply.
type Adviser interface {
	// TrainingAdvice says what may help a model that does not fit its training rows.
	TrainingAdvice(*Result) string
	// OverfitAdvice returns a clause that begins with ", or" and says what may help against overfitting, or "".
	OverfitAdvice(*job.Job) string
}

// OfResult returns the warnings about a trained model: those of all supervised models, and then those of its kind.
func OfResult(r *Result) (all []param.Warning) {
	train := r.Summaries[plan.SetTrain]
	if train == nil {
		return nil
	}
	if w := refitWorse(r, train); w != nil {
		all = append(all, *w)
	}
	if r.Plan.Job.Model.About().RunsCode {
		if w := overfitsOwnLoss(r, train); w != nil {
			all = append(all, *w)
		}
	}
	if r.Plan.Job.Model.About().Supervised() {
		checks := []check{notConverged, learnedLittle, constantLabel, downsampledTest, worseThanNull, miscalibrated, savedWorse, localMinimum}
		if r.fewShards() {
			checks = []check{downsampledTest, worseThanNull, localMinimum}
		}
		for _, check := range checks {
			if w := check(r, train); w != nil {
				all = append(all, *w)
			}
		}
		all = append(all, UnknownFeatures(r)...)
	}
	if h, ok := r.Hooks.(Warner); ok {
		all = append(all, h.Warnings(r)...)
	}
	return all
}

// fewShards reports whether the summary of the training rows is of so few shards that, if the rows are sorted, it says
// little about the others.
func (r *Result) fewShards() bool {
	few := r.Plan.Job.Model.About().MeasuredRows
	return few > 0 && r.Plan.TrainRows >= 2*few
}

func warning(code, format string, args ...any) *param.Warning {
	return new(param.Warningf(code, format, args...))
}

func notConverged(r *Result, train *metric.Summary) *param.Warning {
	j, n := r.Plan.Job, len(r.Losses)
	advice := "raise run.epochs"
	if j.EpochsSelectOptimizer() {
		advice += ", with optimizer.kind set to " + j.Optimizer.Kind
	}
	switch ill := illConditioned(r); {
	case ill != nil:
		return ill
	case r.Exhausted && j.Run.Tolerance == 0:
		return warning("not_converged", "%s has used all of its %d epochs without converging: %s", j.Optimizer.Kind, j.Run.Epochs, advice)
	case r.Exhausted:
		return warning("not_converged", "%s has used all of its %d epochs, and may not have reached run.tolerance %v: %s", j.Optimizer.Kind, j.Run.Epochs, j.Run.Tolerance, advice)
	case j.Method().FullBatch() || !r.Fixed:
		return nil
	}
	null, ok := nullOf(r.Plan, plan.SetTrain, train)
	if s := r.Plan.Train.Statistics; ok && s != nil && s.Optimum > 0 {
		if best := s.Optimum; underfits(null.model/null.loss, best) {
			penalty := ""
			if j.Model.RawPenalty {
				penalty = ", or weaken the regularization"
			}
			return warning("not_converged", "the training %s is %.4g, and a converged linear model reaches %.3g or less, so this model underfits: raise run.epochs, or leave it and the other keys of the optimizer out%s",
				null.metric, null.model*null.shown, best*null.loss*null.shown, penalty)
		}
	}
	if !ok || n < 3 { // the first epoch's loss is mostly that of the start
		return nil
	}
	if j.Optimizer.Schedule == "cooldown" && j.Run.Stop == nil && j.Model.About().IsConvex() {
		return nil // the loss falls in the last epoch because the noise of the steps ends
	}
	isLarge := func(fall float64) bool { return fall > stillFalling*null.gain() && fall > aboveNull*null.loss }
	if stop := j.Run.Stop; stop != nil && isLarge(r.Losses[max(1, n-1-stop.Patience)]-r.Losses[n-1]) {
		return warning("not_converged", "the validation %s was best in the last of the %d epochs, and the training loss was still falling: raise run.epochs, so that run.stop ends the training", stop.Metric, n)
	}
	fall := r.Losses[n-2] - r.Losses[n-1]
	if !isLarge(fall) || overfits(r, train, fall) {
		return nil
	}
	return warning("not_converged", "the training loss was still falling in the last epoch, from %.4g to %.4g, so the model has not converged: raise run.epochs, or leave the epochs and the optimizer to the defaults", r.Losses[n-2], r.Losses[n-1])
}

// underfits reports whether a model's loss (share) is clearly above that of the optimum. Both are fractions of the null
// model's loss. The gap must exceed aboveNull and a tenth of the optimum's loss or gain, whichever is less, or else
// half of the optimum's loss, which matters where the fit is nearly perfect.
func underfits(share, optimum float64) bool {
	gap := share - optimum
	return optimum < 1 && (gap > max(aboveNull, 0.1*min(optimum, 1-optimum)) || gap > max(1e-4, 0.5*optimum))
}

// overfits reports whether other rows have a loss that exceeds the training loss by more than a gap.
func overfits(r *Result, train *metric.Summary, gap float64) bool {
	for set, s := range r.Summaries {
		if set == plan.SetTest && r.Plan.Job.Data.Downsampled() { // its class balance differs from that of training
			continue
		}
		if s.MeanLoss()-train.MeanLoss() > gap {
			return true
		}
	}
	return false
}

func constantLabel(_ *Result, train *metric.Summary) *param.Warning {
	if train.Kind != metric.Regression && train.Kind != metric.Quantiles || train.M2 > 0 {
		return nil
	}
	return warning("constant_label", "all labels of the training data are the same number, so the model is a constant")
}

// worseThanNull tells of the first set of rows on which a constant prediction does better.
func worseThanNull(r *Result, train *metric.Summary) *param.Warning {
	if r.Plan.Job.Data.Offset != nil { // with an offset, the model cannot predict a constant
		return nil
	}
	for _, set := range []plan.Set{plan.SetTrain, plan.SetHoldout, plan.SetTest} {
		s := r.Summaries[set]
		if s == nil || set == plan.SetTrain && r.fewShards() || set == plan.SetTest && (r.UnseenClasses || downsampledTest(r, train) != nil) {
			continue
		}
		null, ok := nullOf(r.Plan, set, s)
		if set != plan.SetTrain {
			null, ok = trainedNull(r.Plan, set, s, cmp.Or(r.FirstTrain, train))
		}
		if !ok || !(-null.gain() > max(aboveNull*null.loss, null.noise)) {
			continue
		}
		name, advice := map[plan.Set]string{plan.SetTrain: "training"}[set], r.trainingAdvice()
		if name == "" {
			name, advice = string(set), "the model overfits, or these rows differ from the training rows; "+r.overfitAdvice()
		}
		bound := map[metric.Kind]string{metric.Quantiles: "at most "}[s.Kind]
		return warning(WorseThanNull, "the %s %s is %.4g, worse than the null model, a constant prediction, which has %s%.4g: %s", name, null.metric, null.model*null.shown, bound, null.loss*null.shown, advice)
	}
	return nil
}

// trainingAdvice says what may help a model that does not fit its own training rows.
func (r *Result) trainingAdvice() string {
	j := r.Plan.Job
	switch h, ok := r.Hooks.(Adviser); {
	case ok:
		return h.TrainingAdvice(r)
	case j.Model.RawPenalty && j.Method().Optimizer:
		return "lower model.l2 or model.l1, or leave them out"
	case j.Method().Optimizer:
		return "look for extreme values with parley data profile"
	case j.Model.RawPenalty:
		return "lower optimizer.rate, raise run.epochs, or weaken the regularization"
	}
	return "lower optimizer.rate or raise run.epochs"
}

func (r *Result) overfitAdvice() string {
	j := r.Plan.Job
	switch h, ok := r.Hooks.(Adviser); {
	case ok:
		return "compare them with parley data profile" + h.OverfitAdvice(j)
	case j.Method().SelfTuning:
		return "compare them with parley data profile"
	case j.Method().Optimizer:
		return "compare them with parley data profile, or set a larger model.l2"
	}
	return "compare them with parley data profile, set a larger model.l2, or fewer run.epochs"
}

// miscalibrated compares the mean prediction with the mean label, where the loss makes them equal.
func miscalibrated(r *Result, s *metric.Summary) *param.Warning {
	m := &r.Plan.Job.Model
	label := s.LabelSum / s.Weight
	unit, variance := 0.0, s.M2/s.Weight
	switch s.Kind {
	case metric.Quantiles:
		return wrongCoverage(r, s)
	case metric.Multiclass:
		return wrongClassShares(r, s)
	case metric.Regression:
		label, unit = s.Mean, math.Sqrt(s.M2/s.Weight)
	case metric.Classification:
		unit, variance = min(label, 1-label), label*(1-label)
	case metric.Counts:
		unit = label
	case metric.Amounts: // even at the optimum the means are only close
		if !r.Plan.Job.Method().FullBatch() {
			unit = 4 * label
		}
	}
	limit := max(farMean*unit, r.harmlessBias(variance, s))
	if off := s.Excess / s.Weight; m.ClassWeight == "" && !m.PenalizeBias && s.Custom.Rows == 0 && unit > 0 && math.Abs(off) > limit {
		return warning("mean_prediction", "the mean prediction on the training rows is %.6g, and the mean label is %.6g, so predictions are biased: %s", label+off, label, r.trainingAdvice())
	}
	return nil
}

// harmlessBias returns two standard errors of the mean of labels with a variance. A model that is stopped early need not
// match that mean more closely than the rows tell it. It is 0 for a linear kind, where any bias shows a failed fit.
func (r *Result) harmlessBias(variance float64, s *metric.Summary) float64 {
	if k := r.Plan.Job.Model.About(); k.IsConvex() || !k.Supervised() {
		return 0
	}
	return 2 * math.Sqrt(variance/float64(s.Rows))
}

// wrongClassShares compares each class's mean probability with its share of the rows. As with two classes, the
// unit is the share of the rows outside the largest class.
func wrongClassShares(r *Result, s *metric.Summary) *param.Warning {
	m := &r.Plan.Job.Model
	if m.ClassWeight != "" || m.PenalizeBias || m.OneAgainstRest() || r.Plan.Train.AbsentClasses() != nil {
		return nil
	}
	shares := classShares(r.Plan, plan.SetTrain, s)
	if len(shares) == 0 || len(shares) != len(s.ClassExcess) {
		return nil
	}
	limit := farMean * (1 - slices.Max(shares))
	for k, share := range shares {
		harmless := r.harmlessBias(share*(1-share), s)
		if off := s.ClassExcess[k] / s.Weight; limit > 0 && math.Abs(off) > max(limit, harmless) {
			return warning("mean_prediction", "a class with %.3g of the training rows has the mean probability %.3g, so predictions are biased: %s",
				share, share+off, r.trainingAdvice())
		}
	}
	return nil
}

// wrongCoverage warns if the fraction of labels at or below their prediction is far from model.quantile. Even the
// optimum can miss it: it fits up to one row per parameter exactly, more if labels are tied, and these may count on
// either side. So the check applies only to stochastic optimizers, and to labels with many distinct values.
func wrongCoverage(r *Result, s *metric.Summary) *param.Warning {
	p, covered, stats := r.Plan, s.Covered/s.Weight, r.Plan.Train.Statistics
	labels := p.Train.LabelRows()
	few := len(labels) > 0 && len(labels) <= param.FewLabels
	if p.Job.Method().FullBatch() || p.Job.Model.PenalizeBias || few || stats == nil || stats.LabelQuantile == 0 {
		return nil
	}
	tied := float64(stats.Used+1) / float64(s.Rows)
	if len(labels) > 0 {
		tied += float64(slices.Max(labels)) / float64(p.Train.Rows)
	}
	if math.Abs(covered-s.Shape) <= 4*farMean*min(s.Shape, 1-s.Shape)+tied {
		return nil
	}
	return warning("mean_prediction", "%.3g of the training labels are at most their prediction, but model.quantile is %g, so predictions are biased: %s", covered, s.Shape, r.trainingAdvice())
}

func savedWorse(r *Result, train *metric.Summary) *param.Warning {
	null, ok := nullOf(r.Plan, plan.SetTrain, train)
	// Weighted jobs under the oldest training rules logged losses that are not means.
	if !ok || len(r.Losses) == 0 || r.Plan.Job.Run.HasRawUnits() && r.Plan.Job.Data.Weight != nil {
		return nil
	}
	if r.Plan.Job.Method().Validates { // the saved model is that of an earlier epoch
		return nil
	}
	if r.Plan.Train.AbsentClasses() != nil { // the training loss has left them out
		return nil
	}
	if r.Plan.Job.Method().FullBatch() && slices.Max(r.Losses) > 1e9*null.loss { // a rejected step has swamped the running sum of losses
		return nil
	}
	last := r.Losses[len(r.Losses)-1]
	rise := train.MeanLoss() - last
	if !(rise > worseSaved*(null.gain()+rise) && rise > 2*worseSaved*null.model && rise > aboveNull*null.loss) {
		return nil
	}
	return warning(lastUpdatesHarmed, "the final model has the training loss %.4g, worse than the %.4g of the last epoch: %s",
		train.MeanLoss(), last, savedAdvice(r.Plan.Job))
}

func savedAdvice(j *job.Job) string {
	if j.Method().Optimizer {
		return "try another optimizer.kind"
	}
	return fmt.Sprintf("the last updates were too large; lower optimizer.rate from %g", j.Optimizer.Rate)
}

// UnknownFeatures warns of test values in columns that the model lacks.
func UnknownFeatures(r *Result) []param.Warning {
	if s := r.Summaries[plan.SetTest]; s != nil && s.Unknown > 0 {
		return []param.Warning{param.Warningf("unknown_features",
			"%d values of the test data are in columns that the training data lacks: they were ignored", s.Unknown)}
	}
	return nil
}

// The checks find these like any warning, but they end the job.
const (
	refitIsWorse       = "refit_worse_for_sure"
	holdoutIsKnown     = "known_holdout"
	lastUpdatesHarmed  = "last_updates_harmed"
	PenaltyErasesModel = "penalty_erases_model"
)

// Refusal returns the error of the first finding with which a job must not go on, or nil.
func Refusal(found []param.Warning) error {
	for _, w := range found {
		switch w.Code {
		case refitIsWorse, holdoutIsKnown, lastUpdatesHarmed, PenaltyErasesModel:
			return param.Errorf(param.Invalid, "%s", w.Message)
		}
	}
	return nil
}
