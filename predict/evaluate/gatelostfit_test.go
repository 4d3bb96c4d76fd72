package evaluate

import (
	"math"
	"math/rand/v2"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/stat"
)

// TestShareOfBlend compares with a search over the weights of the blend. The label is a + b + noise.
func TestShareOfBlend(t *testing.T) {
	type weights struct{ a, b float64 }
	r := rand.New(rand.NewPCG(1, 2))
	normal := func() []float64 {
		x := make([]float64, 500)
		for i := range x {
			x[i] = r.NormFloat64()
		}
		floats.AddConst(-stat.Mean(x, nil), x)
		return x
	}
	sum := func(x []float64, w weights, y []float64) []float64 {
		scaled := floats.ScaleTo(make([]float64, len(x)), w.a, x)
		return floats.AddScaledTo(scaled, scaled, w.b, y)
	}
	a, b := normal(), normal()
	labels := sum(sum(a, weights{1, 1}, b), weights{1, 2}, normal())
	for name, c := range map[string]struct{ own, other weights }{
		"a lost feature":            {weights{0, 1}, weights{1, 1}},
		"both are lopsided":         {weights{1, 0.2}, weights{0.5, 1}},
		"the other one is shrunk":   {weights{0, 1}, weights{0.01, 0.001}},
		"the other one has lost it": {weights{1, 1}, weights{0, 1}},
		"the same model":            {weights{1, 0.5}, weights{1, 0.5}},
		"the other one is reversed": {weights{0, 1}, weights{-1, 0}},
		"the other one is constant": {weights{0, 1}, weights{0, 0}},
	} {
		own, other := sum(a, c.own, b), sum(a, c.other, b)
		alone := stat.Correlation(labels, own, nil)
		best := alone
		for weight := 1e-3; weight < 1e5; weight *= 1.02 {
			best = max(best, stat.Correlation(labels, sum(own, weights{1, weight}, other), nil))
		}
		if got := shareOfBlend(labels, own, other); !(math.Abs(got-alone/best) < 1e-3) {
			t.Errorf("%s: got %v, want %v", name, got, alone/best)
		}
	}
}
