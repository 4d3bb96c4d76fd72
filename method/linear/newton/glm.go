package newton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/linear/penalty"
	"parley/ps/optim"
)

// This file has GLM, which chooses each pass of Newton's method and decides when to stop. The objective is the mean
// loss plus an L2 penalty on the first Penalized parameters (keys). The others are biases. The trial point is the
// weights that a pass evaluates, and the line search accepts or rejects it. The embedded newton has the objective at
// the start (initial) and at the accepted point (objective). Its field predicted is the change of the objective that
// the quadratic model predicts for the current step, which is a negative number.
//
// The task says what the next pass sums: the gradient with the Hessian or its Diagonal, a Product of the Hessian with a
// direction of the conjugate gradients, the ValidationLoss of a held-out fold, or nothing (Over).
//
// The branches depend on these NewtonSettings, which package choice derives from the data:
//
//   - Exact says that workers push the whole Hessian, and Damped that they may add curvature to it, beginning with the
//     amount Barrier. Thorough says that the model is small enough to resolve nearly collinear columns.
//   - Prior says that the penalty pulls towards the initial parameters, as in a warm start.
//   - Rows is the effective number of training rows, (Σw)²/Σw² for sample weights w. Dispersion is the number by which
//     a loss is divided to give a negative log-likelihood, such as 1 for the logistic loss. It is 0 for the squared
//     loss, where it is estimated from the residuals.
//   - The null model has only a bias. NullLoss is its mean loss above that of a perfect model. Deviance is half its
//     mean deviance, and is set only for losses whose dispersion falls as the fit improves, such as those of counts.
//   - Mean is the mean label, or the share of the rarest class. It is 0 if the optimum need not match it.
//   - Smoothing is above 0 for a loss, such as the pinball loss, whose corner is rounded over a width that shrinks in
//     stages. It is the first width.

// GLM is Newton's method for the linear kinds. It solves for a step with the exact Hessian
// (exact.go) or by the conjugate gradients of newton, and can choose its own L2 penalty, by
// cross-validation (crossvalidate.go, or foldSearch) or by an information criterion (criterion.go).
//
// It stops in units of the loss: when the decrease that a step predicts, half the squared Newton
// decrement (Boyd, Vandenberghe, "Convex Optimization", 9.5.1), is below tolerance² of what the
// model has gained, and the gradient of the biases is zero. Unlike the gradient norm, this does not
// depend on the units of any column.
//
// It implements optim.FullBatchOptimizer for one range. After each pass over the rows, the range calls Gather with the
// workers' sums, Sum for its share of the dot products, and Move with their totals over all ranges.
type GLM struct {
	newton                               // the vectors, the line search and the conjugate gradients
	param.NewtonSettings                 // what was derived from the data
	folds                int             // the number of folds of the cross-validation; 0 for none
	maxPasses            int             // the job's limit on passes
	dispersion           float64         // the current estimate, used by noise; recomputed, so not checkpointed
	search               *penalty.Search // the validation losses of the cross-validation; checkpoints store them
	glmState
}

// glmState is what checkpoints store of a GLM besides its vectors, its newtonState and its search. It is the same on
// all ranges.
type glmState struct {
	passes         int     // the number of passes so far
	begun          bool    // newtonState.initial is set
	level          float64 // the L2 strength is that of the settings times 10^level
	firstResidual  float64 // r·z at the start of the conjugate gradients
	selections     int     // how often the criterion has chosen a penalty
	smoothingStage int     // how often the corner of the pinball loss has been narrowed (stages.go)
	damping        float64 // the damping that workers add to the next Hessian (exact.go)
	foldsDone      int     // the number of folds that the cross-validation has completed
}

// NewGLM returns the optimizer of a range with the given number of keys. The settings must have a Solver.
func NewGLM(s Settings, keys int) *GLM {
	g := &GLM{
		newton:         newton{l2: s.L2, tolerance: s.Tolerance},
		NewtonSettings: *s.Solver,
		// s.Parts is the number of folds that the job asks for, and param.Parts the most that are supported.
		folds:     min(s.Parts, param.Parts),
		maxPasses: s.Passes,
	}
	if g.Exact {
		g.hessianKeys = keys
	}
	g.damping = g.Barrier
	g.search = g.newSearch()
	return g
}

// Shape returns how many vectors the solver keeps, how many of them workers pull, and how many sums it needs.
func (g *GLM) Shape() optim.Shape {
	// Workers pull the trial point and the accepted point. hessianKeys is 0 unless the range stores the Hessian.
	return optim.Shape{Slots: slotExact + g.hessianKeys, Pulled: 2, Terms: newtonTerms}
}

// Memory returns the state besides the vectors, which a checkpoint stores.
func (g *GLM) Memory() record.Fields {
	fields := record.Fields{g.newton.Memory(), &g.passes, &g.begun, &g.level, &g.firstResidual, &g.selections,
		g.searchFields()}
	if g.Smoothing > 0 {
		fields = append(fields, &g.smoothingStage)
	}
	if g.Damped {
		fields = append(fields, &g.damping)
	}
	return fields
}

// Part packs three settings of the next pass into one integer for the workers: the fold that it holds out (from 1, or 0
// in the final fit on all rows), the smoothing stage and the damping.
func (g *GLM) Part() int {
	return param.WithStage(g.fold(), param.WithDamping(g.smoothingStage, g.damping))
}

// These slots, vectors with a float for each parameter, follow those of newton.
const (
	slotStart = newtonSlots + iota // what the penalty pulls towards: with Prior the initial parameters, otherwise 0
	slotExact                      // with Exact, the slots from here on are the rows of the Hessian of the loss
)

const (
	// searchTolerance is the tightest tolerance for the models of the cross-validation. They are only compared, so
	// passes for more accuracy would be wasted.
	searchTolerance = 0.03
	// At convergence, the mean prediction may differ from the mean label by the fraction biasShare·tolerance. That is
	// checked apart from the loss, which hardly shows such an error if a class is rare.
	biasShare = 0.05
	// That fraction is at least leastBias, since float32 biases cannot be more accurate.
	leastBias = 1e-5
	// float32Resolution is the share of the null model's loss that rounding the weights to float32 costs: the square of
	// their relative error.
	float32Resolution = 1e-14
	// Conjugate gradients continue until the preconditioned residual r·z has fallen to this fraction of its initial
	// value. A rough step is enough, since each iteration costs a pass and the next Newton step corrects it.
	forcing = 0.1
	// thoroughForcing replaces forcing with Thorough. It resolves nearly collinear columns.
	thoroughForcing = 1e-4
)

// Penalty returns the L2 strength of the model that is being trained.
func (g *GLM) Penalty() float64 { return timesPowerOfTen(g.l2, g.level) }

// timesPowerOfTen returns x·10^power, with the same bits on all processors, unlike math.Pow.
func timesPowerOfTen(x, power float64) float64 {
	return float64(x * linalg.Exp(float64(power*math.Ln10)))
}

// Gather takes the sums of a pass, and adds the penalty to them if they are for training.
func (g *GLM) Gather(sums []float32, loss, weight float64) {
	g.passes++
	if g.passes == 1 && g.Prior {
		copy(g.Slot(slotStart), g.Slot(optim.SlotTrialPoint))
	}
	switch task := g.Task(); task {
	case param.ValidationLoss:
		g.loss = loss
		g.weight = weight
	case param.Hessian:
		g.gatherExact(sums, loss, weight)
	default:
		g.gather(sums, loss, weight, g.Penalty())
		// After a trial point, slotResidual has the gradient of the objective.
		if task != param.Product && g.Prior { // gather has added l2·w, which must be l2·(w - start)
			gradient := g.Slot(slotResidual)
			g.MeanGradient(gradient, gradient, 1, g.Slot(slotStart), -g.Penalty())
		}
	}
}

// Sum sets dst to the share that the parameters lo to hi-1 have in the sums that Move needs. To those of newton, it
// adds their distance from slotStart and the gradient of the biases.
func (g *GLM) Sum(dst []float64, lo, hi int) {
	g.newton.Sum(dst, lo, hi)
	if g.task == param.Product {
		return
	}
	x := g.Slot(optim.SlotTrialPoint)
	start := g.Slot(slotStart)
	gradient := g.Slot(slotResidual)
	for i := lo; i < hi; i++ {
		if d, r := float64(x[i])-float64(start[i]), float64(gradient[i]); i < g.Penalized {
			// SquareTimes multiplies by the square of the key's own factor on the penalty.
			dst[termDistance] += g.Factors.SquareTimes(i, float64(d*d))
		} else {
			dst[termBiases] += float64(r * r)
		}
	}
}

// Move chooses the next pass, given the totals of Sum over all parameters. After a trial point, termDistance is its
// squared distance from slotStart, and termGradient and termBiases are the squared norms of the whole gradient and of
// the biases' part. termResidual is r·z, the gradient times the preconditioned gradient.
func (g *GLM) Move(totals []float64) {
	g.dispersion = g.Dispersion
	if g.begun {
		g.dispersion = g.ResidualDispersion()
	}
	switch g.Task() {
	case param.Over:
		return
	case param.ValidationLoss:
		g.recordFoldLoss()
		return
	case param.Product:
		g.continueConjugate(totals)
	default:
		g.evaluateTrial(totals)
	}
	// The end of a minimization is not that of training if its model is to be validated, or a smoothing stage follows.
	if g.task == param.Over && g.fold() > 0 {
		g.task = param.ValidationLoss
	}
	if g.task == param.Over {
		g.nextSmoothingStage()
	}
}

// ResidualDispersion returns the null model's dispersion. For counts it is reduced by the share of the deviance
// that the features explain.
func (g *GLM) ResidualDispersion() float64 {
	if g.Deviance > 0 {
		// The floor keeps the noise, and with it the threshold for convergence, above 0 for a perfect fit.
		return float64(g.Dispersion * max(1e-4, min(1, 1-(g.initial-g.objective)/g.Deviance)))
	}
	return g.Dispersion
}

// evaluateTrial accepts the trial point and begins the next step, or backtracks.
func (g *GLM) evaluateTrial(totals []float64) {
	objective := g.loss/g.weight + float64(g.Penalty()/2*totals[termDistance])
	best := g.objective
	// iterations counts the accepted points of this minimization. Each fold, L2 level and smoothing stage has its own.
	first := g.iterations == 0
	// accepts is the Armijo condition: the objective must fall by 10⁻⁴ of linearChange, its first-order prediction.
	// The first point always passes, and so does one with a shorter gradient whose objective is equal up to rounding.
	// After a rejection, a damped loss gets more damping, and a shorter step is tried.
	if !g.accepts(objective, g.linearChange(), totals[termGradient]) {
		g.raiseDamping()
		g.backtrack(objective)
		return
	}
	if !g.begun {
		g.begun = true
		g.initial = objective
	}
	// Neither the objective nor the gradient has improved, so the step is below float32 precision.
	if !first && objective >= best && totals[termGradient] >= g.gradientNorm {
		g.end() // returns to the accepted point, and sets the task to Over
		return
	}
	g.accept(objective, totals[termGradient])
	g.firstResidual = totals[termResidual]
	switch {
	case g.Exact:
		g.stepExactly(totals)
	case !first && g.converged(max(-g.predicted, best-objective), totals[termBiases]):
		g.end() // judged by the last step, since computing the next one costs passes
	default:
		g.beginConjugate()
	}
}

// converged reports whether a decrease of the objective is negligible and, in the final fit, the mean prediction
// matches the mean label. biases is the squared norm of the biases' gradient.
func (g *GLM) converged(decrease, biases float64) bool {
	// Rounding the corner changes the loss in proportion to its width, so a later stage needs no more accuracy than a
	// small share (stageTolerance, 10⁻³) of that width.
	if g.smoothingStage > 0 {
		return decrease <= float64(stageTolerance*g.smoothingWidth())
	}
	// The gradient of a bias is the mean prediction minus the mean label. Fold 0 is the final fit, on all rows.
	if bound := g.Mean * max(leastBias, biasShare*g.tolerance); g.fold() == 0 && bound > 0 && biases > bound*bound {
		return false
	}
	return decrease <= g.threshold()
}

// threshold returns the largest decrease of the objective that is negligible.
func (g *GLM) threshold() float64 {
	tolerance := g.tolerance
	if g.fold() > 0 {
		tolerance = max(tolerance, searchTolerance)
	}
	objective := g.objective
	gain := g.initial - objective
	if g.Dispersion == 0 { // squared loss: for a near-perfect fit, use the remaining loss as the scale
		gain = min(gain, objective)
	}
	// A model that has gained next to nothing is judged against the sampling noise instead, and no decrease counts that
	// is below the precision of float32.
	return max(float64(tolerance*tolerance)*max(gain, g.noise(objective)), float32Resolution*g.NullLoss)
}

// noise returns dispersion / rows, the scale of the mean loss's sampling noise. Fitting one useless parameter lowers
// the mean training loss by half of this on average.
func (g *GLM) noise(loss float64) float64 {
	if g.Dispersion == 0 {
		return 2 * loss / g.Rows // the dispersion of the squared loss is the variance of the residuals
	}
	return g.dispersion / g.Rows
}

// continueConjugate takes one conjugate gradient step, and starts the line search once the Newton step is accurate
// enough.
func (g *GLM) continueConjugate(totals []float64) {
	// gain is by how much this step has lowered the quadratic model, and next is the new r·z. Both are 0 if only
	// rounding errors are left.
	gain, next := g.conjugateStep(totals)
	share := forcing
	if g.Thorough {
		share = thoroughForcing
	}
	// truncates says that the gain was at most 0.3 of the mean gain of the steps so far, so another is not worth a
	// pass. maxCGSteps is 250, and ends steps that might go on forever if the objective has no minimum.
	solved := g.truncates(gain) && next <= float64(share*g.firstResidual)
	if solved || next == 0 || g.cgSteps >= maxCGSteps {
		g.startLineSearch()
	}
}

// Progress reports how far training has come.
func (g *GLM) Progress() optim.Progress {
	p := optim.Progress{Objective: g.objective, Weight: g.weight, Fold: g.fold(), Auxiliary: optim.Auxiliary(g.Task())}
	if p.Fold > 0 || g.Smoothing > 0 { // more models or stages follow
		return p
	}
	g.dispersion = g.ResidualDispersion()
	// The status shows how close Measure is to Threshold. Without a Measure, it takes the last decrease of the
	// objective.
	p.Threshold = g.threshold()
	if g.Exact {
		p.Measure = -g.predicted
	}
	return p
}
