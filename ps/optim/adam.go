package optim

import (
	"math"

	"parley/internal/linalg"
)

// adam is the Rule for Adam (Kingma, Ba, ICLR 2015), as PyTorch has it. Workers push sums of gradients, and the server
// calls Combine once a round. Of a parameter's three floats (slots), 0 is the weight w, 1 the first moment m, and 2
// the second moment v. As in PyTorch's SparseAdam, the moments of a parameter decay only in the rounds that touch it,
// while the step t of the bias correction counts all rounds.
type adam struct {
	gradientRule         // the learning rate, its schedule and the penalties
	beta1        float64 // the decay rate β1 of the first moment
	beta2        float64 // the decay rate β2 of the second moment
	epsilon      float64 // keeps the denominator above 0
	// sparse adds epsilon to √v before the bias correction, as SparseAdam does. That damps the first steps of rare rows,
	// whose gradients are tiny.
	sparse bool
}

func (adam) Slots() int { return 3 }

// Combine takes one step with the round's mean gradient g:
//
//	m = β1·m + (1-β1)·g
//	v = β2·v + (1-β2)·g²
//	w -= rate · m/(1-β1^t) / (√(v/(1-β2^t)) + epsilon)
//
// src is the state before the round and dst that after it, each with one slot of all n parameters after the other.
// change has the summed gradients, touched[i] is the number of workers that pushed one for parameter i, and the first
// penalized parameters are regularized. The embedded rule's update applies the schedule, weight decay and clipping,
// and calls the kernel for spans s of parameters. s.mean turns their sums into g, which includes the gradient of the
// L2 penalty. round.Number counts the earlier updates, so t is one more. With ssp or asp, each contribution is an
// update.
func (r adam) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	epsilon := r.epsilon
	if r.sparse {
		epsilon /= r.rootCorrection(round.Number + 1)
	}
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		// The kernel writes w, m and v to its first argument, and reads them from its second. It reads w from s.weights
		// and not from src, because those have had their weight decay.
		linalg.Adam(s.threeSlots(dst, dst, n), s.threeSlots(s.weights, src, n), s.sums, touched[s.lo:s.hi],
			linalg.NewAdamStep(s.mean, s.rate, r.beta1, r.beta2, epsilon, round.Number+1))
	})
}

// rootCorrection returns √(1-β2^t), the bias correction of the root of the second moment in step t.
func (r adam) rootCorrection(t int64) float64 {
	return math.Sqrt(1 - linalg.Exp(float64(float64(t)*linalg.Log(max(r.beta2, 1e-30)))))
}
