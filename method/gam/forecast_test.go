package gam

import (
	"math"
	"math/rand/v2"
	"testing"
)

// A slowdown of two years ends a trend of ten years, but not one of decades.
func TestSlowdown(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	periods, level := make([]period, 120), 0.0
	for i := range periods {
		slope := 1.0
		if i >= 96 {
			slope = 0.3
		}
		level += slope + r.NormFloat64()/2
		periods[i] = period{time: float64(i), value: level, weight: 1}
	}
	if short, long := fitSeries(periods, 0, 24), fitSeries(periods, 0, 60); short.continues || !long.continues {
		t.Errorf("the slope continues: %v after ten years, %v after decades", short.continues, long.continues)
	}
}

// The error of a random walk's forecast grows by the variance of a step in each period, and that of noise does not.
func TestBacktest(t *testing.T) {
	const runs, ahead = 20, 6
	r := rand.New(rand.NewPCG(1, 2))
	for walk, want := range map[float64][2]float64{0: {1, 1}, 10: {12, 2 + 10*ahead}} {
		var got [2]float64
		for range runs {
			periods, level := make([]period, 48), 0.0
			for i := range periods {
				level += math.Sqrt(walk) * r.NormFloat64()
				periods[i] = period{time: float64(i), value: level + r.NormFloat64(), weight: 1}
			}
			variances, _ := (&series{periods: periods, memory: 1, walk: walk}).backtest()
			got[0], got[1] = got[0]+variances[0]/runs, got[1]+variances[ahead-1]/runs
		}
		// The variances are raised for the few origins, by half at the last horizon.
		if got[0] < 0.9*want[0] || got[0] > 1.4*want[0] || got[1] < want[1] || got[1] > 2*want[1] {
			t.Errorf("steps of the variance %v: got the variances %.1f, want a little above %v", walk, got, want)
		}
	}
}

// A model that has fitted a shift of the level did not know of it beforehand.
func TestBacktestDoesNotForeseeShifts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	periods := make([]period, 48)
	for i := range periods {
		periods[i] = period{time: float64(i), value: float64(i/36*30) + r.NormFloat64(), weight: 1}
	}
	if variances, origins := fitSeries(periods, 0, 0).backtest(); !(variances[0] > 0.8*30*30/float64(origins)) {
		t.Errorf("%d origins give the variances %.1f", origins, variances)
	}
}
