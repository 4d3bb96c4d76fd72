package alstrain

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"

	"parley/internal/linalg"
	"parley/internal/metric"
	"parley/internal/plan"
	"parley/method/als"
)

// point is a candidate on a logarithmic grid, whose origin suits typical logs.
type point struct {
	rank       int // doublings
	alpha      int // doublings of the mean confidence, less 1
	l2         int // quarter doublings
	confidence int // in confidences
}

func (p point) plus(q point) point {
	return point{p.rank + q.rank, p.alpha + q.alpha, p.l2 + q.l2, (p.confidence + q.confidence) % len(confidences)}
}

var confidences = []string{als.Log, als.Binary, als.Linear}

// The moves of the search. Those of a pair are alternatives.
var (
	l2Moves  = [][2]point{{{l2: 2}, {l2: -2}}, {{l2: 1}, {l2: -1}}}
	allMoves = [][2]point{l2Moves[0], {{alpha: 2}, {alpha: -2}}, {{confidence: 1}, {confidence: 2}}, l2Moves[1],
		{{alpha: 1, l2: -1}, {alpha: -1, l2: 1}}, {{rank: -1}, {rank: -2, l2: -4}}}
)

const (
	originRank, maxRank = 32, 256
	minAlpha, maxAlpha  = 1e-6, 1e6 // as in a job file
	// Once the ranks of a sample's trials add up to this, only the rank is still raised.
	rankBudget = 32 * originRank
	// A move must raise the NDCG by this share, and a higher rank by more, since it costs twice the time and memory.
	leastGain, leastRankGain = 0.001, 0.005
	// Trials end sooner than the final fit.
	trialEpochs, trialTolerance = 12, 0.005
	// With fewer validated users than leastCases, the origin is a better guess than the best trial.
	leastCases = 30
)

// outcome is the result of a search. It is Manifest.Prepared.
type outcome struct {
	als.Objective
	Rank, Trials int
	Every        int   // as in sample
	Cases        int64 // the validated users of all folds
	Metrics      map[string]float64
	GainError    float64 // see metric.Ranking
}

// search maximizes the NDCG of a sample by a pattern search over the settings that a job leaves out.
type search struct {
	*sample
	given settings
	means map[string]float64 // of the pairs' weights under each confidence function
	noise float64            // about the largest singular value of as many random pairs

	best   point
	trials map[settings]*metric.Ranking // on the current sample
	spent  int                          // of rankBudget
	count  int                          // the trials on all samples
	err    error
}

func newSearch(s *sample, given settings) *search {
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
	x := &search{sample: s, given: given, means: map[string]float64{},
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

// at returns the settings of a point.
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
	exponent := float64(0.75*linalg.Log1p(float64(o.Alpha*mean))) + float64(float64(p.l2)*math.Ln2/4)
	o.L2 = cmp.Or(o.L2, rounded(x.noise*linalg.Exp(exponent)))
	return o
}

// rounded keeps three digits, so that a job with the printed settings gives the same model.
func rounded(x float64) float64 {
	x, _ = strconv.ParseFloat(strconv.FormatFloat(x, 'g', 3, 64), 64)
	return x
}

// score returns the summed NDCG of a point, or 0 after an error.
func (x *search) score(ctx context.Context, p point) float64 {
	o := x.at(p)
	if x.trials[o] == nil && x.err == nil {
		scaled := o
		if x.given.L2 > 0 { // it is meant for all users
			scaled.L2 /= math.Sqrt(math.Sqrt(float64(x.every)))
		}
		x.trials[o], x.err = x.validate(ctx, scaled)
		x.count, x.spent = x.count+1, x.spent+max(originRank, o.Rank)
	}
	if x.err != nil {
		return 0
	}
	return x.trials[o].Model.NDCG
}

// try makes a move if it gains enough.
func (x *search) try(ctx context.Context, move point, gain float64) bool {
	better := x.score(ctx, x.best.plus(move)) > (1+gain)*x.score(ctx, x.best)
	if better {
		x.best = x.best.plus(move)
	}
	return better
}

// climb repeats a move while it gains, and reports whether it did.
func (x *search) climb(ctx context.Context, move point) (moved bool) {
	for x.spent < rankBudget && x.try(ctx, move, leastGain) {
		moved = true
	}
	return moved
}

// optimize continues the search on a sample. It exhausts the moves before each doubling of the rank, while trials are cheap.
func (x *search) optimize(ctx context.Context, s *sample, moves [][2]point) {
	x.sample, x.trials, x.spent = s, map[settings]*metric.Ranking{}, 0
	x.score(ctx, x.best)
	for more := x.err == nil && x.trials[x.at(x.best)].Users >= leastCases; more; {
		for i, idle := 0, 0; idle < len(moves); i++ {
			idle++
			if pair := moves[i%len(moves)]; x.climb(ctx, pair[0]) || x.climb(ctx, pair[1]) {
				idle = 1
			}
		}
		more = x.at(x.best.plus(point{rank: 1})) != x.at(x.best) &&
			(x.try(ctx, point{rank: 1}, leastRankGain) || x.try(ctx, point{rank: 1, l2: 1}, leastRankGain))
	}
}

// choose searches all settings on a thinned sample, and then l2 and the rank on the whole one.
//
// The best l2 grows as a power of the number of users: with the root where it limits the effective rank, and not at all where
// the rank does. The two samples give the power, by which l2 is extrapolated to all users.
func choose(ctx context.Context, s *sample, given settings) (*outcome, error) {
	thin, power := s.thinned(), 0.25
	x := newSearch(thin, given)
	x.optimize(ctx, thin, allMoves)
	if thin != s {
		before, doublings := x.best.l2, linalg.Log(float64(thin.every/s.every))/math.Ln2
		x.best.l2 += int(doublings)
		x.optimize(ctx, s, l2Moves)
		power = max(0, min(0.5, float64(x.best.l2-before)/4/doublings))
	}
	if x.err != nil {
		return nil, x.err
	}
	o := x.at(x.best)
	best := x.trials[o]
	o.L2 = rounded(o.L2 * linalg.Exp(float64(power*linalg.Log(float64(s.every)))))
	return &outcome{o.Objective, o.Rank, x.count, s.every, best.Users, best.Metrics(), best.GainError()}, nil
}
