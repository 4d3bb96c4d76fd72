package optim

import (
	"math"
	"testing"
)

// The gradient is as small as that of a rare row in a large batch, where the place of epsilon matters.
func TestTablesFollowSparseAdam(t *testing.T) {
	s := Default("adam")
	s.Rate, s.L2 = 0.01, 1e-7
	rule, err := New(s)
	if err != nil {
		t.Fatal(err)
	}
	rule = ForTables(rule)
	if !rule.Lazy() {
		t.Error("the penalty changes rows that a round does not use")
	}
	const gradient = 1e-7
	state := []float32{1, 0, 0}
	w, m, v := 1.0, 0.0, 0.0
	for step := 1.0; step <= 20; step++ {
		rule.Combine(state, state, []float32{gradient}, []uint32{1}, RoundInfo{Number: int64(step) - 1, Rows: 1}, 1)
		g := gradient + s.L2*w
		m, v = 0.9*m+0.1*g, 0.999*v+0.001*g*g
		w -= s.Rate * math.Sqrt(1-math.Pow(0.999, step)) / (1 - math.Pow(0.9, step)) * m / (math.Sqrt(v) + 1e-8)
	}
	if math.Abs(float64(state[0])-w) > 1e-5 {
		t.Errorf("the weight is %v, want %v", state[0], w)
	}
}
