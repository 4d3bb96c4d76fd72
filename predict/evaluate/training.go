package evaluate

import (
	"cmp"

	"parley/internal/artifact"
	"parley/internal/numeric/metric"
	"parley/internal/report/chart"
)

// TrainingCharts returns those charts of [Result.Page] that follow from the evaluation at the end of a training job:
// its metrics and tables for one set of rows, and the scores and chosen threshold of a binary classifier. The pointers
// may be nil.
func TrainingCharts(metrics map[string]float64, e *artifact.Evaluation, scores *metric.Histogram, threshold *float64) chart.HTML {
	if e == nil || e.Confusion == nil {
		return ""
	}
	r := &Result{Metrics: map[string]float64{"auc": metrics["auc"]}, Confusion: e.Confusion}
	if len(e.Confusion.Labels) > 2 {
		return r.confusionCard()
	}
	var ranking Ranking
	for i := 0; scores != nil && i < len(scores.Images); i++ {
		ranking = append(ranking, Level{Key: scores.Images[i], Rows: scores.Positives[i] + scores.Negatives[i], Positives: scores.Positives[i]})
	}
	usual := 0.0 // the default threshold: 0 for margins, 0.5 for probabilities
	if _, probabilities := metrics["logloss"]; probabilities {
		usual = 0.5
	}
	r.Threshold, r.Curve = cmp.Or(threshold, &usual), ranking.curve()
	for _, b := range e.Calibration {
		if r.Calibration = append(r.Calibration, b); b.Rows > 0 {
			r.Percentiles = append(r.Percentiles, LiftGroup{Rows: b.Rows, MeanPrediction: b.MeanProbability, MeanLabel: float64(b.Positives) / float64(b.Rows)})
		}
	}
	return chart.Grid(r.curveCards()...) + chart.Grid(r.confusionCard(), r.CalibrationTable().card())
}
