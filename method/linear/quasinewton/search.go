package quasinewton

import (
	"math"

	"parley/internal/linalg"
	"parley/method/linear/penalty"
)

// This file takes the solver through the search for the L2 strength. path.advance calls search for each accepted point
// while a fold of the rows is held out. The search tries a sequence of decreasing strengths, called levels, in each
// fold, and then starts the final fit with the best one. Package penalty decides which levels are tried, and which is
// best. This file decides when a level's validation loss is known well enough, which is long before its fit converges.
//
// A step is an accepted step of L-BFGS, and p.steps counts those at the current level. p.decreases has what the last
// ones lowered the objective by, latest first. The objective is the mean training loss plus the penalties. The path's
// penalty is strength/2 times the squared distance (termDistance) from the prior, which is 0 or the weights of a warm
// start. Level 0 is so strong that the fit stays at the prior. The result is an action: takeStep goes on, startOver
// returns to the prior, and reevaluate repeats the pass at the same weights, for other rows.
//
//   - Strengths has the levels. Those up to the index Strong rarely overfit.
//   - The dispersion is the factor between the loss and a negative log-likelihood, and so measures the noise of the
//     labels. For the squared loss it is the residual variance, 2·loss. p.dispersion estimates it at the accepted point,
//     as the sum of the rows' squared gradients divided by that of their second derivatives.
//   - Deviance is above 0 for losses, such as those of counts, whose dispersion falls as the fit improves. Their values
//     may have an unknown offset, so rules that use the size of the loss apply only if Deviance is 0.
//   - p.noise(loss) is the dispersion at that mean loss divided by Rows, the effective number of rows. That is one nat
//     of log-likelihood in units of the mean loss.
//   - p.scale(loss) is what tolerances are relative to: the decrease of the objective since the fit began, but at least
//     p.noise(loss). In a nearly perfect fit that decrease dwarfs what is left, so it is first capped: at loss for the
//     squared loss, at 5 times the dispersion if Deviance is above 0, and otherwise at 30·loss.
//   - p.stuck says that two line searches in a row have failed. p.savesPasses says that the data is large, so that
//     passes which would only confirm a result are left out.
//   - In a regression the losses of validation rows are capped, and pass.clipped is the sum of what that has removed.

const (
	// A level has settled when one step changes the losses by less than settledShare times the change of the validation
	// loss over the whole level. Further steps would then hardly change how it compares with the previous level.
	settledShare = 0.25
	// maxLevelSteps ends a level that does not settle, so that it cannot use up the passes of the others.
	maxLevelSteps = 12
	// A fit lags behind the path, that is, it is still far from the level's optimum, if its last two steps decreased
	// the objective by more than half of the penalty term and more than lagShare of the objective.
	lagShare = 0.01
	// A fit converges fast if a step gains at most fastRatio of the one before. If the gains go on shrinking so, all
	// further steps together gain at most a ninth of the last one.
	fastRatio = 0.1
)

// search decides the next action while the L2 strength is being chosen: another step at this level, the next level, the
// next fold, or the final fit.
func (p *path) search(pass *passSums) action {
	loss := pass.loss / pass.weight
	before := p.validation
	p.validation = pass.validationLoss()
	finished := p.level == 0 || p.stuck() ||
		p.underfits(pass) || p.overfitsAtOnce(pass) || p.settled(pass, p.validation-before)
	if !finished {
		return takeStep
	}
	// The level is finished. lossBefore and validationBefore are the training and validation losses from which the next
	// level's progress is measured.
	p.levels.Record(p.level, p.validation)
	p.lossBefore = loss
	p.validationBefore = p.validation
	late := penalty.IsLate(p.passes, p.maxPasses)
	if !late && p.levels.TriesWeaker(p.level, p.noise(p.validation), p.scale(p.validation)) {
		// enter moves to a level and resets its count of steps. The weights stay, so it starts from this level's fit.
		p.enter(p.level + 1)
		return takeStep
	}
	// The fold is finished. Folds count from 1, and fold 0 is the final fit, which holds no rows out.
	p.levels.EndFold(p.level, pass.validationWeight)
	if !late && p.fold < p.folds {
		p.fold++
		p.enter(0)
		return startOver
	}
	return p.endSearch(pass)
}

// penalty returns the path's L2 penalty term at the trial point.
func (p *path) penalty(pass *passSums) float64 { return p.strength() / 2 * pass.trial[termDistance] }

// underfits reports whether the level's penalty is clearly too strong, so that the search can move on without letting
// the level settle. That is so if the validation loss has improved by at least the share generalizes of the training
// loss's change. Beyond the Strong levels the fit must also be keeping up with the path, or a slow fit would run past
// the best level.
func (p *path) underfits(pass *passSums) bool {
	// When the strength falls by a factor of √10, moving from the old optimum to the new one decreases the objective by
	// at most (1 - 1/√10)² = 0.47 of the penalty term. A decrease above onPath thus means that the fit was catching up.
	const onPath = 0.6
	// A lower share would leave more levels after a single step, at the risk of passing the best one.
	const generalizes = 0.4
	return p.steps > 0 &&
		p.validationBefore-p.validation >= generalizes*math.Abs(p.lossBefore-pass.loss/pass.weight) &&
		(p.level <= p.Strong || p.decreases[0] <= onPath*p.penalty(pass))
}

// settled reports whether the level's validation loss is known well enough to move on. change is what the last step
// changed that loss by.
func (p *path) settled(pass *passSums, change float64) bool {
	gain := p.validationBefore - p.validation
	// A change below roughShare, a thousandth, of the scale is negligible even if the level has gained nothing.
	bound := max(settledShare*math.Abs(gain), roughShare*p.scale(p.validation))
	// The level is worse than the previous one and still getting worse, while the fit converges.
	overfits := gain < 0 && change > 0 && p.decreases[0] < p.decreases[1]
	recent := p.decreases[0] + p.decreases[1]
	if p.convergesFast() { // the earlier step has caught up with the level
		recent = p.decreases[0]
	}
	if !overfits && p.Deviance == 0 && recent > max(p.penalty(pass)/2, lagShare*p.objective) {
		return p.steps >= 4*maxLevelSteps // a lagging fit's loss says nothing about the level, so wait longer
	}
	return p.steps >= maxLevelSteps || p.steps >= 2 && (overfits || max(p.decreases[0], math.Abs(change)) <= bound)
}

// convergesFast reports whether a job that saves passes may take its last step as proof that little is left.
func (p *path) convergesFast() bool {
	return p.savesPasses() && p.steps >= 2 && p.decreases[0] <= fastRatio*p.decreases[1]
}

// overfitsAtOnce reports whether a job that saves passes may end a level after its first step, because that has raised
// the validation loss. The rise could also be the fault of a poor step, and its size decides where the search puts
// the minimum. So the last step before this level must have gained little, and this one must have had about the right
// length.
func (p *path) overfitsAtOnce(pass *passSums) bool {
	// On a parabola, a step to the minimum gains half of what its slope predicts. One that is too short or too long by
	// some fraction misses that share by half of the fraction.
	const mostLengthError = 0.15
	if !p.savesPasses() || p.steps != 1 || p.validation <= p.validationBefore {
		return false
	}
	// The last step before this level must be small beside both its neighbors: this step, and the one before it. That one
	// belongs to an even earlier level if the previous level took a single step.
	gainedLittle := p.level > 1 && p.decreases[1] <= fastRatio*min(p.decreases[2], p.decreases[0])
	share := p.decreases[0] / -pass.trial[termSlope]
	return gainedLittle && math.Abs(share-0.5) <= mostLengthError/2
}

// endSearch starts the final fit.
func (p *path) endSearch(pass *passSums) action {
	level, shift := p.levels.Best(p.noise)
	p.chosen = p.Strengths[level] * linalg.Exp(shift)
	p.fold = 0
	// The final fit normally continues from the current weights. It restarts if they nearly interpolate the training
	// rows (the validation loss is over 3 times the objective) or predict worse than the prior, since either is a bad
	// start for fitting additional rows.
	interpolates := p.Deviance == 0 && p.validation > 3*p.objective
	if interpolates || !(p.validation+pass.clipped/pass.validationWeight <= p.levels.Losses[0]) {
		// The final fit then descends through the levels again, until it reaches the chosen strength.
		p.enter(1)
		return startOver
	}
	// At a level past the last one, the strength is p.chosen.
	p.enter(len(p.Strengths))
	return reevaluate
}
