package selfcheck

import (
	"math"

	"gonum.org/v1/gonum/stat/distuv"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// This file checks a model that computes its own loss. That loss has an unknown scale and sign, and no null model, so
// only differences between losses are compared, and only with their standard errors.

// overfitsOwnLoss warns if new rows have a higher loss than the rows of the first epoch had. Those were new to the model
// too, so all later training has done harm. A mere gap between the training and the holdout loss would not show that.
func overfitsOwnLoss(r *Result, train *metric.Summary) *param.Warning {
	if len(r.Losses) < 2 || r.FirstTrain != nil { // the losses of a second fit are not those of the measured model
		return nil
	}
	first := r.Losses[0]
	if !(train.MeanLoss() < first) {
		return nil
	}
	for _, set := range []plan.Set{plan.SetHoldout, plan.SetTest} {
		s := r.Summaries[set]
		if s == nil || !(s.MeanLoss()-first > batchNoise(s)) {
			continue
		}
		advice := "lower run.epochs, or set run.stop"
		if r.Plan.Job.Run.Stop != nil {
			advice = "regularize it"
		}
		return warning("overfits", "the %s loss is %.4g, worse than the training loss of the first epoch, %.4g, which "+
			"has fallen to %.4g since. The model overfits, or these rows differ from the training rows: %s",
			set, s.MeanLoss(), first, train.MeanLoss(), advice)
	}
	return nil
}

// refitWorseOwnLoss is refitWorse, given the first fit's training rows and holdout, and the second fit's rows.
func refitWorseOwnLoss(first, holdout, second *metric.Summary) *param.Warning {
	if holdout == nil {
		return nil
	}
	bound := max(first.MeanLoss(), holdout.MeanLoss())
	if !(second.MeanLoss() > bound+batchNoise(holdout)+batchNoise(second)) {
		return nil
	}
	return warnOfRefit("loss", second.MeanLoss(), first.MeanLoss(), holdout.MeanLoss())
}

// batchNoise returns by how much chance raises the mean loss of some batches in one of 200 jobs. It is infinite for too
// few batches.
func batchNoise(s *metric.Summary) float64 {
	n := effectiveBatches(s)
	if !(n >= 2) {
		return math.Inf(1)
	}
	quantile := distuv.StudentsT{Sigma: 1, Nu: n - 1}.Quantile(0.995)
	return quantile * s.LossError() * math.Sqrt(n/(n-1))
}

// batchError returns the standard error of the mean loss of some batches, or 0 if they are too few to tell it.
func batchError(s *metric.Summary) float64 {
	const leastBatches = 5
	n := effectiveBatches(s)
	if !(n >= leastBatches) {
		return 0
	}
	return s.LossError() * math.Sqrt(n/(n-1))
}

// effectiveBatches returns the number of batches, of which a short one counts for less than one.
func effectiveBatches(s *metric.Summary) float64 { return s.Weight * s.Weight / s.Spread.Weights }
