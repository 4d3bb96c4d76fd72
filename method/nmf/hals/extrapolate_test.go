package hals

import (
	"math"
	"testing"
)

// descend iterates a map that closes the given share of each element's distance to 1, as alternating least squares does
// near its optimum. It returns the number of steps, and the objective at their end.
func descend(rates []float32, extrapolates bool) (steps int, objective float64) {
	const negligible = 1e-7
	h, e := make([]float32, len(rates)), extrapolation{solved: make([]float32, len(rates))}
	for before := math.Inf(1); ; before = objective {
		objective = 0
		for i, rate := range rates {
			objective += float64(rate * (1 - h[i]) * (1 - h[i]))
			h[i] += rate * (1 - h[i])
		}
		fall := before - objective
		if e.isAhead() && e.judge(fall, negligible) || !e.isAhead() && fall <= negligible {
			return steps, objective
		}
		e.move(h, 0, e.next(!extrapolates || fall < 0))
		steps++
	}
}

func TestExtrapolationSavesSteps(t *testing.T) {
	for _, rates := range [][]float32{{0.01}, {0.9, 0.3, 0.02}, {1, 0.05, 0.005}} {
		plainSteps, plain := descend(rates, false)
		steps, objective := descend(rates, true)
		if 3*steps > plainSteps || objective > 2*plain {
			t.Errorf("rates %v: %d steps reach %g, and %d plain ones %g", rates, steps, objective, plainSteps, plain)
		}
	}
}

func TestExtrapolationKeepsTopics(t *testing.T) {
	h, e := []float32{1, 0}, extrapolation{solved: []float32{9, 100, 100}}
	if e.move(h, 1, momentum); h[0] != 0.5 || h[1] != 0 {
		t.Errorf("a topic that has shrunk a hundredfold becomes %v", h)
	}
}

// A checkpoint of an earlier release is padded with zeros, and has no solution to extrapolate from.
func TestExtrapolationBeginsPlainly(t *testing.T) {
	var e extrapolation
	if first, second := e.next(false), e.next(false); first != 0 || second != momentum {
		t.Errorf("the first steps have the momentum %v and %v", first, second)
	}
}
