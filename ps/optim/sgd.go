package optim

import (
	"slices"

	"parley/internal/linalg"
)

// sgd is stochastic gradient descent at a constant learning rate.
type sgd struct {
	rate    float64
	penalty l2Step
}

func (sgd) Slots() int   { return 1 }
func (sgd) Pulled() int  { return 1 }
func (sgd) Pushed() int  { return 1 }
func (sgd) Local() bool  { return true }
func (r sgd) Lazy() bool { return r.penalty.rate == 0 }

// Step: w_j -= rate * gradient * x_j.
func (r sgd) Step(state []float32, n int, index []uint32, values []float32, gradient float32) {
	linalg.ScatterSGD(state[:n], index, values, gradient, float32(r.rate))
}

// StepRows: w_jk -= rate * gradient_k * x_j.
func (r sgd) StepRows(state []float32, n int, index []uint32, values, gradients []float32) {
	linalg.ScatterRowsSGD(state[:n], index, values, gradients, float32(r.rate))
}

// StepFactors: w_j -= rate * gradient * x_j; v_jk -= rate * gradient * x_j * (sum_k - v_jk * x_j).
func (r sgd) StepFactors(state []float32, n int, index []uint32, values, sums []float32, gradient float32) {
	linalg.FactorsSGD(state[:n], index, values, sums, gradient, float32(r.rate))
}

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
	rounds int64 // of the run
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

// Combine: w -= rate · g.
func (r gradientSGD) Combine(dst, src, change []float32, touched []uint32, round RoundInfo, penalized int) {
	r.update(dst, src, change, round, penalized, func(s keySpan) {
		linalg.GradientDescent(dst[s.lo:s.hi], s.weights[s.lo:s.hi], s.sums, touched[s.lo:s.hi], s.mean, float32(s.rate))
	})
}
