package alstrain

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/method/als"
)

// point is a candidate of the search, as steps on a logarithmic grid from an origin that suits typical event logs.
// search.at converts it to settings.
type point struct {
	rank       int // each step doubles the rank
	alpha      int // each step doubles the pairs' mean extra confidence, alpha·g(weight)
	l2         int // four steps double the L2 strength
	confidence int // an index into confidences
}

func (p point) plus(q point) point {
	return point{p.rank + q.rank, p.alpha + q.alpha, p.l2 + q.l2, (p.confidence + q.confidence) % len(confidences)}
}

var confidences = []string{als.Log, als.Binary, als.Linear}

// These are the moves of the pattern search. The second move of a pair is tried only if the first does not help.
var (
	l2Moves  = [][2]point{{{l2: 2}, {l2: -2}}, {{l2: 1}, {l2: -1}}}
	allMoves = [][2]point{l2Moves[0], {{alpha: 2}, {alpha: -2}}, {{confidence: 1}, {confidence: 2}}, l2Moves[1],
		{{alpha: 1, l2: -1}, {alpha: -1, l2: 1}}, {{rank: -1}, {rank: -2, l2: -4}}}
)

const (
	originRank, maxRank = 32, 256
	minAlpha, maxAlpha  = 1e-6, 1e6 // the range that a job file allows for model.alpha
	// rankBudget limits the work on one sample. Each trial costs its rank, and at least originRank. Once the budget is
	// spent, the search only tries to raise the rank.
	rankBudget = 32 * originRank
	// A move must raise the NDCG by the fraction leastGain. Doubling the rank must gain leastRankGain, which is more,
	// since it costs twice the time and memory.
	leastGain, leastRankGain = 0.001, 0.005
	// Trials have fewer epochs and a looser tolerance than the final fit, to save time.
	trialEpochs, trialTolerance = 12, 0.005
	// With fewer than leastCases validation users the NDCG is too noisy to search by, so the origin is used.
	leastCases = 30
)

// outcome is the result of the search. It is stored as JSON in plan.Manifest.Prepared.
type outcome struct {
	als.Objective
	Rank, Trials int
	Every        int   // the sample had one user in this many
	Cases        int64 // the number of validation users, summed over the folds
	Metrics      map[string]float64
	GainError    float64 // the standard error of the model's NDCG gain over popularity
}

// search maximizes the NDCG of a sample by a pattern search over the settings that a job leaves out.
type search struct {
	*sample         // the current one, which is at first the thinned sample
	whole   *sample // the same, if the sample is too small to be thinned
	given   settings
	means   map[string]float64 // the mean of g(weight) over the pairs, for each confidence function g
	// noise estimates the largest singular value of a random matrix with the sample's shape and number of pairs, as
	// √(pairs/users) + √(pairs/items). The L2 penalty removes components whose singular values are below its strength,
	// so this is the scale at which it suppresses noise.
	noise float64

	// resultOf runs a trial on the current sample, or finds its result in another way.
	resultOf func(x *search, t trial) (*metric.Ranking, error)

	best   point
	trials map[settings]*metric.Ranking // the results on the current sample, so that no trial is repeated
	spent  int                          // the part of rankBudget that has been used
	count  int                          // the number of trials, on all samples
	err    error
}

// trial identifies one fit of a search.
type trial struct {
	Every    int // tells the two samples apart, as sample.every
	Settings settings
}

func newSearch(whole *sample, given settings) *search {
	s := whole.thinned()
	weights, users := s.folds[0].train.weights, s.folds[0].users()
	uniform := !slices.ContainsFunc(weights, func(w float32) bool { return w != weights[0] })
	switch {
	case given.Alpha > 0, uniform && slices.Contains(weights, 1):
		given.Confidence = cmp.Or(given.Confidence, als.Linear)
	case uniform:
		given.Confidence = cmp.Or(given.Confidence, als.Binary)
	}
	given.Epochs, given.Tolerance = min(given.Epochs, trialEpochs), max(given.Tolerance, trialTolerance)
	pairs := float64(max(1, len(weights)))
	x := &search{sample: s, whole: whole, given: given, means: map[string]float64{},
		noise: math.Sqrt(pairs/float64(users)) + math.Sqrt(pairs/float64(len(s.events)))}
	for _, name := range confidences {
		o, sum := als.Objective{Alpha: 1, Confidence: name}, 0.0
		for _, w := range weights {
			sum += o.Extra(w)
		}
		x.means[name] = cmp.Or(sum/pairs, 1)
	}
	return x
}

// at converts a point to settings. Values that the job sets take precedence.
func (x *search) at(p point) settings {
	o := x.given
	most := min(maxRank, len(x.events), x.folds[0].users(), int(plan.MaxDenseKeys/x.config.Plan.Train.Columns))
	o.Rank = cmp.Or(o.Rank, max(1, min(most, int(math.Ldexp(float64(min(originRank, most)), p.rank)))))
	o.Confidence = cmp.Or(o.Confidence, confidences[p.confidence])
	extra := math.Ldexp(2, max(-4, min(p.alpha, 10)))
	if alpha := extra / x.means[o.Confidence]; alpha < minAlpha || alpha > maxAlpha {
		o.Confidence = cmp.Or(x.given.Confidence, als.Binary)
	}
	mean := x.means[o.Confidence]
	o.Alpha = cmp.Or(o.Alpha, max(minAlpha, min(maxAlpha, rounded(extra/mean))))
	// Higher confidences outweigh the penalty, so l2 grows with the mean confidence, to the tuned power 0.75. That
	// keeps a move of alpha from needing a large move of l2.
	exponent := float64(0.75*linalg.Log1p(float64(o.Alpha*mean))) + float64(float64(p.l2)*math.Ln2/4)
	o.L2 = cmp.Or(o.L2, rounded(x.noise*linalg.Exp(exponent)))
	return o
}

// rounded rounds x to three significant digits, so that a job with the printed settings gives the same model.
func rounded(x float64) float64 {
	x, _ = strconv.ParseFloat(strconv.FormatFloat(x, 'g', 3, 64), 64)
	return x
}

// score returns the summed NDCG of a point, or 0 after an error.
func (x *search) score(p point) float64 {
	o := x.at(p)
	if x.trials[o] == nil && x.err == nil {
		scaled := o
		// The job's l2 is meant for all users, so scale it to the sample by the default power of choose.
		if x.given.L2 > 0 {
			scaled.L2 /= math.Sqrt(math.Sqrt(float64(x.every)))
		}
		x.trials[o], x.err = x.resultOf(x, trial{x.every, scaled})
		x.count, x.spent = x.count+1, x.spent+max(originRank, o.Rank)
	}
	if x.err != nil {
		return 0
	}
	return x.trials[o].Model.NDCG
}

// try applies a move to the best point if that raises the NDCG by more than the fraction gain, and reports whether it
// did.
func (x *search) try(move point, gain float64) bool {
	better := x.score(x.best.plus(move)) > (1+gain)*x.score(x.best)
	if better {
		x.best = x.best.plus(move)
	}
	return better
}

// climb repeats a move as long as it improves the NDCG, and reports whether it moved at all.
func (x *search) climb(move point) (moved bool) {
	for x.spent < rankBudget && x.try(move, leastGain) {
		moved = true
	}
	return moved
}

// optimize continues the search on a sample. It tries all moves until none helps, then doubles the rank if that helps,
// and repeats. Most trials thus run at a low rank, where they are cheap.
func (x *search) optimize(s *sample, moves [][2]point) {
	x.sample, x.trials, x.spent = s, map[settings]*metric.Ranking{}, 0
	x.score(x.best)
	for more := x.err == nil && x.trials[x.at(x.best)].Users >= leastCases; more; {
		for i, idle := 0, 0; idle < len(moves); i++ {
			idle++
			if pair := moves[i%len(moves)]; x.climb(pair[0]) || x.climb(pair[1]) {
				idle = 1
			}
		}
		more = x.at(x.best.plus(point{rank: 1})) != x.at(x.best) &&
			(x.try(point{rank: 1}, leastRankGain) || x.try(point{rank: 1, l2: 1}, leastRankGain))
	}
}

// choose searches all settings on a thinned sample, and then refines l2 and the rank on the whole sample.
//
// The best l2 grows as a power of the number of users. The exponent is 0.5 where the penalty limits the model's
// effective rank, and 0 where the rank itself does. Comparing the two samples estimates it; with only one sample it is
// taken as 0.25. l2 is then extrapolated to all users.
//
// choose works on a copy of the search, which can therefore be repeated. It gets the results of trials from resultOf.
func (x search) choose(resultOf func(*search, trial) (*metric.Ranking, error)) (*outcome, error) {
	thin, s, power := x.sample, x.whole, 0.25
	x.resultOf = resultOf
	x.optimize(thin, allMoves)
	if x.err == errCut {
		s = thin
	}
	if thin != s {
		before, doublings := x.best.l2, linalg.Log(float64(thin.every/s.every))/math.Ln2
		x.best.l2 += int(doublings)
		x.optimize(s, l2Moves)
		power = max(0, min(0.5, float64(x.best.l2-before)/4/doublings))
	}
	if x.err != nil && x.err != errCut {
		return nil, x.err
	}
	o := x.at(x.best)
	best := x.trials[o]
	o.L2 = rounded(o.L2 * linalg.Exp(float64(power*linalg.Log(float64(s.every)))))
	found := &outcome{Objective: o.Objective, Rank: o.Rank, Trials: x.count, Every: s.every}
	if best != nil { // a cut may precede the first trial on a sample
		found.Cases, found.Metrics, found.GainError = best.Users, best.Metrics(), best.GainError()
	}
	return found, nil
}
