package selfcheck

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/plan/scaling"
)

const (
	// The progressive loss includes errors that the model has since learned from, so it overstates the current loss. It
	// causes a warning only if it covers minStreamRows rows and exceeds the null model's by the fraction
	// streamAboveNull.
	minStreamRows, streamAboveNull = 500, 0.05
	// farLabels is how far later labels may be from the mean of the stream's first rows, in standard deviations of
	// those rows, before a warning.
	farLabels = 30
)

// OfStream returns the warnings about a model of a stream. recent are the progressive scores of its latest rows, and
// test is nil without data.test. drifted is the column that has changed most since the head, or "".
func OfStream(p *plan.Plan, recent, test *metric.Summary, drifted string) (all []param.Warning) {
	if !p.Job.Model.About().Supervised() || recent.Weight == 0 {
		return nil
	}
	if w := labelScale(p.Train.Statistics, recent); w != nil {
		all = append(all, *w)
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
	if null, ok := streamNull(p, s); ok && recent.Rows >= minStreamRows && -null.gain() > max(streamAboveNull*null.loss, null.noise) {
		all = append(all, param.Warningf(WorseThanNull, "the %s %s is %.4g, worse than the null model, a constant prediction, which has %.4g: %s", name, null.metric, null.model*null.shown, null.loss*null.shown, advice))
	}
	return all
}

// labelScale warns of numeric labels that have left the range of the head of the stream.
func labelScale(head *scaling.Statistics, recent *metric.Summary) *param.Warning {
	if head == nil || recent.Kind != metric.Regression {
		return nil
	}
	distance := math.Hypot(math.Sqrt(recent.M2/recent.Weight), recent.Mean-head.LabelMean)
	from, rounding := "the mean of the head of the stream, where the standard deviation", 1e-6*math.Abs(head.LabelMean)
	// head describes label minus offset, which recent does not record, so compare the prediction errors instead.
	if head.Offset != nil {
		distance, rounding = math.Sqrt(2*recent.Loss/recent.Weight), rounding+head.Offset.Resolution
		from = "their predictions, and in the head of the stream the standard deviation of label minus offset"
	}
	if !(distance > farLabels*head.LabelDeviation+rounding) {
		return nil
	}
	return warning("stream_label_scale", "the latest labels are typically %.3g from %s was %.3g, so the model learns too slowly: start from scratch on recent rows", distance, from, head.LabelDeviation)
}

// streamNull is nullOf for rows of a stream, which are scored without class weights. The null model of a job with
// class weights is the constant that it would learn from the head without features.
func streamNull(p *plan.Plan, s *metric.Summary) (nullComparison, bool) {
	c, ok := nullOf(p, plan.SetTest, s)
	weights, rows := p.ClassWeights(), p.Train.LabelRows()
	switch {
	case p.Job.Model.ClassWeight == "":
		return c, ok
	case s.Kind == metric.MarginClassification: // the most that a constant between the margins loses
		c.loss = 2
	case weights == nil: // each class against the rest
		c.loss = linalg.Log(float64(len(rows)))
	default:
		var all, weighted, logs float64
		for k, n := range rows {
			if w := float64(n) * float64(weights[k]); w > 0 {
				all, weighted, logs = all+float64(n), weighted+w, logs+float64(n)*linalg.Log(w)
			}
		}
		c.loss = linalg.Log(weighted) - logs/all
	}
	return c, c.loss > 0
}
