package quasinewton

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// This file chooses the L2 strength by validation. path.advance calls search for each accepted point while a fold of the
// rows is held out. The search tries a sequence of decreasing strengths, called levels, in each fold, and then starts
// the final fit with the best one. Its thresholds trade passes against how well the strength is chosen.
//
// A step is an accepted step of L-BFGS, and p.steps counts those at the current level. p.decreases has what the last
// ones lowered the objective by, latest first. The objective is the mean training loss plus the penalties. The path's
// penalty is strength/2 times the squared distance (termDistance) from the prior, which is 0 or the weights of a warm
// start. Level 0 is so strong that the fit stays at the prior. The result is an action: takeStep goes on, startOver
// returns to the prior, and reevaluate repeats the pass at the same weights, for other rows.
//
//   - Strengths has the levels. Those up to the index Strong rarely overfit, and Usual is the index of a typical best
//     one. Thorough says that the model is small enough for a longer search.
//   - The dispersion is the factor between the loss and a negative log-likelihood, and so measures the noise of the
//     labels. For the squared loss it is the residual variance, 2·loss. p.dispersion estimates it at the accepted point,
//     as the sum of the rows' squared gradients divided by that of their second derivatives.
//   - The null model has only biases, and NullLoss is its mean loss above that of a perfect model. Deviance is above 0
//     for losses, such as those of counts, whose dispersion falls as the fit improves. Their values may have an unknown
//     offset, so rules that use the size of the loss apply only if Deviance is 0.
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
	// A thorough search continues until the validation loss exceeds its minimum by steepRise times the null model's
	// loss, since nearly collinear features may carry a signal that only a much weaker penalty lets through.
	steepRise = 0.25
	// The next level is not tried if its expected improvement of the validation loss is less than littleGain of the
	// improvement so far, or of the remaining loss if that is smaller.
	littleGain = 0.001
	// Levels whose summed validation losses differ by less than tieNats nats of log-likelihood count as equally good, and
	// the stronger penalty wins.
	tieNats = 0.3
	// Each level beyond PathSettings.Usual must also gain weakCost nats, because the loss of a category without positive
	// labels keeps falling however weak the penalty gets.
	weakCost = 0.25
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
	// The level is finished. levelLosses has the mean validation loss of each level in this fold. lossBefore and
	// validationBefore are the training and validation losses from which the next level's progress is measured.
	p.levelLosses[p.level] = p.validation
	p.lossBefore = loss
	p.validationBefore = p.validation
	late := 3*p.passes > 2*p.maxPasses // the last third of the passes is reserved for the final fit
	if !late && p.triesWeaker() {
		// enter moves to a level and resets its count of steps. The weights stay, so it starts from this level's fit.
		p.enter(p.level + 1)
		return takeStep
	}
	// The fold is finished. totalLosses sums each level's loss over the folds, weighted by their validation rows. Folds
	// count from 1, and fold 0 is the final fit, which holds no rows out.
	for level := range p.totalLosses { // levels that this fold did not reach get the loss of its last level
		p.totalLosses[level] += float64(pass.validationWeight * p.levelLosses[min(level, p.level)])
	}
	p.totalWeight += pass.validationWeight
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
// the validation loss. The rise could also be the fault of a poor step, and its size decides where bestStrength puts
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

// triesWeaker reports whether the next level, with a weaker penalty, is worth its passes.
func (p *path) triesWeaker() bool {
	switch {
	case p.level+1 == len(p.Strengths):
		return false
	// Always reach Usual, and go one level past the best one of the earlier folds.
	case p.level < p.Usual || p.level <= bestLevel(p.totalLosses):
		return true
	// Usual assumes the dispersion of the null model. If the fit's is much lower, the penalty is still strong: it
	// equals a Gaussian prior whose variance, dispersion/(Rows·strength), is below 0.01.
	case p.Deviance > 0 && p.Rows*p.strength() > 100*p.dispersion:
		return true
	}
	least := slices.Min(p.levelLosses[1 : p.level+1])
	if p.Thorough {
		return p.validation-least <= steepRise*p.NullLoss
	}
	gain := p.levelLosses[p.level-1] - p.validation
	if before := p.levelLosses[max(0, p.level-2)] - p.levelLosses[p.level-1]; 0 < gain && gain < before {
		gain *= gain / before // extrapolate the shrinking gains geometrically to the next level
	}
	// whole is the improvement that the next level's is compared with: see littleGain.
	whole := min(max(p.levelLosses[0], p.levelLosses[1])-least, p.scale(p.validation))
	if p.Deviance == 0 {
		whole = min(whole, p.validation)
	}
	return gain > littleGain*whole
}

// bestLevel returns the level with the lowest loss. Level 0 stands for the prior, whose biases were computed with the
// validation rows included. To offset that advantage, it wins only if level 1 is the best of the other levels.
func bestLevel(losses []float64) int {
	if best := 1 + slices.Index(losses[1:], slices.Min(losses[1:])); best > 1 || losses[1] < losses[0] {
		return best
	}
	return 0
}

// endSearch starts the final fit.
func (p *path) endSearch(pass *passSums) action {
	p.chosen = p.bestStrength()
	p.fold = 0
	// The final fit normally continues from the current weights. It restarts if they nearly interpolate the training
	// rows (the validation loss is over 3 times the objective) or predict worse than the prior, since either is a bad
	// start for fitting additional rows.
	interpolates := p.Deviance == 0 && p.validation > 3*p.objective
	if interpolates || !(p.validation+pass.clipped/pass.validationWeight <= p.levelLosses[0]) {
		// The final fit then descends through the levels again, until it reaches the chosen strength.
		p.enter(1)
		return startOver
	}
	// At a level past the last one, the strength is p.chosen.
	p.enter(len(p.Strengths))
	return reevaluate
}

// bestStrength returns the strongest L2 penalty whose validation loss ties with the lowest. If its level is a local
// minimum, the strength is refined by a parabola through that level and its two neighbors.
func (p *path) bestStrength() float64 {
	if p.totalWeight == 0 { // the folds had no validation rows
		return p.Strengths[p.Usual]
	}
	totals := slices.Clone(p.totalLosses)
	// nat is one nat of log-likelihood in the unit of totals.
	nat := float64(p.noise(slices.Min(totals)/p.totalWeight) * p.totalWeight)
	for level := range totals {
		totals[level] += float64(weakCost * nat * float64(max(0, level-p.Usual)))
	}
	best := bestLevel(totals)
	good := totals[best] + float64(tieNats*nat) // the highest loss that ties with the lowest
	for best > 0 && totals[best-1] <= good && totals[best-1] >= totals[best] {
		best--
	}
	strength := p.Strengths[best]
	if best == 0 || best+1 == len(totals) ||
		p.totalLosses[best+1] == p.totalLosses[best] || totals[best-1] <= totals[best] {
		return strength
	}
	// A parabola's slope is linear, and halfway between two points it equals that of their chord. So the minimum is
	// where the interpolation of the two chords' slopes, over the logarithm of the strength, is 0.
	up, down := linalg.Log(p.Strengths[best-1]/strength), linalg.Log(p.Strengths[best+1]/strength)
	above := (totals[best-1] - totals[best]) / up
	below := min(0, (totals[best+1]-totals[best])/down)
	return strength * linalg.Exp((up+float64((down-up)*(above/(above-below))))/2)
}
