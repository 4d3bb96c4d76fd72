package neural

import (
	"math"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// TestDraw: what a key begins with hangs on nothing but the key, weights are within
// their layer's bounds and fill them, and biases are 0.
func TestDraw(t *testing.T) {
	l := plan.Layers{300, 20, 30, 2}
	for initial, bounds := range map[string][]float64{
		"he":     {math.Sqrt(6. / 300), math.Sqrt(6. / 20), math.Sqrt(6. / 30)},
		"xavier": {math.Sqrt(6. / 320), math.Sqrt(6. / 50), math.Sqrt(6. / 32)},
	} {
		all := make([]float32, 300*20+l.Tail())
		var j job.Job
		j.Model.Initial, j.Run.Seed = initial, 9
		draw := Hooks{}.Init(&j, l, 0)
		draw(all, 0)
		for lo := 0; lo < len(all); lo += 997 {
			piece := make([]float32, min(997, len(all)-lo))
			draw(piece, param.Key(lo))
			if !slices.Equal(piece, all[lo:lo+len(piece)]) {
				t.Errorf("%s: other values from key %d on", initial, lo)
			}
		}
		tail := all[300*20:]
		for i, bound := range bounds {
			weights := all[:300*20]
			if i > 0 {
				from, to := l.Weights(i)
				weights = tail[from:to]
			}
			if most := float64(slices.Max(weights)); most > bound || most < 0.8*bound {
				t.Errorf("%s: layer %d has weights up to %v, for a bound of %v", initial, i, most, bound)
			}
		}
		if slices.ContainsFunc(tail[l.TailWeights():], func(v float32) bool { return v != 0 }) {
			t.Errorf("%s: biases that are not 0", initial)
		}
	}
}

func TestWideWeightsStartAtZero(t *testing.T) {
	l, values := plan.Layers{100, 6, 5, 1}, make([]float32, 400)
	var j job.Job
	j.Model.Dim, j.Model.InitScale = 3, 0.01
	Hooks{}.Init(&j, l, 0)(values, 0)
	for i, v := range values {
		if i%4 == 0 && v != 0 || i%4 > 0 && !(math.Abs(float64(v)) <= 0.01) {
			t.Fatalf("key %d begins with %v", i, v)
		}
	}
}
