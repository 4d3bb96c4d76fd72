package nmf

import (
	"math"
	"math/rand/v2"
	"testing"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
)

// TestExactSolver checks the conditions of optimality on nearly parallel topics, also with more topics than terms.
func TestExactSolver(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for trial := range 200 {
		k, terms := 1+r.IntN(12), 1+r.IntN(30)
		h, x, b := make([]float32, terms*k), make([]float64, k), make([]float64, k)
		for i := range h {
			h[i] = 100 + r.Float32()
		}
		for term := range uint32(terms) {
			linalg.AddRows(b, []uint32{term}, []float32{100 + r.Float32()}, h)
		}
		s := ExactSolver{Gram: ExactGram(h, k), L2: float64(trial % 2)}
		s.Solve(x, b)
		for i := range x {
			slope := (linalg.Dot(s.Gram[i*k:][:k], x) + s.L2*x[i] - b[i]) / b[i]
			if !(x[i] == 0 && slope > 0 || x[i] >= 0 && math.Abs(slope) < 1e-11) {
				t.Fatalf("trial %d: element %d is %v, with the slope %v", trial, i, x[i], slope)
			}
		}
	}
}

func TestTransformWithNearlyParallelTopics(t *testing.T) {
	weights := []float32{1000, 1000, 1, 0, 0, 1, 0, 0}
	row := &batch.CSR{Offsets: []uint32{0, 3}, Columns: []uint32{0, 1, 2}, Values: []float32{5000, 2, 3}, Labels: []float32{0}}
	for refines, want := range map[bool]float64{true: 2, false: 5} {
		if got := New(2, 0, 0, refines).Transform(nil, row, weights); math.Abs(got[0]-want) > 1e-3 {
			t.Errorf("refines is %t, and the weights are %v, want %v first", refines, got, want)
		}
	}
}
