package optim

import (
	"math"

	"parley/internal/linalg"
)

// hessianJitter is added to the diagonal of the exact Hessian, as a share of it. Its float32 elements
// err by about so much, so it is not known to be positive definite without.
const hessianJitter = 1.0 / (1 << 22)

// gatherExact takes the gradient of a trial point and the Hessian. slotProduct gets the gradient
// of the loss alone, and slotResidual that of the objective.
func (g glmNewton) gatherExact(state []float32, n int, memory []float64, sums []float32, loss, weight float64, penalized int) {
	memory[newtonLoss], memory[newtonWeight] = loss, max(weight, math.SmallestNonzeroFloat64)
	scale := 1 / memory[newtonWeight]
	meanGradient(slot(state, n, slotProduct), nil, sums, scale, 0, nil, 0)
	meanGradient(state[slotExact*n:], nil, sums[n:], scale, 0, nil, 0)
	linalg.Round(slot(state, n, slotResidual), g.penalizedGradient(state, n, g.l2, penalized))
}

// penalizedGradient returns the gradient of the objective at the trial point.
func (g glmNewton) penalizedGradient(state []float32, n int, l2 float64, penalized int) []float64 {
	gradient := linalg.Doubles(slot(state, n, slotProduct))
	for i, distance := range fromPrior(state, n, penalized) {
		gradient[i] += float64(g.factors.squareTimes(i, l2) * distance)
	}
	return gradient
}

// fromPrior returns how far the penalized keys of the trial point are from the prior.
func fromPrior(state []float32, n, penalized int) []float64 {
	distance := linalg.Doubles(slot(state, n, slotTrialPoint)[:penalized])
	linalg.AddScaled(distance, linalg.Doubles(slot(state, n, slotStart)[:penalized]), -1)
	return distance
}

// hessianOf returns that of the loss, with a margin for its rounding.
func hessianOf(state []float32, n int, margin float64) []float64 {
	h := linalg.Doubles(state[slotExact*n:])
	for i := range n {
		h[i*n+i] *= 1 + margin
	}
	return h
}

// stepExactly goes on from the point that was just accepted.
func (g glmNewton) stepExactly(state []float32, n int, memory, totals []float64, penalized int) {
	decrease := g.solve(state, n, g.Penalty(memory), penalized)
	near := g.converged(memory, decrease, totals[termBiases])
	if g.shouldSelectPenalty(memory, decrease) && g.selectPenalty(state, n, memory, totals, penalized) {
		decrease, near = g.solve(state, n, g.Penalty(memory), penalized), false
	}
	if memory[newtonModel] = -decrease; near {
		g.end(state, n, memory)
		return
	}
	g.startLineSearch(state, n, memory)
}

// solve sets slotStep to the Newton step, and returns the decrease that it predicts.
func (g glmNewton) solve(state []float32, n int, l2 float64, penalized int) float64 {
	var factor []float64
	for margin := hessianJitter; ; margin *= 8 {
		if margin > 1e6 { // the Hessian has no numbers
			return 0
		}
		factor = hessianOf(state, n, margin)
		for i := range n {
			if at := &factor[i*n+i]; i < penalized && l2 > 0 {
				*at += g.factors.squareTimes(i, l2)
			} else if *at == 0 { // a column without values, which never moves
				*at = 1
			}
		}
		dependent := linalg.LowerTriangle(factor, n).Factor(hessianJitter / 4)
		if dependent == nil {
			break
		}
	}
	step := g.penalizedGradient(state, n, l2, penalized)
	linalg.SolveFactor(factor, step)
	decrease := linalg.Dot(step, step) / 2
	linalg.SolveTransposed(factor, step)
	for i, x := range step {
		state[slotStep*n+i] = float32(-x)
	}
	return decrease
}
