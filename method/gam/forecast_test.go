package gam

import (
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
