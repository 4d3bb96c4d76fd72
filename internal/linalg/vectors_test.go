package linalg

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func drawMargins() []float64 {
	rng := rand.New(rand.NewPCG(1, 2))
	x := []float64{0, math.Copysign(0, -1), 709.782712893384, 709.7827128933841, -745.13, -745.135, -745.15, -708.5, 1e300, -1e300, 1e-310}
	for range 20_000 {
		x = append(x, rng.NormFloat64()*math.Pow(10, 6*rng.Float64()-3))
	}
	return x
}

func TestExpAllHasTheBitsOfExp(t *testing.T) {
	x := append([]float64{math.NaN(), math.Inf(1), math.Inf(-1)}, drawMargins()...)
	got := slices.Clone(x)
	ExpAll(got)
	for i, v := range x {
		if want := Exp(v); got[i] != want && !(math.IsNaN(want) && math.IsNaN(got[i])) {
			t.Fatalf("exp(%v) = %v, want %v", v, got[i], want)
		}
	}
}

func TestLogisticAll(t *testing.T) {
	margins := drawMargins()
	n := len(margins)
	labels := slices.Repeat([]float32{3, 7}, n)
	var results [][]float64
	bothPaths(func() {
		all := slices.Repeat(margins, 3)
		LogisticAll(all[:n], all[n:2*n], all[2*n:], labels, 7)
		results = append(results, all)
	})
	if !slices.Equal(results[0], results[1]) {
		t.Error("the portable kernel has other bits")
	}
	for i, margin := range margins {
		loss, gradient, curvature := LogisticDerivatives(margin, labels[i] == 7)
		for k, want := range []float64{loss, gradient, curvature} {
			if got := results[0][k*n+i]; !(math.Abs(got-want) <= 1e-15*max(1, want)) {
				t.Fatalf("derivative %d at %v is %v, want %v", k, margin, got, want)
			}
		}
	}
}
