package selfcheck

import (
	"math"
	"slices"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// StandardError returns the metric that measures the loss of some held-out rows, and its standard error, which is 0 if it
// is not known.
func StandardError(p *plan.Plan, s *metric.Summary) (name string, value float64) {
	if s.Kind == metric.Batches {
		return "loss", batchError(s)
	}
	c, _ := nullOf(p, plan.SetHoldout, s)
	if s.Kind == metric.Regression && c.model > 0 {
		return "rmse", s.LossError() / math.Sqrt(2*c.model)
	}
	return c.metric, s.LossError() * c.shown
}

// refitWorse refuses the model if the second fit of data.refit is clearly worse than the model that was measured. That model's loss on
// all rows lies between its training loss and its holdout loss. A second fit with more regularization may come close to
// the higher of them, but no good model fits its own rows worse than the first one has predicted new rows.
func refitWorse(r *Result, train *metric.Summary) *param.Warning {
	m, holdout := &r.Plan.Job.Model, r.Summaries[plan.SetHoldout]
	if r.FirstTrain == nil || m.About().Recommends { // a recommender is judged by rankings, which its loss does not tell
		return nil
	}
	if m.About().RunsCode {
		return refitWorseOwnLoss(r.FirstTrain, holdout, train)
	}
	saved, known := nullOf(r.Plan, plan.SetTrain, train)
	first, _ := nullOf(r.Plan, plan.SetTrain, r.FirstTrain)
	held, _ := nullOf(r.Plan, plan.SetHoldout, holdout)
	bound, noise := max(first.model, held.model), 2*holdout.LossError()
	if !known { // these give a margin of a quarter of the loss, above the rounding errors of a perfect fit
		saved.loss = max(1.5*bound, 1e-4*train.M2/train.Weight)
	}
	gain := saved.loss - bound
	margin := max(aboveNull*bound, min(worseSaved*bound, gain/4), 1e-6*saved.loss)
	// Class weights are not in the holdout loss, and the two fits may be evaluated on different samples. Then, and for a loss
	// without a standard error, the second fit must have lost half of the gain.
	if m.ClassWeight != "" || r.fewShards() || !known || train.Custom.Rows > 0 {
		margin = max(margin, gain/2)
	}
	if !(saved.model > bound+margin+noise) {
		return nil
	}
	w := warnOfRefit(saved.metric, saved.model*saved.shown, first.model*first.shown, held.model*held.shown)
	// The latest rows may be easier than the others, or call for more regularization. Even a second fit with several
	// times the training loss may forecast better than the first, which lacks these rows.
	if r.Plan.Job.Data.Split.ByTime() {
		w.Code = "refit_worse"
	}
	return w
}

func warnOfRefit(name string, saved, first, held float64) *param.Warning {
	return warning(refitIsWorse, "the model that was trained again on all rows has the training %s %.4g, clearly worse "+
		"than the first fit's %.4g in training and %.4g on the holdout, so the holdout metrics do not hold for it: "+
		"save the first fit instead, with data.refit=false", name, saved, first, held)
}

// Relevant removes the warning not_converged of trees that classify so well that their loss cannot be told from 0. That
// loss keeps falling as long as further trees make them more confident, which does not make them better.
func Relevant(r *Result, all []param.Warning) []param.Warning {
	if !r.Plan.Job.Model.About().VariableSize || len(r.Summaries) == 0 {
		return all
	}
	for set, s := range r.Summaries {
		null, _ := nullOf(r.Plan, set, s)
		if s.Kind.IsNumeric() || null.model-2*s.LossError() > aboveNull*null.loss {
			return all
		}
	}
	return slices.DeleteFunc(all, func(w param.Warning) bool { return w.Code == "not_converged" })
}

// downsampledTest warns if the test data seems to be downsampled like the training data: its odds of a positive row are
// nearer to those in training than to those that data.negative_rate implies. Its metrics are then misleading, since the
// model's probabilities are corrected for the full population.
func downsampledTest(r *Result, train *metric.Summary) *param.Warning {
	const leastPositives, largestRate = 20, 0.5
	test, data := r.Summaries[plan.SetTest], &r.Plan.Job.Data
	if test == nil || !data.Downsampled() || data.NegativeRate > largestRate || test.TruePositive+test.FalseNegative < leastPositives {
		return nil
	}
	odds := func(s *metric.Summary) float64 { return s.LabelSum / (s.Weight - s.LabelSum) }
	if !(odds(test) > odds(train)*math.Sqrt(data.NegativeRate)) {
		return nil
	}
	expected := float64(odds(train) * data.NegativeRate)
	return warning("test_downsampled", "%.3g%% of the test rows are positive, but data.negative_rate %g implies %.3g%%, so the test data seems to be downsampled too, and its metrics other than auc are misleading: test on rows that were not downsampled, or use data.holdout",
		100*test.LabelSum/test.Weight, data.NegativeRate, 100*expected/(1+expected))
}
