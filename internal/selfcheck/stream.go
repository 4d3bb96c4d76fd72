package selfcheck

import (
	"math"

	"parley/internal/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

const (
	// A progressive loss includes what the model has learned since, so it counts only if it is of minStreamRows,
	// and exceeds the null model's by the share streamAboveNull.
	minStreamRows, streamAboveNull = 500, 0.05
	// farLabels is how many deviations of the head's labels later ones may be from their mean.
	farLabels = 30
)

// OfStream returns the warnings about a model of a stream. recent are the progressive scores of its latest rows, and
// test is nil without data.test. drifted is the column that has changed most since the head, or "".
func OfStream(p *plan.Plan, recent, test *metric.Summary, drifted string) (all []param.Warning) {
	if p.Job.Model.Topics > 0 || recent.Weight == 0 {
		return nil
	}
	if s := p.Train.Statistics; s != nil && recent.Kind == metric.Regression {
		if distance := math.Hypot(math.Sqrt(recent.M2/recent.Weight), recent.Mean-s.LabelMean); distance > farLabels*s.LabelDeviation+1e-6*math.Abs(s.LabelMean) {
			all = append(all, param.Warningf("stream_label_scale", "the latest labels are typically %.3g from the mean of the head of the stream, where the standard deviation was %.3g, so the model learns too slowly: start from scratch on recent rows", distance, s.LabelDeviation))
		}
	}
	if w := downsampledTest(&Result{Plan: p, Summaries: map[plan.Set]*metric.Summary{plan.SetTest: test}}, recent); w != nil {
		return append(all, *w)
	}
	advice := "the rows have changed abruptly, the features do not predict the label, or optimizer.rate is too high"
	if drifted != "" {
		advice = drifted + " has drifted most since the head of the stream: if its unit has changed, start from scratch on recent rows"
	}
	name, s := "test", test
	if test == nil {
		name, s = "recent progressive", recent
	}
	if null, ok := nullOf(p, plan.SetTest, s); ok && recent.Rows >= minStreamRows && -null.gain() > max(streamAboveNull*null.loss, null.noise) {
		all = append(all, param.Warningf("worse_than_null", "the %s %s is %.4g, worse than the null model, a constant prediction, which has %.4g: %s", name, null.metric, null.model*null.shown, null.loss*null.shown, advice))
	}
	return all
}
