package quasinewton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/storage/record"
	"parley/method/linear/lbfgs"
	"parley/method/linear/penalty"
	"parley/ps/optim"
)

// This file decides when the L-BFGS fit of a linear model has converged. The objective is the mean training loss plus
// the penalties. Each pass over the rows evaluates a trial point, and passSums has its totals. If the line search
// accepts that point, it counts as a step. The prior is the weights that the L2 penalty pulls towards: 0, or those of a
// warm start. g is the gradient, and P the diagonal approximation of the inverse Hessian. The model has one output, or
// one for each class, each with a bias.
//
// Of the embedded task, fold is the held-out fold, or 0 in the final fit, and over ends training. Capitalized fields
// are settings, which package choice derives from the job and the data. Three of them tell the losses apart:
//
//   - Dispersion is the factor between a loss and a negative log-likelihood. It is 0 for the squared loss, where that
//     factor is estimated from the residuals.
//   - Deviance is above 0 only for losses whose dispersion falls as the fit improves, such as those of counts.
//   - Smoothing is the first width over which the corner of the pinball loss is rounded, and 0 for a loss without
//     stages.

// path follows the regularization path: it decides which objective the solver minimizes, and when it has converged.
// Every range has an identical copy, whose advance the solver calls for each accepted point.
//
// A level is one of the decreasing L2 strengths in Strengths. For each validation fold, path moves to the next level as
// soon as the validation loss has settled, until that loss no longer falls. The final fit then uses all rows. If it
// starts from scratch, it descends one level per step until it reaches the chosen strength. This file has the
// final fit, and search.go the folds.
type path struct {
	*Method
	task           // the next pass; solver.task fills in refresh and postponed
	passes int     // the passes so far, in all folds and with the rejected ones
	level  int     // the current index into Strengths; len(Strengths) if only chosen applies
	chosen float64 // the L2 strength that the search chose for the final fit; 0 before that, and without a search
	stalls int     // consecutive line searches that have failed

	objective  float64            // the objective at the accepted point
	dispersion float64            // the dispersion at that point, estimated as Σ gradient² / Σ second derivative
	gain       float64            // the total decrease of the objective since the fit began
	decrement  float64            // g·P·g/2: the decrease that a Newton step with a diagonal Hessian predicts
	steps      int                // the steps accepted since the objective last changed
	decreases  [maxWindow]float64 // what the most recent steps decreased the objective by, latest first

	// The rest is the state of the search.
	validation       float64         // the mean validation loss at the accepted point
	lossBefore       float64         // the mean training loss at the end of the previous level
	validationBefore float64         // the mean validation loss at that time
	levels           *penalty.Search // the validation losses at the end of each level
}

// newPath returns a path at level 0 of the first fold, or of the final fit if there is no search. m.folds is the number
// of validation folds, and 0 without a search.
func newPath(m *Method) *path {
	levels := penalty.Path{Strengths: m.Strengths, Usual: m.Usual, Rough: true}
	return &path{Method: m, task: task{fold: min(1, m.folds)}, levels: penalty.NewSearch(levels, m.NewtonSettings)}
}

// fields lists the state in the order in which checkpoints store it.
func (p *path) fields() record.Fields {
	return record.Fields{p.task.fields(), &p.passes, &p.level, &p.chosen, &p.stalls,
		&p.objective, &p.gain, &p.steps, p.decreases[:], &p.decrement, &p.dispersion,
		&p.validation, &p.lossBefore, &p.validationBefore, p.levels.Losses, p.levels.Totals, &p.levels.Weight}
}

// strength returns the L2 strength that the path currently adds to the job's own penalties.
func (p *path) strength() float64 {
	if p.level < len(p.Strengths) {
		return max(p.chosen, p.Strengths[p.level])
	}
	return p.chosen
}

// objectiveOf returns the objective at a pass's trial point: the mean training loss, the job's own penalties, and the
// path's penalty at its current strength. The ranges have summed the job's penalties (termPenalty) and the squared
// distance from the prior (termDistance).
func (p *path) objectiveOf(pass *passSums) float64 {
	return pass.loss/pass.weight + pass.trial[termPenalty] + float64(p.strength()/2*pass.trial[termDistance])
}

// action is what the solver does after it has accepted a point.
type action int

const (
	takeStep   action = iota // compute a new search direction
	reevaluate               // evaluate the same point again, since the rows or the loss changed or training is over
	startOver                // restart from the prior, without history
)

// advance records a newly accepted point, and decides what the solver does next. stepped is false if the pass only
// evaluated the previous point again.
func (p *path) advance(pass *passSums, stepped bool) action {
	objective := p.objectiveOf(pass)
	if stepped {
		copy(p.decreases[1:], p.decreases[:])
		p.decreases[0] = p.objective - objective
		p.gain += p.decreases[0]
		p.steps++
		p.stalls = 0
	}
	p.objective = objective
	// These are the sums of the training rows' squared gradients and second derivatives, for the first output.
	p.dispersion = pass.squaredGradients / max(pass.biasCurvature[0], math.SmallestNonzeroFloat32)
	var next action
	if p.fold > 0 {
		next = p.search(pass)
	} else {
		next = p.converge(pass)
	}
	// The decision may have changed the strength, and with it the objective at the same point.
	p.objective = p.objectiveOf(pass)
	p.gain += objective - p.objective
	if next == startOver {
		p.gain = 0
	}
	return next
}

// enter begins to minimize a new objective, at the given level.
func (p *path) enter(level int) {
	p.level = level
	p.steps = 0
	p.stalls = 0
}

// stuck reports whether two line searches in a row have failed. The first failure drops the history, so even a
// preconditioned gradient step has failed, as happens when only rounding errors are left.
func (p *path) stuck() bool { return p.stalls >= 2 }

// A fit has converged when its recent steps together decreased the objective by less than a threshold. Smaller values
// of these constants cost more passes, and larger ones leave the model further from the optimum.
const (
	// errorShare is the threshold as a fraction of the loss's standard error, since sampling noise hides anything
	// smaller.
	errorShare = 0.04
	// leastShare and mostShare clamp that threshold, as fractions of path.scale.
	leastShare = 1e-4
	mostShare  = 5e-4
	// roughShare is the looser fraction of path.scale for intermediate fits, whose weights are not the result.
	roughShare = 1e-3
)

// maxWindow is the most steps that count as recent (lbfgs.RecentDecrease). It is the length of path.decreases, and so
// part of the format of checkpoints.
const maxWindow = 32

// At the optimum, each output's mean prediction equals its mean label. Convergence allows a difference of errorShare of
// that mean's standard error, clamped between these fractions of the mean. They trade passes against calibration.
const (
	leastBias = 5e-4
	mostBias  = 2.5e-3
)

// converge decides the next action of the final fit. The fit descends to the chosen strength, narrows the smoothing of
// the pinball loss if there is one, and ends when it has converged.
func (p *path) converge(pass *passSums) action {
	if p.strength() > p.chosen {
		if p.steps > 0 || p.stuck() {
			p.enter(p.level + 1)
		}
		return takeStep
	}
	// stage counts how often the smoothing has been narrowed, each time to a quarter. narrows says that it will be
	// again.
	narrows := p.Narrows(p.stage, p.objective, false)
	measure, threshold := p.stoppingRule()
	if narrows {
		measure = p.recentDecrease()
		threshold = max(p.negligible(), roughShare*p.scale(p.objective))
	}
	converged := p.steps >= lbfgs.MinWindow && measure <= threshold && p.calibrated(pass.biasGradient, pass.weight)
	switch {
	case !converged && !p.stuck():
		return takeStep
	case narrows:
		p.stage++
		p.enter(p.level)
	// Small steps with a large gradient are a stall. If it persists, the job uses up its epochs and warns that it has
	// not converged.
	case !p.stationary():
		return takeStep
	default:
		p.over = true
	}
	return reevaluate
}

// stoppingRule returns a measure of what the fit can still gain, and the threshold at which it has converged. Tolerance
// is run.tolerance if the job asks for the exact optimum. With 0, the fit ends sooner, when more steps would hardly
// change its predictions.
func (p *path) stoppingRule() (measure, threshold float64) {
	if p.Tolerance == 0 {
		return p.recentDecrease(), p.negligible()
	}
	// Near the optimum the objective is quadratic, so an error of Tolerance in the weights, relative to how far they
	// have moved, costs Tolerance² of the gain. Both the decrease that the gradient predicts and the last one that was
	// observed must be that small, since either alone underestimates what is left when columns are correlated.
	gain := max(p.gain, p.noise(p.objective))
	if p.Dispersion == 0 { // fitting one huge label gains so much that the errors of all others would look negligible
		gain = min(gain, 1000*p.objective)
	}
	measure = max(p.decrement, p.decreases[0])
	// Along directions that hardly change any prediction, the gradient may shrink too slowly to get there. The fit then
	// ends when a full window of steps has gained less than flatShare of the gain.
	const flatShare = 1e-9
	if p.steps >= maxWindow && linalg.Sum(p.decreases[:]) <= flatShare*gain {
		measure = 0
	}
	return measure, max(float64(p.Tolerance*p.Tolerance)*gain, p.roundingError())
}

// savesPasses reports whether the job gives up the last digits of its optimum for fewer passes. Only a search with a
// single fold does, which means large data. Otherwise passes are cheap, or the job has fixed its penalty and expects
// that exact optimum.
//
// Thorough says that the model is small, so that passes are cheap. OneFold says that the job has taken its penalty from
// an earlier one, and would otherwise have searched with a single fold.
func (p *path) savesPasses() bool { return !p.Thorough && (p.folds == 1 || p.OneFold) }

// endIfLittleIsLeft takes the decrement at the point that the last pass has accepted, and ends the final fit if that
// shows it to have converged. The decrement is known only two rounds after the pass, since it is a sum over all
// parameters. Without it, converge needs two more steps, and so two passes, to see that steps gain little.
//
// The estimate of what is left assumes that the decrement goes on falling by the same ratio with each step. The gains
// of all further steps are then a geometric series. It begins with what the last step has gained, or was predicted to
// if that is more, because a diagonal Hessian may misjudge correlated columns in either direction.
func (p *path) endIfLittleIsLeft(decrement float64, calibrated bool) {
	// Above this ratio the fit converges slowly, as along nearly collinear columns, and the series says little.
	const mostRatio = 0.25
	before := p.decrement
	p.decrement = decrement
	// With fewer steps, the earlier decrement may belong to other rows or another strength.
	final := p.fold == 0 && p.strength() <= p.chosen && p.steps >= lbfgs.MinWindow
	if !final || !p.savesPasses() || p.Tolerance > 0 || p.Smoothing > 0 || !calibrated {
		return
	}
	ratio := decrement / before
	left := max(p.decreases[0], before) * ratio / (1 - ratio)
	p.over = ratio <= mostRatio && left <= mostShare*p.scale(p.objective)
}

// stationary reports whether the gradient is small enough that small steps mean convergence rather than a stall. The
// predicted decrease must be at most 5% of the gain so far, or be explained by rounding errors. The bound is loose
// because a diagonal Hessian counts the same decrease once for each of several correlated columns.
func (p *path) stationary() bool {
	const share = 0.05
	const roundingErrors = 1e5 // a wide margin, since a fit that fails this test goes on until its epochs are used up
	return p.decrement <= max(share*max(p.gain, p.noise(p.objective)), roundingErrors*p.roundingError())
}

// recentDecrease returns what the recent steps have together decreased the objective by.
func (p *path) recentDecrease() float64 {
	return lbfgs.RecentDecrease(p.decreases[:], p.steps)
}

// calibrated reports whether each output's mean prediction is close to its mean label. Their difference is the gradient
// of the bias divided by weight, the total weight of the rows over which it is summed. Means has the mean labels, and is
// empty if the optimum need not match them.
func (p *path) calibrated(biasGradient []float64, weight float64) bool {
	// The worst of many classes is further off, so allow up to 8 times as much.
	most := mostBias * max(1, min(8, float64(len(p.Means))/8))
	for k, mean := range p.Means {
		// A label's variance is taken as its mean times the dispersion, so the root is the mean's standard error.
		bound := max(leastBias*mean, min(most*mean, errorShare*math.Sqrt(mean*p.noise(p.objective))))
		if math.Abs(biasGradient[k]) > bound*weight {
			return false
		}
	}
	return true
}

// scale returns the quantity to which tolerances on the loss are relative. It is normally the gain, the decrease since
// the fit began. For a nearly perfect fit the gain dwarfs the remaining loss, so it is capped at a multiple of that
// loss; the factors are tuned, and trade passes against accuracy. It is never below the sampling noise.
func (p *path) scale(loss float64) float64 {
	gain := p.gain
	switch {
	case p.Dispersion == 0:
		gain = min(gain, loss)
	case p.Deviance > 0: // count losses have an arbitrary offset, so use the dispersion, which is Rows·noise
		gain = min(gain, 5*p.Rows*p.noise(loss))
	default:
		gain = min(gain, 30*loss)
	}
	return max(gain, p.noise(loss))
}

// negligible returns the convergence threshold: the largest decrease of the objective that counts as no progress.
func (p *path) negligible() float64 {
	// For normal errors, one row's loss has the standard deviation dispersion/√2, so the mean loss has the standard
	// error dispersion/√(2·Rows), which equals noise·√(Rows/2).
	scale := p.scale(p.objective)
	standardError := p.noise(p.objective) * math.Sqrt(p.Rows/2)
	if !p.savesPasses() { // the fit then does not stop at the sampling noise
		standardError = 0
	}
	return max(leastShare*scale, min(mostShare*scale, errorShare*standardError), p.roundingError())
}

// roundingError returns the smallest change of the objective that float32 weights can resolve. Near the optimum the
// objective is quadratic, so their relative precision of about 1e-7 is squared. NullLoss gives the scale if the
// objective is near 0: it is how far the mean loss of the null model, which has only biases, lies above that of a
// perfect one.
func (p *path) roundingError() float64 { return 1e-14 * max(p.NullLoss, math.Abs(p.objective)) }

// noise returns dispersion / rows, the scale of the mean loss's sampling noise: by Wilks' theorem, fitting one useless
// parameter lowers the mean training loss by half of this on average. The dispersion of the squared loss is the
// residual variance, 2·loss. For counts it is estimated from the fit, up to that of the null model. Rows is the
// effective number of training rows.
func (p *path) noise(loss float64) float64 {
	switch {
	case p.Dispersion == 0:
		return 2 * loss / p.Rows
	case p.Deviance > 0:
		return max(1e-9*p.Dispersion, min(p.Dispersion, p.dispersion)) / p.Rows
	}
	return p.Dispersion / p.Rows
}

// progress returns what is displayed of the fit: the objective and, where they are meaningful, the state of the stopping
// rule and the estimated fraction of the passes that is done.
func (p *path) progress() optim.Progress {
	progress := optim.Progress{Objective: p.objective, Fold: p.fold}
	if p.fold == 0 && p.steps >= lbfgs.MinWindow && p.Smoothing == 0 {
		progress.Measure, progress.Threshold = p.stoppingRule()
	}
	const manyRows = 1e6 // with fewer, the number of passes varies more, and nobody waits long
	if p.folds == 1 && p.Rows >= manyRows && p.Smoothing == 0 && p.Tolerance == 0 {
		progress.Done = float64(p.passes) / float64(p.passes+p.expectedPasses())
	}
	return progress
}

// expectedPasses estimates how many more passes a job with a single validation fold takes, for the display of the time
// left. The search takes about one pass for each strong level and two for each further one, and ends a level beyond the
// usual strength. The final fit takes about three.
func (p *path) expectedPasses() int {
	const finalPasses = 3
	switch {
	case p.over:
		return 0
	case p.fold == 0:
		return max(1, finalPasses-1-p.steps, p.steps/3)
	}
	// The levels up to the index Strong rarely overfit, and Usual is that of a typical best strength.
	return max(0, p.Strong-p.level) + 2*max(1, p.Usual+2-max(p.level, p.Strong)) + finalPasses
}
