package optim

import "parley/internal/linalg"

// momentum is the Rule for gradient descent with momentum, as in PyTorch's SGD without dampening. Workers push sums of
// gradients, and the server calls Combine once a round. Of a parameter's two floats (slots), 0 is the weight w, and 1
// the momentum buffer b. The buffer decays only in rounds that update the parameter, like the moments of PyTorch's
// SparseAdam. A round skips the parameters that no worker has touched, unless an L2 penalty gives them a gradient.
type momentum struct {
	gradientRule         // the learning rate, its schedule and the penalties
	momentum     float64 // the share of the buffer that a round keeps, in [0, 1)
	nesterov     bool    // selects Nesterov's form of the step
}

func (momentum) Slots() int { return 2 }

// Combine takes one step with the round's mean gradient g:
//
//	b = momentum·b + g
//	w -= rate·b                  or, with nesterov,
//	w -= rate·(g + momentum·b)
//
// src is the state before the round and dst that after it, each with one slot of all n parameters after the other.
// change has the summed gradients, touched[i] is the number of workers that pushed one for parameter i, and the first
// penalized parameters are regularized. The embedded rule's update applies the schedule, weight decay and clipping, and
// calls the kernel for spans s of parameters. s.mean turns their sums into g: it divides them by the round's rows, and
// adds the gradient of the L2 penalty. So touched only tells which parameters to skip, and is no divisor.
func (r momentum) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		// twoSlots returns the span's weights from its first argument, and its buffers from the second. The old weights
		// are s.weights, as update has prepared them.
		linalg.Momentum(s.twoSlots(dst, dst, n), s.twoSlots(s.weights, src, n), s.sums, touched[s.lo:s.hi],
			linalg.MomentumStep{
				GradientScale: s.mean,
				Rate:          float32(s.rate),
				Momentum:      float32(r.momentum),
				Nesterov:      r.nesterov,
			})
	})
}
