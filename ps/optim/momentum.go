package optim

import "parley/internal/linalg"

// momentum is gradient descent with momentum, as in PyTorch's SGD without dampening. Slot 0 is the weight, and slot 1
// the momentum buffer. A key's buffer decays only in rounds that touch the key, like the moments of PyTorch's
// SparseAdam.
type momentum struct {
	gradientRule
	momentum float64
	nesterov bool
}

func (momentum) Slots() int { return 2 }

// Combine: b = momentum·b + g; w -= rate·b, or rate·(g + momentum·b) with
// nesterov.
func (r momentum) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		linalg.Momentum(s.two(dst, dst, n), s.two(s.weights, src, n), s.sums, touched[s.lo:s.hi],
			linalg.MomentumStep{GradientScale: s.mean, Rate: float32(s.rate), Momentum: float32(r.momentum), Nesterov: r.nesterov})
	})
}
