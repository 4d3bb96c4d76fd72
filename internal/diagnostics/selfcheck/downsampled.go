package selfcheck

import (
	"math"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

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
