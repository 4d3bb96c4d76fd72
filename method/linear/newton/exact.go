package newton

import (
	"math"

	"parley/internal/linalg"
	"parley/ps/optim"
)

// This file computes the Newton steps of a GLM from the exact Hessian, which suits models with few parameters (keys).
// Workers then push the whole matrix with the gradient, and one range has all keys. GLM.Gather passes the sums to
// gatherExact, and after each accepted point stepExactly solves for the next step by a Cholesky factorization. So each
// trial point costs a single pass.
//
// A GLM is Newton's method for a linear model. Its objective is the mean loss plus an L2 penalty on the first
// g.Penalized keys. Key i has the strength g.Factors.SquareTimes(i, l2), which is l2 times the square of its factor, if
// there are factors. The prior (slotStart) is the weights that the penalty pulls towards: 0, or those of a warm start.
// A slot is a vector with a float for each key, and the Hessian's rows are the slots from slotExact on. The trial point
// is the weights that a pass evaluates, and a line search accepts or rejects it.
//
//   - g.predicted is the change of the objective that the Newton step predicts, and so is negative. g.threshold() is
//     the largest decrease that the stopping rule finds negligible. It is usually the squared tolerance times what the
//     objective has fallen so far.
//   - g.damping, in units of the mean loss, is for classifiers. Their losses are nearly linear far from the decision
//     boundary, so a row there has no curvature, and a plain Newton step could throw it far across. Workers therefore
//     add damping·c to each row's second derivative. c is the mean square of the row's values, times a function that
//     falls with its distance from the boundary: 1/(1 + |margin|) for the logistic loss, where the margin is the row's
//     linear prediction. That changes the steps, but neither the gradient nor the optimum.
//   - g.Barrier is the damping of the first pass. If it is 0, the job is never damped.
//   - g.NullLoss is the mean loss of a model with only a bias, above that of a perfect model. It bounds the damping.
//   - g.Rows is the effective number of training rows, which turns a mean over the rows into their sum.

// hessianJitter is the relative increase of the exact Hessian's diagonal. At four times the relative rounding error of
// a float32, it covers the errors of the workers' sums, which could otherwise make the matrix indefinite.
const hessianJitter = 1.0 / (1 << 22)

// gatherExact takes the workers' sums at a trial point: the gradient followed by the Hessian, the loss, and the sample
// weight, by which it divides them to get means. slotProduct gets the gradient of the loss alone, and slotResidual that
// of the objective.
func (g *GLM) gatherExact(sums []float32, loss, weight float64) {
	g.loss = loss
	g.weight = max(weight, math.SmallestNonzeroFloat64)
	scale := 1 / g.weight
	// With these last arguments, MeanGradient adds no penalty, and only multiplies the sums by scale.
	g.MeanGradient(g.Slot(slotProduct), sums, scale, nil, 0)
	g.MeanGradient(g.State[slotExact*g.Keys:][:g.Keys*g.Keys], sums[g.Keys:], scale, nil, 0)
	// g.Penalty() is the current L2 strength, and Round converts to float32.
	linalg.Round(g.Slot(slotResidual), g.penalizedGradient(g.Penalty()))
}

// penalizedGradient returns the gradient of the objective at the trial point.
func (g *GLM) penalizedGradient(l2 float64) []float64 {
	gradient := linalg.Doubles(g.Slot(slotProduct))
	for i, distance := range g.fromPrior() {
		gradient[i] += float64(g.Factors.SquareTimes(i, l2) * distance)
	}
	return gradient
}

// fromPrior returns how far the penalized keys of the trial point are from the prior.
func (g *GLM) fromPrior() []float64 {
	distance := linalg.Doubles(g.Slot(optim.SlotTrialPoint)[:g.Penalized])
	linalg.AddScaled(distance, linalg.Doubles(g.Slot(slotStart)[:g.Penalized]), -1)
	return distance
}

// hessian returns the Hessian of the loss, with its diagonal raised by the fraction margin.
func (g *GLM) hessian(margin float64) []float64 {
	n := g.Keys
	h := linalg.Doubles(g.State[slotExact*n:][:n*n])
	for i := range n {
		h[i*n+i] *= 1 + margin
	}
	return h
}

// stepExactly takes an exact Newton step from the point that was just accepted. totals has the sums of GLM.Sum, of
// which termBiases is the squared gradient of the biases. Near the optimum, an information criterion may first change
// the penalty (criterion.go).
func (g *GLM) stepExactly(totals []float64) {
	decrease := g.solve(g.Penalty())
	// Damping shortens the step, so decrease may underestimate what is left to gain. If the damping dominates the
	// Hessian, that can be as much as the geometric mean of the two. With a slope s and c near 1, decrease is then
	// about s²/damping. So the geometric mean is about |s|, which a linear loss gains when the margins move by 1.
	left := max(decrease, math.Sqrt(decrease*g.damping))
	// converged requires that left is negligible, and in the final fit also that the gradient of the biases is, so that
	// the mean prediction matches the mean label.
	near := g.converged(left, totals[termBiases])
	// This holds only if the job leaves the L2 strength to the criterion, and little is left to gain with the present
	// one. Another strength moves the optimum, so the step is solved again.
	if g.shouldSelectPenalty(left) {
		changed := g.selectPenalty(totals)
		if changed {
			decrease = g.solve(g.Penalty())
			near = false
		}
	}
	g.predicted = -decrease
	g.lowerDamping()
	if near {
		// The fit has converged. Otherwise the line search makes the step the next trial point.
		g.end()
		return
	}
	g.startLineSearch()
}

// Damping adds curvature to each row (objective.Barrier), which shortens Newton steps while the optimum is far away.
// More of it costs passes by short steps, and less by rejected ones.
const (
	// The target of the damping is dampingShare of the predicted decrease, much as an interior point method ties its
	// barrier to the duality gap.
	dampingShare = 0.05
	// A rejected step multiplies the damping by dampingRise.
	dampingRise = 3
	// An accepted step multiplies it by dampingFall, or lowers it further if the predicted decrease is already very
	// small, but never below the target.
	dampingFall = 0.3
)

func (g *GLM) targetDamping() float64 { return dampingShare * min(g.NullLoss, -g.predicted) }

// raiseDamping follows a rejected step. A loss without a barrier is never damped.
func (g *GLM) raiseDamping() {
	if g.Barrier > 0 {
		g.damping = min(g.NullLoss, dampingRise*max(g.damping, g.targetDamping()))
	}
}

// lowerDamping follows an accepted step.
func (g *GLM) lowerDamping() {
	if g.Barrier > 0 {
		// The floor is too small to matter. It is below the negligible decrease, and all rows together get a curvature
		// of at most Rows·(0.01/Rows)·c = 0.01·c from it. One row on the boundary has 0.25 under the logistic loss.
		harmless := min(dampingFall*g.threshold(), 0.01/g.Rows)
		g.damping = max(min(dampingFall*g.damping, dampingRise*-g.predicted), g.targetDamping(), harmless)
	}
}

// solve sets slotStep to the Newton step, and returns the decrease that it predicts.
//
// Rounding can give the Hessian of nearly collinear features negative eigenvalues. If one of them nearly cancels the
// penalty, the matrix can still be factored, but the step is huge and the loss that it predicts is meaningless. So the
// margin also grows while the curvature along the step is less than half of the penalty's.
func (g *GLM) solve(l2 float64) float64 {
	n := g.Keys
	for margin := hessianJitter; margin <= 1e6; margin *= 8 {
		factor := g.hessian(margin)
		for i := range n {
			if at := &factor[i*n+i]; i < g.Penalized && l2 > 0 {
				*at += g.Factors.SquareTimes(i, l2)
			} else if *at == 0 { // a column without values, which never moves
				*at = 1
			}
		}
		// Factor replaces the matrix by its Cholesky factor L. It lists the columns whose pivots are not clearly
		// positive, and the matrix is then tried again with a larger margin.
		dependent := linalg.LowerTriangle(factor, n).Factor(hessianJitter / 4)
		if dependent != nil {
			continue
		}
		// With H = L·Lᵀ and the gradient g, the first solve gives L⁻¹·g, whose squared norm is the curvature along the
		// step. The second gives H⁻¹·g, the negative of the step.
		step := g.penalizedGradient(l2)
		linalg.SolveFactor(factor, step)
		curvature := linalg.Dot(step, step)
		ofPenalty := 0.0
		linalg.SolveTransposed(factor, step)
		for i, x := range step {
			g.Slot(slotStep)[i] = float32(-x)
			if i < g.Penalized {
				ofPenalty += float64(g.Factors.SquareTimes(i, l2) * float64(x*x))
			}
		}
		// A Newton step lowers a quadratic by half of the curvature along it.
		if !(curvature < ofPenalty/2) {
			return curvature / 2
		}
	}
	return 0 // the Hessian is not finite
}
