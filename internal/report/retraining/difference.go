package retraining

import (
	"math"

	"parley/internal/artifact"
)

// Difference compares a model with the version before it by one metric. Both were measured on the same rows.
type Difference struct {
	Metric        string
	Own, Previous float64
	Change        float64 // Own - Previous
	Low, High     float64 // the 95% confidence interval of Change; NaN if there is none
}

// HasInterval reports whether Low and High are known.
func (d Difference) HasInterval() bool { return isFinite(d.Low) && isFinite(d.High) }

// Differences returns all that the measures of a comparison have, in the usual order of metrics.
func Differences(measures artifact.MetricValues) (all []Difference) {
	for _, name := range artifact.MetricNames(measures) {
		if d, ok := differenceOf(measures, name); ok {
			all = append(all, d)
		}
	}
	return all
}

func differenceOf(measures artifact.MetricValues, metric string) (d Difference, ok bool) {
	name := "difference." + metric
	d = Difference{
		Metric: metric,
		Own:    valueOf(measures, metric),
		Change: valueOf(measures, name),
		Low:    valueOf(measures, name+".low"),
		High:   valueOf(measures, name+".high"),
	}
	d.Previous = d.Own - d.Change
	return d, isFinite(d.Previous)
}

// valueOf returns a measure, or NaN if it is absent.
func valueOf(measures artifact.MetricValues, name string) float64 {
	if x, ok := measures[name]; ok {
		return x
	}
	return math.NaN()
}

func isFinite(x float64) bool { return !math.IsNaN(x) && !math.IsInf(x, 0) }
