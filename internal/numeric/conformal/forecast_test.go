package conformal

import (
	"math"
	"math/rand/v2"
	"testing"
)

// The held-out rows have noise of the variance 1, and are all 3 above their predictions.
func TestForecastBounds(t *testing.T) {
	shifted := func(r *rand.Rand, p float64) float64 { return p + 3 + r.NormFloat64() }
	c := FitForecast(draw(rand.New(rand.NewPCG(1, 2)), 20_000, shifted), nil)
	walk := &Backtest{Period: 1, Variances: []float64{0.5, 4.5, 8.5}}
	const prediction = 8
	for name, x := range map[string]struct {
		backtest          *Backtest
		horizon, variance float64
	}{
		"without a backtest":        {nil, 0, 1 + 3*3},
		"within the training range": {walk, -5, 1},
		"in the first period":       {walk, 0.5, 1},
		"in the second period":      {walk, 1.5, 1 + 4},
		"beyond the backtest":       {walk, 10.5, 1 + 40},
		"after a lucky holdout":     {&Backtest{Period: 1, Variances: []float64{9, 9}}, 1, 9},
		"under the log link":        {&Backtest{Period: 1, Variances: []float64{0.25, 0.25}, Relative: true}, 1, 16},
	} {
		lower, upper := c.With(x.backtest).Bounds(prediction, x.horizon, 0.9)
		want := 1.645 * math.Sqrt(x.variance)
		if math.Abs((prediction-lower)/want-1) > 0.1 || math.Abs((upper-prediction)/want-1) > 0.1 {
			t.Errorf("%s: got %.2f to %.2f, want %v ± %.2f", name, lower, upper, prediction, want)
		}
	}
}

func TestHorizon(t *testing.T) {
	b := &Backtest{Column: 3, Last: -1, Period: 0.5}
	stored, zero := b.Horizon([]uint32{1, 3}, []float32{7, 2}), b.Horizon([]uint32{1, 4}, []float32{7, 2})
	if stored != 6 || zero != 2 {
		t.Errorf("got %v for the time 2 and %v for the time 0, want 6 and 2", stored, zero)
	}
}
