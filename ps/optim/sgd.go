package optim

import (
	"slices"

	"parley/internal/linalg"
)

// This file has three forms of stochastic gradient descent, which implement Rule and which New chooses among. With sgd
// and cooledSGD, a worker takes a step for each row on its own copy of the weights, and the server combines the
// workers' changes. With gradientSGD, workers push gradients and the server takes the step.
//
// A key is one parameter. These rules store, pull and push a single float for each (Slots, Pulled, Pushed). A lazy
// rule leaves alone the keys that a round does not touch. A rule is Local if the workers take the steps.
//
// In a step, state has the worker's n weights, index and values are the nonzeros of a row, and gradient is the
// derivative of its loss with respect to the margin. The server calls Combine once a round, to compute the weights dst
// from src. change is the sum of the workers' pushes, touched[i] is the number of workers that touched key i, and the
// first penalized keys are regularized.

// sgd is stochastic gradient descent at a constant learning rate.
type sgd struct {
	rate    float64 // the learning rate
	penalty l2Step  // the server's step on the L2 penalty
}

func (sgd) Slots() int   { return 1 }
func (sgd) Pulled() int  { return 1 }
func (sgd) Pushed() int  { return 1 }
func (sgd) Local() bool  { return true }
func (r sgd) Lazy() bool { return r.penalty.rate == 0 }

// Step computes, for each nonzero x_j of a row: w_j -= rate * gradient * x_j.
func (r sgd) Step(state []float32, n int, index []uint32, values []float32, gradient float32) {
	linalg.ScatterSGD(state[:n], index, values, gradient, float32(r.rate))
}

// StepRows is Step for each class k: w_jk -= rate * gradient_k * x_j.
func (r sgd) StepRows(state []float32, n int, index []uint32, values, gradients []float32) {
	linalg.ScatterRowsSGD(state[:n], index, values, gradients, float32(r.rate))
}

// StepFactors is Step for a factorization machine, whose column j also has the factors v_jk: v_jk -= rate * gradient *
// x_j * (sum_k - v_jk * x_j), where sum_k is the row's sum of v_jk * x_j.
func (r sgd) StepFactors(state []float32, n int, index []uint32, values, sums []float32, gradient float32) {
	linalg.FactorsSGD(state[:n], index, values, sums, gradient, float32(r.rate))
}

// Combine moves each weight by the mean change of the workers that touched it, and then shrinks the regularized ones.
//
// The shrinking is an implicit step on the L2 penalty, which is stable at any strength. It divides a weight by
//
//	1 + Steps·p.rate·f²·p.shares[m]
//
// Steps is the mean rows of a worker, p.rate the learning rate times the L2 strength, and f the key's own factor on the
// penalty (round.Factors), or 1. m is the number of workers that touched the key. The mean over m workers moves a rare
// key further for each row than a frequent one, so p.shares penalizes it more to match: of W workers, shares[m] is
// (W+1)/(m+1), and shares[0] is W. If each worker touches the key independently with probability q, the mean applies
// the fraction P(m>0)/E(m) of the summed gradients. shares[m]/W has that expectation for every q, so the gradient and
// the penalty balance at the optimum.
func (r sgd) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	linalg.AddMean(dst, src, change, touched)
	if p := r.penalty; p.rate > 0 {
		round.Factors.eachRun(penalized, func(lo, hi int) {
			linalg.Shrink(dst[lo:hi], touched[lo:hi], round.Factors.SquareTimes(lo, round.Steps*p.rate), p.shares)
		})
	}
}

// cooledSGD is sgd whose servers apply a falling share of the workers' changes in the last rounds. The model is then an
// average over many batches, and not mostly a fit to the last one. The workers' own steps keep their rate.
type cooledSGD struct {
	sgd
	rounds int64 // the number of rounds in the run
}

// atRound returns the share of the changes that a round applies, and the rule whose penalty is reduced to match. The
// cooldown schedule falls from 1.2 to 0 in the last third of the run, so the share is 1 until about 72% of the run.
func (r cooledSGD) atRound(round int64) (share float64, rule sgd) {
	share = min(1, Schedule{Kind: "cooldown", Rounds: r.rounds}.At(min(round, r.rounds-1)))
	r.penalty.rate *= share
	return share, r.sgd
}

func (r cooledSGD) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	// Turn is the position in the run, in rounds from 0.
	share, rule := r.atRound(round.Turn)
	if share < 1 {
		change = slices.Clone(change) // it belongs to the caller
		linalg.Scale(change, float32(share))
	}
	rule.Combine(dst, src, change, touched, round, penalized)
}

// gradientSGD is gradient descent with the round's mean gradient.
type gradientSGD struct{ gradientRule }

func (gradientSGD) Slots() int { return 1 }

// Combine takes one step with the round's mean gradient g: w -= rate · g.
func (r gradientSGD) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	// update applies the schedule, weight decay and clipping, and calls the kernel for spans of keys. s.mean turns
	// their summed gradients, s.sums, into g.
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		linalg.GradientDescent(dst[s.lo:s.hi], s.weights[s.lo:s.hi], s.sums, touched[s.lo:s.hi], s.mean, float32(s.rate))
	})
}
