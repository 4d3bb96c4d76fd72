package selfcheck

import (
	"fmt"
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
	// farLabels is how far later labels may be from their predictions, in standard deviations of the stream's first
	// rows, unless the model explains the share followedR2 of their variance.
	farLabels  = 30
	followedR2 = 0.9
)

// OfStream returns the warnings about a model of a stream. recent are the progressive scores of its latest rows, and
// test is nil without data.test. drifted is the column that has changed most since the head, or "".
func OfStream(p *plan.Plan, recent, test *metric.Summary, drifted string) (all []param.Warning) {
	if !p.Job.Model.About().Supervised() || recent.Weight == 0 {
		return nil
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

// CheckLabelScale returns an error if a model has not followed numeric labels that have left the scale of the head of its
// stream, to which its steps are fitted. recent are the progressive scores of the latest rows. The absolute error decides,
// since single outliers would dominate the squared one.
func CheckLabelScale(head *scaling.Statistics, recent *metric.Summary) error {
	if head == nil || recent.Kind != metric.Regression || recent.Weight == 0 {
		return nil
	}
	rounding := 1e-6 * math.Abs(head.LabelMean)
	if head.Offset != nil { // head then describes label minus offset
		rounding += head.Offset.Resolution
	}
	metrics := recent.Metrics()
	if metrics["r2"] >= followedR2 || !(metrics["mae"] > farLabels*head.LabelDeviation+rounding) {
		return nil
	}
	return fmt.Errorf("the latest labels are typically %.3g from their predictions, but had a standard deviation of %.3g in "+
		"the head of the stream; if their unit has changed on purpose, begin a new job at recent rows with "+
		"data.train.start", metrics["mae"], head.LabelDeviation)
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
