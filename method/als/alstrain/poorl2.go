package alstrain

import "parley/internal/param"

// This file checks the model.l2 of a job that sets it and leaves the rank to the search.

// betterL2 is the result of a trial with another l2 than the job's.
type betterL2 struct {
	NDCG   float64
	Weaker bool // its l2 is below the job's
}

// tryUsualL2 runs a trial at the origin as if the job had not set l2, and returns its result if that is clearly above the
// best one. A penalty that is far too strong leaves few components, and one that is far too weak lets all but a few
// overfit. Either way the search can only respond with a low rank, which hides the cause from the user.
func (x *search) tryUsualL2() *betterL2 {
	const leastAdvantage = 0.05 // the fraction of the NDCG that is worth a warning
	if x.given.L2 == 0 || x.given.Rank > 0 || x.err != nil || x.score(x.best) == 0 {
		return nil
	}
	free := *x
	free.given.L2 = 0
	free.use(x.sample)
	free.poll(point{})
	x.count, x.err = free.count, free.err
	if free.score(point{}) == 0 {
		return nil
	}
	best, usual := x.trials[x.at(x.best)], free.trials[free.at(point{})]
	own, other := best.Metrics()[ndcg], usual.Metrics()[ndcg]
	// The two trials have the same users, so twice the larger error of their gains over popularity allows for chance.
	if other-own <= max(leastAdvantage*own, 2*max(best.GainError(), usual.GainError())) {
		return nil
	}
	return &betterL2{NDCG: other, Weaker: free.at(point{}).L2 < x.trialOf(x.given).Settings.L2}
}

// poorL2Warning warns of a model.l2 with which the search has found nothing as good as with the usual one.
func (o *outcome) poorL2Warning(l2 float64) param.Warning {
	fault, other := "weak", "stronger"
	if o.Better.Weaker {
		fault, other = "strong", "weaker"
	}
	return param.Warningf("poor_settings", "model.l2 %g is too %s: its best validation %s is %.4f, at model.rank %d, and a %s "+
		"penalty reaches %.4f: remove model.l2 to have it chosen from the data",
		l2, fault, ndcg, o.Metrics[ndcg], o.Rank, other, o.Better.NDCG)
}
