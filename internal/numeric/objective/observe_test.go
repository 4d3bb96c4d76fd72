package objective

import (
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
)

func TestObservedLossesHaveTheBitsOfSingleRows(t *testing.T) {
	const rows = 16 // enough for the vector kernels
	f := logistic{binary{positive: 1}}
	for _, margin := range []float64{0, 1e-20, -0.3, 2.5, -40, 40, 720, -720, 1e30, -1e30} {
		for label := range 2 {
			got, loss, sum, p := metric.NewSummary(rows), 0.0, 0.0, linalg.Sigmoid(margin)
			labels := slices.Repeat([]float32{float32(label)}, rows)
			f.Observe(got, &Scored{Margins: slices.Repeat([]float64{margin}, rows), Labels: labels})
			for range rows {
				one, _ := f.Gradient(margin, labels[0])
				loss, sum = loss+one, sum+p
			}
			if got.Loss != loss || got.Calibration[metric.BinOf(p)].Sum != sum {
				t.Errorf("margin %g, label %d: got %g and %v, want %g and %g", margin, label, got.Loss, got.Calibration, loss, sum)
			}
		}
	}
}
