package objective

import (
	"math"
	"testing"
)

// TestSmoothedHinge: the rounded loss is hinge's but for the corner, its gradient is its derivative, and
// the parabola of its Hessian touches it at a margin and is nowhere below it.
func TestSmoothedHinge(t *testing.T) {
	r := smoothedHinge{hinge{binary{1}}, 1}
	for _, label := range []float32{0, 1} {
		for at := -4.0; at <= 4; at += 0.0625 {
			loss, gradient := r.Gradient(at, label)
			exact, _ := r.hinge.Gradient(at, label)
			if loss < exact || loss > exact+hingeSmoothing/4+1e-12 {
				t.Fatalf("label %v, margin %v: %v, and hinge has %v", label, at, loss, exact)
			}
			up, _ := r.Gradient(at+1e-6, label)
			down, _ := r.Gradient(at-1e-6, label)
			if math.Abs((up-down)/2e-6-gradient) > 1e-4 {
				t.Fatalf("label %v, margin %v: the gradient is %v, not %v", label, at, gradient, (up-down)/2e-6)
			}
			for other := -6.0; other <= 6; other += 0.125 {
				step := other - at
				if true, _ := r.Gradient(other, label); loss+gradient*step+r.Hessian(at, label)*step*step/2 < true-1e-9 {
					t.Fatalf("label %v: the parabola from margin %v is below the loss at %v", label, at, other)
				}
			}
		}
	}
}

func TestHingeHasNoGradientAtTheCorner(t *testing.T) {
	if loss, gradient := (hinge{binary{1}}).Gradient(-1, 0); loss != 0 || gradient != 0 {
		t.Errorf("loss %v, gradient %v", loss, gradient)
	}
}
