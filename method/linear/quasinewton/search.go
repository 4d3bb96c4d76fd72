package quasinewton

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

const (
	// A level has settled when a step changes the losses by less than this share of what the level has changed.
	settledShare, maxLevelSteps = 0.25, 12
	// A fit lags behind the path if two steps gain half of the penalty, and this share of the objective.
	lagShare = 0.01
	// A thorough search goes on until the loss has risen by steepRise of the null model's, since nearly collinear features
	// may have a signal that only a much weaker penalty lets through.
	steepRise = 0.25
	// A level that promises less than this share of the gain, and of the loss, is not tried.
	littleGain = 0.001
	// Levels whose total losses differ by less than tieNats are equally good. Each one beyond the usual ones has to gain
	// weakCost, since the loss of a category without events falls for ever.
	tieNats, weakCost = 0.3, 0.25
)

// search continues the search for the L2 strength.
func (p *path) search(pass *passSums) action {
	loss, before := pass.loss/pass.weight, p.validation
	p.validation = pass.validationLoss()
	if p.level > 0 && !p.stuck() && !p.underfits(pass) && !p.settled(pass, p.validation-before) {
		return takeStep
	}
	p.losses[p.level] = p.validation
	p.lossBefore, p.validationBefore = loss, p.validation
	late := 3*p.passes > 2*p.maxPasses // the rest is for the final fit
	if !late && p.triesWeaker() {
		p.enter(p.level + 1)
		return takeStep
	}
	for level := range p.totals { // levels that were not reached count as the last one
		p.totals[level] += float64(pass.validationWeight * p.losses[min(level, p.level)])
	}
	p.weight += pass.validationWeight
	if !late && p.fold < p.folds {
		p.fold++
		p.enter(0)
		return startOver
	}
	return p.endSearch(pass)
}

// penalty returns the part of the objective that the level adds.
func (p *path) penalty(pass *passSums) float64 { return p.strength() / 2 * pass.trial[termDistance] }

// underfits reports whether the level is clearly too strong: much of what the training rows have gained shows in the
// validation rows too. The last step must not have been catching up with the path, or a slow fit would pass the best level.
func (p *path) underfits(pass *passSums) bool {
	const generalizes, onPath = 0.4, 0.6 // following the path gains up to 0.47 of the penalty for half a power of ten
	return p.steps > 0 && p.validationBefore-p.validation >= generalizes*math.Abs(p.lossBefore-pass.loss/pass.weight) &&
		(p.level <= p.Strong || p.decreases[0] <= onPath*p.penalty(pass))
}

// settled reports whether the validation loss of the level is known well enough. change is that of the last step.
func (p *path) settled(pass *passSums, change float64) bool {
	gain := p.validationBefore - p.validation
	bound := max(settledShare*math.Abs(gain), roughShare*p.scale(p.validation))
	overfits := gain < 0 && change > 0 && p.decreases[0] < p.decreases[1]
	if recent := p.decreases[0] + p.decreases[1]; !overfits && p.Deviance == 0 && recent > max(p.penalty(pass)/2, lagShare*p.objective) {
		return p.steps >= 4*maxLevelSteps // the loss is that of an unfinished fit, and says nothing about the level
	}
	return p.steps >= maxLevelSteps || p.steps >= 2 && (overfits || max(p.decreases[0], math.Abs(change)) <= bound)
}

// triesWeaker reports whether the next level is worth its passes.
func (p *path) triesWeaker() bool {
	switch {
	case p.level+1 == len(p.Strengths):
		return false
	case p.level < p.Usual || p.level <= lowest(p.totals): // other folds may have gone further
		return true
	case p.Deviance > 0 && p.Rows*p.strength() > 100*p.dispersion: // Usual assumes the dispersion of the null model
		return true
	}
	least := slices.Min(p.losses[1 : p.level+1])
	if p.Thorough {
		return p.validation-least <= steepRise*p.NullLoss
	}
	gain := p.losses[p.level-1] - p.validation
	if before := p.losses[max(0, p.level-2)] - p.losses[p.level-1]; 0 < gain && gain < before {
		gain *= gain / before // that of the next level
	}
	whole := min(max(p.losses[0], p.losses[1])-least, p.scale(p.validation))
	if p.Deviance == 0 {
		whole = min(whole, p.validation)
	}
	return gain > littleGain*whole
}

// lowest returns the level with the least loss. Level 0 is the prior, whose biases have seen the validation rows, so it
// only competes where level 1 is the best of the others.
func lowest(losses []float64) int {
	if best := 1 + slices.Index(losses[1:], slices.Min(losses[1:])); best > 1 || losses[1] < losses[0] {
		return best
	}
	return 0
}

// endSearch starts the final fit.
func (p *path) endSearch(pass *passSums) action {
	p.chosen, p.fold = p.bestStrength(), 0
	// A model that nearly interpolates its rows is a bad start for more rows, and so is one that predicts worse than the prior.
	interpolates := p.Deviance == 0 && p.validation > 3*p.objective
	if interpolates || !(p.validation+pass.clipped/pass.validationWeight <= p.losses[0]) {
		p.enter(1)
		return startOver
	}
	p.enter(len(p.Strengths))
	return reevaluate
}

// bestStrength returns the strongest penalty that the folds cannot tell from the best one, refined by a parabola.
func (p *path) bestStrength() float64 {
	if p.weight == 0 { // no row validates
		return p.Strengths[p.Usual]
	}
	totals := slices.Clone(p.totals)
	nat := float64(p.noise(slices.Min(totals)/p.weight) * p.weight)
	for level := range totals {
		totals[level] += float64(weakCost * nat * float64(max(0, level-p.Usual)))
	}
	best := lowest(totals)
	for good := totals[best] + float64(tieNats*nat); best > 0 && totals[best-1] <= good && totals[best-1] >= totals[best]; {
		best--
	}
	strength := p.Strengths[best]
	if best == 0 || best+1 == len(totals) || p.totals[best+1] == p.totals[best] || totals[best-1] <= totals[best] {
		return strength
	}
	// The slopes halfway to the two neighbours, on a logarithmic scale, are interpolated to 0.
	up, down := linalg.Log(p.Strengths[best-1]/strength), linalg.Log(p.Strengths[best+1]/strength)
	above, below := (totals[best-1]-totals[best])/up, min(0, (totals[best+1]-totals[best])/down)
	return strength * linalg.Exp((up+float64((down-up)*(above/(above-below))))/2)
}
