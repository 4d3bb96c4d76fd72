package evaluate

import (
	"math"
	"testing"

	"parley/internal/numeric/metric"
)

func TestCalibrationWithWeights(t *testing.T) {
	var weighted, counted Tally
	for class, n := range []int64{1, 3} {
		o := metric.Outcome{Kind: metric.Classification, Weight: float64(n), Margin: math.Log(3), Actual: int32(class), Predicted: 1}
		weighted.add(new(newRow(&o)))
		o.Repeats = n - 1
		counted.add(new(newRow(&o)))
	}
	if ece, ok := weighted.metrics(0)["weighted_ece"]; !ok || ece > 1e-9 {
		t.Errorf("weights: %v", weighted.metrics(0))
	}
	if m := counted.metrics(0); m["ece"] > 1e-9 || m["precision"] != 0.75 || counted.rows() != 2 {
		t.Errorf("counts: %d rows, %v", counted.rows(), m)
	}
}
