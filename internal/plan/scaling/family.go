package scaling

import (
	"cmp"
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/numeric/stats"
	"parley/internal/rows/batch"
)

// measureAmounts recomputes the statistics of the null model for a gamma or Tweedie loss, whose variance power is above
// 1. They replace the Poisson statistics in s.
func (s *Statistics) measureAmounts(rows *batch.CSR, power float64) {
	var null metric.Summary
	for i, y := range rows.Labels {
		if w := batch.Weight(rows.Weights, i); w > 0 && (y > 0 || y == 0 && power < 2) { // other labels fail the job
			null.Add(&metric.Outcome{Kind: metric.Amounts, Shape: power, Weight: w, Label: float64(y), Exposure: batch.Weight(rows.Exposure, i)})
		}
	}
	if !(null.Rates > 0) {
		return
	}
	s.Rate, s.Deviance = null.NullRate(), null.NullLoss()/null.Weight
	pearson := 0.0
	for i, y := range rows.Labels {
		mean := float64(s.Rate * batch.Weight(rows.Exposure, i))
		e := float64(y)/mean - 1
		pearson += float64(float64(batch.Weight(rows.Weights, i)*float64(e*e)) * linalg.Exp(float64((2-power)*linalg.Log(mean))))
	}
	s.Curvature = float64(null.Exposure*linalg.Exp(float64((2-power)*linalg.Log(s.Rate)))) / null.Weight
	// Strong features inflate Pearson's statistic of the null model far more than its deviance.
	s.Dispersion = max(min(pearson/null.Weight, 2*s.Deviance*float64(s.Rows)/float64(s.Events)), 1e-9*s.Curvature)
}

// farLabel is the distance, in units of Spread, beyond which a label adds no more to the null model's loss.
const farLabel = 10

// measureQuantile finds the null model of quantile regression, and a scale that outliers do not affect.
func (s *Statistics) measureQuantile(rows *batch.CSR, quantile float64) {
	var labels, distances []stats.Weighted
	for i, y := range rows.Labels {
		if w := batch.Weight(rows.Weights, i); w > 0 {
			labels = append(labels, stats.Weighted{Value: float64(y), Weight: w})
		}
	}
	s.LabelQuantile = stats.WeightedQuantile(labels, quantile)
	for _, l := range labels {
		if l.Value != s.LabelQuantile {
			distances = append(distances, stats.Weighted{Value: math.Abs(l.Value - s.LabelQuantile), Weight: l.Weight})
		}
	}
	s.Spread = cmp.Or(math.Abs(s.LabelQuantile), 1)
	if distances != nil {
		s.Spread = stats.WeightedQuantile(distances, 0.5)
	}
	var loss stats.Moments
	for _, l := range labels {
		x, _ := linalg.Pinball(0, max(-farLabel, min(farLabel, (l.Value-s.LabelQuantile)/s.Spread)), quantile)
		loss.Add(x, l.Weight)
	}
	s.Deviance, _ = loss.MeanDeviation()
}
