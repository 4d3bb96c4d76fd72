package optim

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
)

// glmNewton is Newton's method for the linear kinds. It solves for a step with the exact Hessian
// (exact.go) or by the conjugate gradients of newton, and can choose its own L2 penalty, by
// cross-validation (crossvalidate.go) or by an information criterion (criterion.go).
//
// It stops in units of the loss: when the decrease that a step predicts, half the squared Newton
// decrement (Boyd, Vandenberghe, "Convex Optimization", 9.5.1), is below tolerance² of what the
// model has gained, and the gradient of the biases is zero. Unlike the gradient norm, this does not
// depend on the units of any column.
type glmNewton struct {
	newton // whole is 0: the exact Hessian is kept here
	param.NewtonSettings
	keys   int // of the model, if Exact
	folds  int // of the cross-validation; 0 for none
	passes int // that there may be in all
	// negligible is a decrease at which it stops in place of its own rule, or 0.
	negligible float64
}

// The slots behind those of newton.
const (
	slotStart = slotHessian + iota // the parameters that training began with
	slotExact                      // and those behind it: the Hessian of the loss, if Exact
)

// The terms of a trial point.
const (
	termDistance = iota // squared, of the penalized keys from the prior
	termGradient        // its squared norm
	termResidual        // the same, by the preconditioner
	termBiases          // squared norm of the gradient of the keys without a penalty
)

// The memory behind that of newton. newtonFirst is the objective at the start.
const (
	glmPasses     = newtonMemory + iota
	glmBegun      // 1 when newtonFirst is set
	glmLevel      // the penalty is that of the settings times 10 to this power
	glmResidual   // r·z at the beginning of the conjugate gradients
	glmSelections // of a penalty by the criterion
	glmMemory
)

const (
	// searchTolerance is the finest tolerance of models that are only compared.
	searchTolerance = 0.03
	// The mean prediction may differ from the mean label by biasShare of the tolerance, and by
	// leastBias in any case, which float32 biases can still reach.
	biasShare, leastBias = 0.05, 1e-5
	// resolution is the share of the null model's loss that rounding the weights to float32 costs.
	resolution = 1e-14
	// Conjugate gradients go on until r·z has fallen to this share.
	forcing, thoroughForcing = 0.1, 1e-4
)

func (glmNewton) Memory() int  { return searchedMemory }
func (g glmNewton) Slots() int { return slotExact + g.keys }

func (g glmNewton) On(_, n int) FullBatchOptimizer {
	if g.Exact {
		g.keys = n
	}
	return g
}

func (g glmNewton) Task(memory []float64) param.FullBatchTask {
	if task := param.FullBatchTask(memory[newtonTask]); task != param.Diagonal || !g.Exact {
		return task
	}
	return param.Hessian
}

func (g glmNewton) Penalty(memory []float64) float64 { return timesPowerOfTen(g.l2, memory[glmLevel]) }

func timesPowerOfTen(x, power float64) float64 {
	return float64(x * linalg.Exp(float64(power*math.Ln10)))
}

func (g glmNewton) Gather(state []float32, n int, memory []float64, sums []float32, loss, weight float64, penalized int) {
	if memory[glmPasses]++; memory[glmPasses] == 1 && g.Prior {
		copy(slot(state, n, slotStart), slot(state, n, slotTrialPoint))
	}
	g.l2 = g.Penalty(memory)
	switch task := g.Task(memory); task {
	case param.ValidationLoss:
		memory[newtonLoss], memory[newtonWeight] = loss, weight
	case param.Hessian:
		g.gatherExact(state, n, memory, sums, loss, weight, penalized)
	default:
		g.newton.Gather(state, n, memory, sums, loss, weight, penalized)
		if task != param.Product && g.Prior {
			gradient := slot(state, n, slotResidual)
			meanGradient(gradient, slot(state, n, slotStart), gradient, 1, -g.l2, g.factors, penalized)
		}
	}
}

func (g glmNewton) Sum(dst []float64, state []float32, n, lo, hi int, memory []float64, penalized int) {
	if g.newton.Sum(dst, state, n, lo, hi, memory, penalized); g.Task(memory) == param.Product {
		return
	}
	x, start, gradient := slot(state, n, slotTrialPoint), slot(state, n, slotStart), slot(state, n, slotResidual)
	dst[termDistance] = 0
	for i := lo; i < hi; i++ {
		if d, r := float64(x[i])-float64(start[i]), float64(gradient[i]); i < penalized {
			dst[termDistance] += g.factors.squareTimes(i, float64(d*d))
		} else {
			dst[termBiases] += float64(r * r)
		}
	}
}

func (g glmNewton) Move(state []float32, n int, memory, totals []float64, penalized int) {
	if g.Deviance > 0 && memory[glmBegun] > 0 { // what the features explain of counts is no noise
		g.Dispersion = dispersionLeft(&g.NewtonSettings, memory)
	}
	switch g.Task(memory) {
	case param.Over:
		return
	case param.ValidationLoss:
		g.recordFoldLoss(state, n, memory)
		return
	case param.Product:
		g.conjugate(state, n, memory, totals)
	default:
		g.evaluateTrial(state, n, memory, totals, penalized)
	}
	if g.Task(memory) == param.Over && g.Part(memory) > 0 {
		memory[newtonTask] = float64(param.ValidationLoss)
	}
}

// dispersionLeft returns the null model's dispersion, reduced by the share of its deviance that was gained.
func dispersionLeft(s *param.NewtonSettings, memory []float64) float64 {
	return float64(s.Dispersion * max(1e-4, min(1, 1-(memory[newtonFirst]-memory[newtonValue])/s.Deviance)))
}

// evaluateTrial accepts the trial point and looks for the next step, or tries a point nearer by.
func (g glmNewton) evaluateTrial(state []float32, n int, memory, totals []float64, penalized int) {
	value := memory[newtonLoss]/memory[newtonWeight] + float64(g.Penalty(memory)/2*totals[termDistance])
	best, first := memory[newtonValue], memory[newtonPoints] == 0
	if !first && !(value <= best+float64(armijo*float64(memory[newtonShare]*2*memory[newtonModel]))) &&
		!(value <= best+float64(flatTolerance*math.Abs(best)) && totals[termGradient] < memory[newtonNorm]) {
		g.backtrack(state, n, memory, value)
		return
	}
	if memory[glmBegun] == 0 {
		memory[glmBegun], memory[newtonFirst] = 1, value
	}
	if !first && value >= best && totals[termGradient] >= memory[newtonNorm] { // the step is lost in float32
		g.end(state, n, memory)
		return
	}
	memory[newtonPoints]++
	memory[newtonValue], memory[newtonNorm], memory[glmResidual] = value, totals[termGradient], totals[termResidual]
	copy(slot(state, n, slotPoint), slot(state, n, slotTrialPoint))
	switch {
	case g.Exact:
		g.stepExactly(state, n, memory, totals, penalized)
	case !first && g.converged(memory, max(-memory[newtonModel], best-value), totals[termBiases]):
		g.end(state, n, memory) // by the last step, since finding out about the next one costs passes
	default:
		beginConjugate(state, n, memory)
	}
}

// converged reports whether a decrease of the objective is negligible, and the biases are right.
func (g glmNewton) converged(memory []float64, decrease, biases float64) bool {
	if g.negligible > 0 {
		return decrease <= g.negligible
	}
	if bound := g.Mean * max(leastBias, biasShare*g.tolerance); g.Part(memory) == 0 && bound > 0 && biases > bound*bound {
		return false
	}
	return decrease <= g.threshold(memory)
}

// threshold returns the largest decrease of the objective that is negligible.
func (g glmNewton) threshold(memory []float64) float64 {
	tolerance := g.tolerance
	if g.Part(memory) > 0 {
		tolerance = max(tolerance, searchTolerance)
	}
	value := memory[newtonValue]
	gain := memory[newtonFirst] - value
	if g.Dispersion == 0 { // a nearly perfect regression is measured by what is left
		gain = min(gain, value)
	}
	return max(float64(tolerance*tolerance)*max(gain, g.noise(value)), resolution*g.NullLoss)
}

// noise returns what one more parameter gains by chance, for a model with a mean loss, times two.
func (g glmNewton) noise(loss float64) float64 {
	if g.Dispersion == 0 {
		return 2 * loss / g.Rows
	}
	return g.Dispersion / g.Rows
}

// conjugate takes a step of conjugate gradients, and ends them if it was enough.
func (g glmNewton) conjugate(state []float32, n int, memory, totals []float64) {
	gain, next := conjugateStep(state, n, memory, totals)
	inner, share := memory[newtonInner], forcing
	if g.Thorough {
		share = thoroughForcing
	}
	solved := float64(inner*gain) <= float64(cgTruncation*-memory[newtonModel]) && next <= float64(share*memory[glmResidual])
	if solved || next == 0 || inner >= maxInner {
		g.startLineSearch(state, n, memory)
	}
}
