package linear

import (
	"math"
	"testing"
)

// TestRounded: the rounded loss is hinge's but for the corner, its slope is its derivative, and
// the parabola of its curvature touches it at a margin and is nowhere below it.
func TestRounded(t *testing.T) {
	r := smoothedHinge{hinge{positive: 1}, 1}
	for _, label := range []float32{0, 1} {
		for at := -4.0; at <= 4; at += 0.0625 {
			loss, slope := r.at(at, label)
			exact, _ := r.hinge.at(at, label)
			if loss < exact || loss > exact+hingeSmoothing/4+1e-12 {
				t.Fatalf("label %v, margin %v: %v, and hinge has %v", label, at, loss, exact)
			}
			up, _ := r.at(at+1e-6, label)
			down, _ := r.at(at-1e-6, label)
			if math.Abs((up-down)/2e-6-slope) > 1e-4 {
				t.Fatalf("label %v, margin %v: the slope is %v, not %v", label, at, slope, (up-down)/2e-6)
			}
			for other := -6.0; other <= 6; other += 0.125 {
				step := other - at
				if true, _ := r.at(other, label); loss+slope*step+r.curvature(at, label)*step*step/2 < true-1e-9 {
					t.Fatalf("label %v: the parabola from margin %v is below the loss at %v", label, at, other)
				}
			}
		}
	}
}
