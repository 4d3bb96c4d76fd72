package optim

import (
	"math"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
)

// This file has the server's side of the update rules that work on gradients. Each parameter has several floats
// (slots): its weight, and then the rule's accumulators. A state has slot 0 of all n parameters first, then slot 1,
// and so on. Workers pull only the weight and push one float, and never call the Step methods, which are for rules
// with local steps. A lazy rule leaves alone the parameters that a round does not touch.

// gradientRule is the common part of the rules whose workers take no steps, but push the sum of their rows' gradients
// at the pulled weights. Rules such as adam and momentum embed it, and their Combine, which the server calls once a
// round, passes its own kernel to update. A key is one parameter.
type gradientRule struct {
	rate     float64  // the base learning rate
	l2       float64  // the L2 strength, whose gradient is added to that of the loss
	decay    float64  // decoupled weight decay, which shrinks the weights before the step; 0 for none
	clip     float64  // the largest norm of the mean gradient of all keys; 0 for no clipping
	schedule Schedule // multiplies rate in each round
}

func (gradientRule) Pulled() int { return 1 }
func (gradientRule) Pushed() int { return 1 }
func (gradientRule) Local() bool { return false }

// Lazy is true without an L2 penalty. With one, all regularized keys have a gradient in every round.
func (g gradientRule) Lazy() bool { return g.l2 == 0 }

func (gradientRule) Step([]float32, int, []uint32, []float32, float32) { panic(noSteps) }

func (gradientRule) StepRows([]float32, int, []uint32, []float32, []float32) { panic(noSteps) }

func (gradientRule) StepFactors([]float32, int, []uint32, []float32, []float32, float32) {
	panic(noSteps)
}

// noSteps is the panic of a model that ignores Rule.Local.
const noSteps = "optim: Step called on a rule without local steps"

// update implements Combine. It calls the kernel with spans of keys that share their regularization. A round without
// rows changes nothing.
//
// src is the state before the round, and dst gets that after it. change has the gradients, summed over round.Rows
// rows. The first penalized keys are regularized, each with the L2 strength times the square of its element of
// round.Factors, if there are any. A kernel forms the gradient sum·mean.Scale + mean.L2·w, and skips the keys that no
// worker touched unless mean.L2 or mean.All is set.
func (g gradientRule) update(dst, src, change []float32, round RoundInfo, penalized int, kernel func(s keySpan)) {
	if round.Rows <= 0 {
		copy(dst, src)
		return
	}
	n := len(change)
	// round.Number is the number of updates before this one.
	rate := g.rate * g.schedule.At(round.Number)
	weights := src[:n]
	if g.decay > 0 {
		weights = dst[:n]
		copy(weights, src[:n])
		linalg.Scale(weights[:penalized], float32(1-float64(rate*g.decay)))
	}
	mean := linalg.GradientScale{Scale: float32(g.clippedScale(change, 1/float64(round.Rows)))}
	all := keySpan{0, n, weights, change, rate, mean}
	if g.l2 == 0 {
		all.run(kernel)
		return
	}
	// The keys without a penalty go first, while mean.L2 is still 0.
	all.part(penalized, n).run(kernel)
	if len(round.Factors) > 0 {
		kernel = g.withPenalty(kernel, round.Factors)
	}
	all.mean.L2 = float32(g.l2)
	all.part(0, penalized).run(kernel)
}

// penalizedGradients holds the buffers of withPenalty.
var penalizedGradients = sync.Pool{New: func() any { return new([taskKeys]float32) }}

// withPenalty returns a kernel for keys with L2 strengths λ of their own. Their gradient g + λ·w is divided
// by rate·λ where that exceeds 1, which keeps the optimum, and makes the step stable however large λ is.
func (g gradientRule) withPenalty(kernel func(keySpan), factors PenaltyFactors) func(keySpan) {
	return func(all keySpan) {
		gradients := penalizedGradients.Get().(*[taskKeys]float32)
		defer penalizedGradients.Put(gradients)
		most := float32(1 / g.rate)
		for lo := all.lo; lo < all.hi; lo += taskKeys {
			s := all.part(lo, min(lo+taskKeys, all.hi))
			for i, f := range factors[s.lo:s.hi] {
				scale := s.mean.Scale
				l2 := s.mean.L2 * f * f
				if l2 > most {
					scale = scale * (most / l2)
					l2 = most
				}
				gradients[i] = float32(s.sums[i]*scale) + float32(l2*s.weights[lo+i])
			}
			s.sums = gradients[:len(s.sums)]
			// These gradients are complete, so the kernel must neither scale them nor add the penalty. All has it
			// update even the keys that no worker touched, since these have the gradient of the penalty.
			s.mean = linalg.GradientScale{Scale: 1, All: true}
			kernel(s)
		}
	}
}

// clippedScale returns the factor that turns a sum of gradients into their mean, reduced by gradient clipping.
func (g gradientRule) clippedScale(change []float32, mean float64) float64 {
	if g.clip > 0 {
		if norm := math.Sqrt(linalg.SumSquares(change)) * mean; norm > g.clip {
			return mean * (g.clip / norm)
		}
	}
	return mean
}

// keySpan is the argument of a kernel: the parameters lo to hi-1, which share a learning rate and regularization.
type keySpan struct {
	lo, hi  int                  // indexes among the keys that Combine was given
	weights []float32            // the weights before the step, of all those keys
	sums    []float32            // the summed gradients, of the span's keys alone
	rate    float64              // the learning rate of the round
	mean    linalg.GradientScale // turns a sum into the mean gradient, and adds that of the penalty
}

// part returns the span of the keys lo to hi-1.
func (s keySpan) part(lo, hi int) keySpan {
	return keySpan{lo, hi, s.weights, s.sums[lo-s.lo : hi-s.lo], s.rate, s.mean}
}

// taskKeys is how many parameters one goroutine updates at a time: enough to outweigh the cost of a task. Spans of
// fewer than four tasks are not divided.
const taskKeys = 1 << 14

// run calls a kernel for the span. All workers wait for it, so a large span is divided among the cores.
func (s keySpan) run(kernel func(s keySpan)) {
	n := s.hi - s.lo
	if n < 4*taskKeys {
		kernel(s)
		return
	}
	parallel.Spans(n, taskKeys, n, func(lo, hi int) { kernel(s.part(s.lo+lo, s.lo+hi)) })
}

// twoSlots returns the span's part of the weights, and of slot 1 of a state of n keys.
func (s keySpan) twoSlots(weights, state []float32, n int) [2][]float32 {
	return [2][]float32{weights[s.lo:s.hi], state[n+s.lo : n+s.hi]}
}

// threeSlots is like twoSlots, and adds slot 2.
func (s keySpan) threeSlots(weights, state []float32, n int) [3][]float32 {
	return [3][]float32{weights[s.lo:s.hi], state[n+s.lo : n+s.hi], state[2*n+s.lo : 2*n+s.hi]}
}

// tableRule is a gradient rule that changes only the rows that a round touches. The sparse store of a range passes no
// other rows to a lazy rule, so they get no penalty either.
type tableRule struct{ Rule }

func (tableRule) Lazy() bool { return true }

// ForTables returns the form of a gradient rule for the embedding tables of a user's own model. It updates them as
// PyTorch's optimizers for sparse gradients do, so a worker that takes the steps itself (Replace) has the same formula.
func ForTables(rule Rule) Rule {
	if r, ok := rule.(adam); ok {
		r.sparse = true
		rule = r
	}
	return tableRule{rule}
}
