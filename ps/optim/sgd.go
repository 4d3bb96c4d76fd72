package optim

import (
	"slices"

	"parley/internal/linalg"
)

// This file has three forms of stochastic gradient descent, which implement Rule and which New chooses among. With sgd
// and cooledSGD, a worker takes a step for each row on its own copy of the weights, and the server combines the
// workers' changes. With gradientSGD, workers push gradients and the server takes the step.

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
// x_j * (sum_k - v_jk * x_j).
func (r sgd) StepFactors(state []float32, n int, index []uint32, values, sums []float32, gradient float32) {
	linalg.FactorsSGD(state[:n], index, values, sums, gradient, float32(r.rate))
}

// Combine moves each weight by the mean change of the workers that touched it, and then shrinks the regularized ones.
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

// atRound returns the share of the changes that a round applies, and the rule whose penalty is reduced to match.
func (r cooledSGD) atRound(round int64) (share float64, rule sgd) {
	share = min(1, Schedule{Kind: "cooldown", Rounds: r.rounds}.At(min(round, r.rounds-1)))
	r.penalty.rate *= share
	return share, r.sgd
}

func (r cooledSGD) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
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
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		linalg.GradientDescent(dst[s.lo:s.hi], s.weights[s.lo:s.hi], s.sums, touched[s.lo:s.hi], s.mean, float32(s.rate))
	})
}
