package softmax

import (
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/rows/batch"
)

func TestAbsentClassesAreMeasuredButNotLearned(t *testing.T) {
	rows := &batch.CSR{Labels: []float32{1, 1, 2}, Offsets: []uint32{0, 1, 2, 3}, Columns: []uint32{0, 0, 0}, Values: []float32{1, 2, 3}}
	every := func(int) bool { return true }
	for _, against := range []bool{false, true} {
		m, err := New(Settings{Labels: []float32{0, 1, 2}, Absent: []int{0}, OneAgainstRest: against}, nil)
		if err != nil {
			t.Fatal(err)
		}
		weights, gradient := []float32{9, 0, 0, 0, 0, 0}, make([]float64, 6)
		if _, loss := m.Accumulate(rows, every, weights, gradient, nil, nil); gradient[0] != 0 || gradient[3] != 0 || gradient[4] == 0 || !(loss < 5) {
			t.Errorf("against the rest %v: gradient %v, loss %v", against, gradient, loss)
		}
		sum := metric.NewSummary(3)
		if m.Evaluate(rows, every, weights, sum); sum.Metrics()["accuracy"] != 0 {
			t.Errorf("against the rest %v: %v", against, sum.Metrics())
		}
	}
}
