package optim

import (
	"math"

	"parley/internal/linalg"
)

// This file has three forms of AdaGrad, which implement Rule and which New chooses among. With adagrad and
// dampedAdaGrad, a worker takes a step for each row on its own copy of the state, and the server combines the workers'
// changes. With gradientAdaGrad, workers push gradients and the server takes the step.
//
// A key is one parameter, and a state has slot 0 of its n keys first, then slot 1. Workers read Pulled() of the
// Slots(), and push Pushed() floats for each key. A lazy rule leaves alone the keys that a round does not touch.
//
// In a step, index and values are the nonzeros of a row, and gradient is the derivative of its loss with respect to
// the margin. The server calls Combine once a round, to compute the state dst from src. change is the sum of the
// workers' pushes, touched[i] is the number of workers that touched key i, and the first penalized keys are
// regularized.

// adagrad is AdaGrad with diagonal accumulators that start at 0 (Duchi, Hazan,
// Singer, JMLR 2011): slot 0 is the weight, slot 1 the sum of squared gradients
// of the loss, without those of the penalty, as in its composite form.
type adagrad struct {
	rate float64 // the learning rate, which is about the size of a key's first step
	// epsilon is added to the square root of the accumulator, to avoid dividing by zero. At 1e-8 it does not affect the
	// learning rates. A large value, such as 1, improves a single pass over dense or binary features, but makes
	// learning depend on the scale of a feature: tf-idf features then learn many times more slowly.
	epsilon float64
	penalty l2Step // the server's step on the L2 penalty
}

// Workers read and change both the weight and the accumulator. Local says that they take steps of their own. An L2
// penalty changes untouched keys too, so the rule is lazy only without one.
func (adagrad) Slots() int   { return 2 }
func (adagrad) Pulled() int  { return 2 }
func (adagrad) Pushed() int  { return 2 }
func (adagrad) Local() bool  { return true }
func (r adagrad) Lazy() bool { return r.penalty.rate == 0 }

// Step computes, for each nonzero x_j of a row: g = gradient * x_j; a_j += g²; w_j -= rate * g / (√a_j + epsilon).
func (r adagrad) Step(state []float32, n int, index []uint32, values []float32, gradient float32) {
	linalg.ScatterAdaGrad(state[:n], state[n:2*n], index, values, gradient, float32(r.rate), float32(r.epsilon))
}

// StepRows is Step for each class: g = gradient_k * x_j.
func (r adagrad) StepRows(state []float32, n int, index []uint32, values, gradients []float32) {
	linalg.ScatterRowsAdaGrad(state[:n], state[n:2*n], index, values, gradients, float32(r.rate), float32(r.epsilon))
}

// StepFactors is Step for a factorization machine. sums[k] is the row's sum of x_j times factor k of column j.
func (r adagrad) StepFactors(state []float32, n int, index []uint32, values, sums []float32, gradient float32) {
	linalg.FactorsAdaGrad(state[:n], state[n:2*n], index, values, sums, gradient, float32(r.rate), float32(r.epsilon))
}

// Combine moves each weight by the mean change of the workers that touched it, adds up their changes of its
// accumulator, and then shrinks the regularized weights.
//
// The shrinking is an implicit step on the L2 penalty, at the key's own learning rate. It divides a weight by 1 +
// Steps·p.rate·f²·p.shares[m]/(√a + epsilon). Steps is the mean rows of a worker, p.rate the learning rate times the
// L2 strength, and f the key's penalty factor. p.shares corrects for taking the mean over the m workers that touched
// the key, which moves a rare key further for each row than a frequent one. With W workers it is (W + 1)/(m + 1), and W
// for m = 0. The package comment derives that.
func (r adagrad) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	linalg.AddMean(dst[:n], src[:n], change[:n], touched)
	linalg.Add(dst[n:2*n], src[n:2*n], change[n:2*n])
	if p := r.penalty; p.rate > 0 {
		// The kernel takes a single strength, so it is called for each run of keys with the same penalty factor.
		round.Factors.eachRun(penalized, func(lo, hi int) {
			linalg.ShrinkAdaGrad(dst[lo:hi], dst[n+lo:n+hi], touched[lo:hi],
				round.Factors.SquareTimes(lo, round.Steps*p.rate), r.epsilon, p.shares)
		})
	}
}

// dampedAdaGrad is AdaGrad for standardized rows, with a large epsilon and a learning rate that decays to 0.
// The epsilon keeps a parameter's first gradients from dominating its weight, so the learning rate can be
// high enough for a few epochs on a small dataset.
type dampedAdaGrad struct {
	adagrad
	rounds float64 // the number of rounds in the run
}

// atRound returns the rule of a round. Its learning rate is multiplied by the square root of the share of the run that
// is left at the middle of the round, and so is the penalty's, which keeps the two in balance.
func (r dampedAdaGrad) atRound(round int64) adagrad {
	rule := r.adagrad
	decay := math.Sqrt(max(0, 1-(float64(round)+0.5)/r.rounds))
	rule.rate = rule.rate * decay
	rule.penalty.rate = rule.penalty.rate * decay
	return rule
}

// StepRowsIn returns StepRows for a round.
func (r dampedAdaGrad) StepRowsIn(round int64) func(state []float32, n int, index []uint32, values, gradients []float32) {
	return r.atRound(round).StepRows
}

// Combine is that of adagrad, with the decayed rates. round.Turn is the round's position in the run, from 0.
func (r dampedAdaGrad) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	r.atRound(round.Turn).Combine(dst, src, change, touched, round, penalized)
}

// gradientAdaGrad is AdaGrad on the round's mean gradient, as PyTorch's Adagrad
// without decay of the learning rate; its accumulator has the penalty's gradient too.
type gradientAdaGrad struct {
	gradientRule
	epsilon float64 // added to the square root of the accumulator, to avoid dividing by zero
}

func (gradientAdaGrad) Slots() int { return 2 }

// Combine updates each weight w and its accumulator a with the mean gradient g: a += g²; w -= rate · g / (√a +
// epsilon).
func (r gradientAdaGrad) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	n := len(touched)
	// update applies the schedule, weight decay and clipping, and calls the kernel for spans of keys. s.mean turns
	// their summed gradients, s.sums, into g.
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		// twoSlots pairs the span's weights with its accumulators: first the new ones, and then the old ones.
		linalg.AdaGrad(s.twoSlots(dst, dst, n), s.twoSlots(s.weights, src, n), s.sums, touched[s.lo:s.hi],
			linalg.AdaGradStep{GradientScale: s.mean, Rate: float32(s.rate), Epsilon: float32(r.epsilon)})
	})
}
