package artifact

import (
	"math"
	"testing"
)

func TestMetricsAreAveragedOverTheFoldsThatHaveThem(t *testing.T) {
	nan := math.NaN()
	c := NewCrossValidation([]MetricValues{{"auc": 0.9, "r2": nan}, {"auc": nan}, {}, {"auc": 0.7}})
	if !(math.Abs(c.Mean["auc"]-0.8)+math.Abs(c.Std["auc"]-math.Sqrt(0.02)) < 1e-12) || !math.IsNaN(c.Mean["r2"]) {
		t.Errorf("%+v", c)
	}
}
