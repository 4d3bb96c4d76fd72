package softmax

import (
	"math"
	"testing"

	"gonum.org/v1/gonum/floats"

	"parley/internal/linalg/gram"
	"parley/internal/rows/batch"
)

// TestDampedHessian: without damping it equals Hessian. Damping raises the diagonal, except for an absent class, and
// changes neither loss nor gradient.
func TestDampedHessian(t *testing.T) {
	const keys = 9
	rows := &batch.CSR{Offsets: []uint32{0, 2, 3, 3}, Columns: []uint32{0, 1, 1}, Values: []float32{1, -2, 3},
		Labels: []float32{0, 1, 0}, Weights: []float32{1, 2, 0.5}}
	point, all := []float32{1, 0, -1, 0.5, 2, 0, 0, -1, 1}, func(int) bool { return true }
	for _, s := range []Settings{{}, {Absent: []int{2}}, {OneAgainstRest: true, Shares: []float64{0.5, 0.3, 0.2}, Absent: []int{2}}} {
		s.Labels = []float32{0, 1, 2}
		m, err := New(s, nil)
		if err != nil {
			t.Fatal(err)
		}
		wantGradient, want := make([]float64, keys), make([]float64, keys*keys)
		_, wantLoss := m.Hessian(rows, all, point, wantGradient, want)
		for _, damping := range []float64{0, 0.1} {
			gradient, got := make([]float64, keys), make([]float64, keys*keys)
			sum := gram.New(got, keys, 3)
			_, loss := m.DampedHessian(rows, all, point, damping, gradient, sum)
			sum.Finish()
			if math.Abs(loss-wantLoss) > 1e-12 || !floats.EqualApprox(gradient, wantGradient, 1e-12) {
				t.Errorf("%+v: loss %g and gradient %v, want %g and %v", s, loss, gradient, wantLoss, wantGradient)
			}
			if damping == 0 && !floats.EqualApprox(got, want, 1e-12) {
				t.Errorf("%+v: Hessian %v, want %v", s, got, want)
			}
			for at := 0; damping > 0 && at < len(got); at += keys + 1 {
				if (got[at] > want[at]) != (want[at] > 0) {
					t.Errorf("%+v: damping turns the diagonal element %g into %g", s, want[at], got[at])
				}
			}
		}
	}
}
