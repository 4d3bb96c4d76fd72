package quasinewton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/record"
	"parley/ps/optim"
)

// path decides which objective the solver minimizes, and when it has converged. Its state is the same on all ranges.
//
// For each fold it lowers the L2 strength level by level, as soon as the validation loss has settled, until that no longer
// falls. The final fit then has all rows, and descends to its strength by one level in each step.
type path struct {
	*Method
	task
	passes int
	level  int     // in Strengths
	chosen float64 // the strength of the final fit
	stalls int     // consecutive line searches that have failed

	objective  float64            // at the accepted point
	dispersion float64            // estimated from its residuals
	gain       float64            // its decrease since the fit began
	decrement  float64            // the decrease that the last gradient promises, by the diagonal of the Hessian
	steps      int                // since the objective last changed
	decreases  [maxWindow]float64 // by the last of these steps, the latest first
	validation float64            // the mean validation loss at the accepted point
	// The mean training and validation loss at the end of the level before.
	lossBefore, validationBefore float64

	losses []float64 // the mean validation loss at each level of this fold
	totals []float64 // the summed validation loss of the completed folds
	weight float64   // of their rows
}

func newPath(m *Method) *path {
	n := len(m.Strengths)
	return &path{Method: m, task: task{fold: min(1, m.folds)}, losses: make([]float64, n), totals: make([]float64, n)}
}

func (p *path) fields() record.Fields {
	return record.Fields{p.task.fields(), &p.passes, &p.level, &p.chosen, &p.stalls, &p.objective, &p.gain, &p.steps, p.decreases[:],
		&p.decrement, &p.dispersion, &p.validation, &p.lossBefore, &p.validationBefore, p.losses, p.totals, &p.weight}
}

// strength returns the current L2 strength, in addition to the job's own.
func (p *path) strength() float64 {
	if p.level < len(p.Strengths) {
		return max(p.chosen, p.Strengths[p.level])
	}
	return p.chosen
}

func (p *path) objectiveOf(pass *passSums) float64 {
	return pass.loss/pass.weight + pass.trial[termPenalty] + float64(p.strength()/2*pass.trial[termDistance])
}

// action is what the solver does after it has accepted a point.
type action int

const (
	takeStep   action = iota
	reevaluate        // the rows or the loss have changed, or the task is over
	startOver         // from the prior
)

// advance takes an accepted point. stepped is false if it was only evaluated again.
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
	p.dispersion = pass.squaredGradients / max(pass.biasCurvature[0], math.SmallestNonzeroFloat32)
	var next action
	if p.fold > 0 {
		next = p.search(pass)
	} else {
		next = p.converge(pass)
	}
	p.objective = p.objectiveOf(pass)
	p.gain += objective - p.objective
	if next == startOver {
		p.gain = 0
	}
	return next
}

func (p *path) enter(level int) { p.level, p.steps, p.stalls = level, 0, 0 }

// stuck reports whether even a step without history has failed, as it does when only rounding errors are left.
func (p *path) stuck() bool { return p.stalls >= 2 }

const (
	// A fit has converged when its last steps have gained less than errorShare of the standard error of the loss. That
	// threshold stays between leastShare and mostShare of the whole gain. Intermediate fits need only roughShare.
	errorShare, leastShare, mostShare, roughShare = 0.04, 1e-4, 5e-4, 1e-3
	// These steps are a third of all, so that slow convergence is not mistaken for the end.
	minWindow, maxWindow = 2, 32
	// The mean prediction of each output may differ from the mean label by errorShare of its standard error, within these shares of it.
	leastBias, mostBias = 5e-4, 2.5e-3
	// The corner of the pinball loss is narrowed in stages, down to this share of the loss or of its first width.
	lastWidth, lastStage = 0.02, 10
)

// converge continues the final fit.
func (p *path) converge(pass *passSums) action {
	if p.strength() > p.chosen {
		if p.steps > 0 || p.stuck() {
			p.enter(p.level + 1)
		}
		return takeStep
	}
	narrows := p.Smoothing > 0 && p.stage < lastStage && param.SmoothingAt(p.Smoothing, p.stage) > lastWidth*min(p.objective, p.Smoothing)
	threshold := p.negligible()
	if narrows {
		threshold = max(threshold, roughShare*p.scale(p.objective))
	}
	switch converged := p.steps >= minWindow && p.recentDecrease() <= threshold && p.calibrated(pass); {
	case !converged && !p.stuck():
		return takeStep
	case narrows:
		p.stage++
		p.enter(p.level)
	case !p.stationary(): // if that stays so, the job ends with the warning that it has used all its epochs
		return takeStep
	default:
		p.over = true
	}
	return reevaluate
}

// stationary reports whether the gradient is small, so that small steps mean convergence and not a stall. The bound is
// loose, since correlated columns promise the same decrease many times.
func (p *path) stationary() bool {
	const share, roundingErrors = 0.05, 1e5
	return p.decrement <= max(share*max(p.gain, p.noise(p.objective)), roundingErrors*p.roundingError())
}

func (p *path) recentDecrease() float64 {
	return linalg.Sum(p.decreases[:min(p.steps, max(minWindow, min(maxWindow, p.steps/3)))])
}

// calibrated reports whether the mean predictions are the mean labels.
func (p *path) calibrated(pass *passSums) bool {
	most := mostBias * max(1, min(8, float64(len(p.Means))/8)) // the largest of many errors is larger
	for k, mean := range p.Means {
		bound := max(leastBias*mean, min(most*mean, errorShare*math.Sqrt(mean*p.noise(p.objective))))
		if math.Abs(pass.biasGradient[k]) > bound*pass.weight {
			return false
		}
	}
	return true
}

// scale returns what changes of a loss are compared with: the gain, or for a nearly perfect fit what is left of the loss.
func (p *path) scale(loss float64) float64 {
	gain := p.gain
	switch {
	case p.Dispersion == 0:
		gain = min(gain, loss)
	case p.Deviance > 0: // the loss of counts has an arbitrary constant
		gain = min(gain, 5*p.Rows*p.noise(loss))
	default:
		gain = min(gain, 30*loss)
	}
	return max(gain, p.noise(loss))
}

// negligible returns the largest decrease of the objective that does not matter.
func (p *path) negligible() float64 {
	scale, standardError := p.scale(p.objective), p.noise(p.objective)*math.Sqrt(p.Rows/2)
	if p.Thorough || p.folds != 1 { // passes are cheap, or the job asks for one optimum
		standardError = 0
	}
	return max(leastShare*scale, min(mostShare*scale, errorShare*standardError), p.roundingError())
}

// roundingError returns the change of the objective that float32 weights cannot resolve.
func (p *path) roundingError() float64 { return 1e-14 * max(p.NullLoss, math.Abs(p.objective)) }

// noise returns twice the expected decrease of a mean loss from one useless parameter.
func (p *path) noise(loss float64) float64 {
	switch {
	case p.Dispersion == 0:
		return 2 * loss / p.Rows
	case p.Deviance > 0:
		return max(1e-9*p.Dispersion, min(p.Dispersion, p.dispersion)) / p.Rows
	}
	return p.Dispersion / p.Rows
}

func (p *path) progress() optim.Progress {
	progress := optim.Progress{Objective: p.objective, Fold: p.fold}
	if p.fold == 0 && p.steps >= minWindow && p.Smoothing == 0 {
		progress.Measure, progress.Threshold = p.recentDecrease(), p.negligible()
	}
	return progress
}
