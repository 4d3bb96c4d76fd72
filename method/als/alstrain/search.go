package alstrain

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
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

// axis has two opposite moves of the pattern search.
type axis [2]point

var (
	l2Axis, fineL2Axis = axis{{l2: 2}, {l2: -2}}, axis{{l2: 1}, {l2: -1}}
	alphaAxis          = axis{{alpha: 2}, {alpha: -2}}
	ridgeAxis          = axis{{alpha: 1, l2: -1}, {alpha: -1, l2: 1}}
	confidenceAxis     = axis{{confidence: 1}, {confidence: 2}}
	lowerRanks         = axis{{rank: -1}, {rank: -2, l2: -4}} // a low rank regularizes as a penalty does
)

const (
	originRank, maxRank = 32, 256
	minAlpha, maxAlpha  = 1e-6, 1e6 // the range that a job file allows for model.alpha
	// rankBudget limits the work on one sample. Each trial costs its rank, and at least originRank. Once the budget is
	// spent, the search only tries to raise the rank.
	rankBudget = 32 * originRank
	// A move must raise the NDCG by the fraction leastGain. Doubling the rank must gain leastRankGain, which is more,
	// since it costs twice the time and memory.
	leastGain, leastRankGain = 0.002, 0.005
	// A trial has only trialEpochs epochs, to save time. More have chosen no better settings, and three sometimes worse ones.
	trialEpochs = 4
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
	// Reused is the earlier search that has found the settings, if the job has run none.
	Reused *job.Searched `json:",omitempty"`
	// GivenL2 says that the job has set model.l2.
	GivenL2 bool `json:",omitempty"`
	// Better is nil unless the job's own l2 has done clearly worse than the usual one: see search.tryUsualL2.
	Better *betterL2 `json:",omitempty"`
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

	resultsOf trialRunner

	best   point
	trials map[settings]*metric.Ranking // the results on the current sample, so that no trial is repeated
	spent  int                          // the part of rankBudget that has been used
	count  int                          // the number of trials, on all samples
	err    error
	// likely are points that the steps after the current one may need, the likeliest first. They never affect the
	// outcome, but trainers that the current step leaves idle can run their trials ahead.
	likely []point
}

// trialRunner runs trials that do not depend on each other, or finds their results in another way. With an error it
// returns those of the trials before the one that has failed.
type trialRunner func(x *search, trials []trial) ([]*metric.Ranking, error)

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
	given.Epochs = min(given.Epochs, trialEpochs)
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

// around returns a center and its moves.
func around(center point, axes ...axis) []point {
	points := []point{center}
	for _, a := range axes {
		points = append(points, center.plus(a[0]), center.plus(a[1]))
	}
	return points
}

// lines returns the points up to three moves from a center along each axis, the nearest first. With the center, those of
// one axis are enough for eight trainers.
func lines(center point, axes ...axis) (points []point) {
	far := slices.Clone(axes)
	for range 3 {
		points = append(points, around(center, far...)...)
		for i, a := range axes {
			far[i] = axis{far[i][0].plus(a[0]), far[i][1].plus(a[1])}
		}
	}
	return points
}

// trialOf returns the trial of some settings on the current sample.
func (x *search) trialOf(o settings) trial {
	// The job's l2 is meant for all users, so scale it to the sample by the default power of choose.
	if x.given.L2 > 0 {
		o.L2 /= math.Sqrt(math.Sqrt(float64(x.every)))
	}
	return trial{x.every, o}
}

// poll runs one step of the search: the trials of a center and of its moves that have not run yet. It returns these points.
func (x *search) poll(center point, axes ...axis) []point {
	points := around(center, axes...)
	var fresh []settings
	for _, p := range points {
		if o := x.at(p); x.trials[o] == nil && !slices.Contains(fresh, o) {
			fresh = append(fresh, o)
		}
	}
	if len(fresh) == 0 || x.err != nil {
		return points
	}
	var results []*metric.Ranking
	results, x.err = x.resultsOf(x, buffer.Map(fresh, x.trialOf))
	for i, result := range results {
		x.trials[fresh[i]] = result
		x.count, x.spent = x.count+1, x.spent+max(originRank, fresh[i].Rank)
	}
	return points
}

// pollExpecting is poll for a step whose successors are likely to need some points.
func (x *search) pollExpecting(likely []point, center point, a axis) {
	x.likely = likely
	x.poll(center, a)
	x.likely = nil
}

// score returns the summed NDCG of a point, or 0 if its trial has not run or has too few users to tell.
func (x *search) score(p point) float64 {
	if result := x.trials[x.at(p)]; result != nil && result.Users >= leastCases {
		return result.Model.NDCG
	}
	return 0
}

// bestOf returns the point with the highest score if that exceeds the score of than by more than the fraction gain, and
// otherwise than.
func (x *search) bestOf(than point, gain float64, points ...point) point {
	best, least := than, (1+gain)*x.score(than)
	for _, p := range points {
		if score := x.score(p); score > least {
			best, least = p, score
		}
	}
	return best
}

// climb moves along some axes until no move improves the NDCG. Each step tries all moves of a center. The next center
// combines the moves that have helped, so the axes do not wait for each other. If that was a bad guess, the search returns to
// the best point. The moves of once are tried only in the first step.
func (x *search) climb(once []axis, axes ...axis) {
	for center := x.best; x.spent < rankBudget; once = nil {
		before, all := x.best, slices.Concat(axes, once)
		if x.best = x.bestOf(before, leastGain, x.poll(center, all...)...); x.best == before {
			if center == before {
				return
			}
			center = before
			continue
		}
		next := center
		for _, a := range all {
			switch x.bestOf(center, leastGain, center.plus(a[0]), center.plus(a[1])) {
			case center:
			case center.plus(a[0]):
				next = next.plus(a[0])
			default:
				next = next.plus(a[1])
			}
		}
		center = next
	}
}

// walk follows an axis for as long as that improves the NDCG. It tries the second direction only if the first does not help.
func (x *search) walk(a axis) {
	start := x.best
	for _, move := range a {
		for x.spent < rankBudget {
			from := x.best
			x.pollExpecting(lines(from, a), from, axis{move})
			if x.best = x.bestOf(from, leastGain, from.plus(move)); x.best == from {
				break
			}
		}
		if x.best != start {
			return
		}
	}
}

// raiseRank doubles the rank for as long as that improves the NDCG. next are the axes that the search goes on with.
func (x *search) raiseRank(next ...axis) {
	for {
		// A higher rank may need a stronger penalty, the more so the further the current one has fallen below the origin.
		center, higher := x.best, axis{{rank: 1}, {rank: 1, l2: max(1, -x.best.l2/2)}}
		if higher[1].l2 == 1 && !slices.Contains(next, fineL2Axis) { // the two are closer than the moves that follow
			higher[0] = higher[1]
		}
		if x.at(center.plus(higher[0])).Rank == x.at(center).Rank { // the rank is given, or at its limit
			higher = axis{}
		}
		raised := center.plus(higher[1])
		likely := slices.Concat(around(center, next...), around(raised, next...), lines(raised, next...))
		x.pollExpecting(likely, center, higher)
		if x.best = x.bestOf(center, leastRankGain, center.plus(higher[0]), raised); x.best == center {
			return
		}
	}
}

// refine raises the rank, then tries the moves of some axes, and follows the axis that has helped most. If that lowers the
// rank, it begins again.
func (x *search) refine(axes ...axis) {
	for {
		x.raiseRank(axes...)
		if x.spent >= rankBudget {
			return
		}
		center := x.best
		near := x.poll(center, axes...)
		if x.best = x.bestOf(center, leastGain, near...); x.best == center {
			return
		}
		if x.best.rank == center.rank {
			x.climb(nil, axes[(slices.Index(near, x.best)-1)/2])
			return
		}
		x.climb(nil, l2Axis, alphaAxis)
	}
}

// peakAlongL2 returns by how many steps of l2 the NDCG's peak differs from the best point, according to a parabola through
// that point and its neighbors on l2Axis. That spares the trials between them. It is 0 unless both neighbors are worse.
func (x *search) peakAlongL2() float64 {
	above, below := x.score(x.best.plus(l2Axis[0])), x.score(x.best.plus(l2Axis[1]))
	best := x.score(x.best)
	if min(above, below) == 0 || max(above, below) >= best {
		return 0
	}
	return float64(l2Axis[0].l2) * (above - below) / (2 * ((best - above) + (best - below)))
}

// use continues the search on a sample.
func (x *search) use(s *sample) { x.sample, x.trials, x.spent = s, map[settings]*metric.Ranking{}, 0 }

// optimize searches all settings on the current sample.
func (x *search) optimize() {
	x.climb([]axis{confidenceAxis}, l2Axis, alphaAxis)
	x.refine(fineL2Axis, ridgeAxis, confidenceAxis, lowerRanks)
}

// choose searches all settings on a thinned sample, and then refines l2 and the rank on the whole sample.
//
// The best l2 grows as a power of the number of users. The exponent is 0.5 where the penalty limits the model's
// effective rank, and 0 where the rank itself does. Comparing the two samples estimates it; with only one sample it is
// taken as 0.25. l2 is then extrapolated to all users.
//
// choose works on a copy of the search, which can therefore be repeated. It gets the results of trials from resultsOf.
func (x search) choose(resultsOf trialRunner) (*outcome, error) {
	thin, s, power := x.sample, x.whole, 0.25
	between := 0.0 // the steps of l2 from the best point to the peak
	x.resultsOf = resultsOf
	x.use(thin)
	x.optimize()
	if x.err == errCut {
		s = thin
	}
	if thin != s {
		before, doublings := x.best.l2, linalg.Log(float64(thin.every/s.every))/math.Ln2
		x.best.l2 += int(doublings)
		x.use(s)
		x.raiseRank(l2Axis)
		x.walk(l2Axis)
		between = x.peakAlongL2()
		power = max(0, min(0.5, (float64(x.best.l2-before)+between)/4/doublings))
	}
	better := x.tryUsualL2()
	if x.err != nil && x.err != errCut {
		return nil, x.err
	}
	o := x.at(x.best)
	best := x.trials[o]
	o.L2 = rounded(o.L2 * linalg.Exp(float64(between*math.Ln2/4)+float64(power*linalg.Log(float64(s.every)))))
	found := &outcome{Objective: o.Objective, Rank: o.Rank, Trials: x.count, Every: s.every, Better: better}
	found.GivenL2 = x.given.L2 != 0
	if best != nil { // a cut may precede the first trial on a sample
		found.Cases, found.Metrics, found.GainError = best.Users, best.Metrics(), best.GainError()
	}
	return found, nil
}
