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
	l2         int // half doublings
	confidence int // in confidences
}

func (p point) plus(q point) point {
	return point{p.rank + q.rank, p.alpha + q.alpha, p.l2 + q.l2, (p.confidence + q.confidence) % len(confidences)}
}

var confidences = []string{als.Log, als.Binary, als.Linear}

// moves are the steps of the search, each with its opposite. The best l2 rises with the rank.
var moves = [][2]point{
	{{l2: 2}, {l2: -2}},
	{{alpha: 2}, {alpha: -2}},
	{{confidence: 1}, {confidence: 2}},
	{{rank: 1}, {rank: -1}},
	{{l2: 1}, {l2: -1}},
	{{alpha: 1}, {alpha: -1}},
	{{rank: 1, l2: 1}, {rank: -2, l2: -2}},
}

const (
	originRank, maxRank = 32, 256
	maxTrials           = 40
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
}

// search maximizes the NDCG of a sample by a pattern search over the settings that a job leaves out.
type search struct {
	*sample
	given  settings
	means  map[string]float64 // of the pairs' weights under each confidence function
	noise  float64            // about the largest singular value of as many random pairs
	trials map[settings]*metric.Ranking
}

func newSearch(s *sample, given settings) *search {
	weights, users := s.folds[0].train.weights, s.folds[0].users()
	uniform := !slices.ContainsFunc(weights, func(w float32) bool { return w != weights[0] })
	if given.Alpha > 0 || uniform {
		given.Confidence = cmp.Or(given.Confidence, als.Linear)
	}
	given.Epochs, given.Tolerance = min(given.Epochs, trialEpochs), max(given.Tolerance, trialTolerance)
	pairs := float64(max(1, len(weights)))
	x := &search{sample: s, given: given, means: map[string]float64{}, trials: map[settings]*metric.Ranking{},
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

// at returns the settings of a point, for all users.
func (x *search) at(p point) settings {
	o := x.given
	most := min(maxRank, len(x.events), x.folds[0].users(), int(plan.MaxDenseKeys/x.config.Plan.Train.Columns))
	o.Rank = cmp.Or(o.Rank, max(1, min(most, int(math.Ldexp(float64(min(originRank, most)), p.rank)))))
	o.Confidence = cmp.Or(o.Confidence, confidences[p.confidence])
	mean := x.means[o.Confidence]
	o.Alpha = cmp.Or(o.Alpha, rounded(math.Ldexp(2, min(p.alpha, 10))/mean))
	exponent := float64(0.75*linalg.Log1p(float64(o.Alpha*mean))) + float64(float64(p.l2)*math.Ln2/2)
	o.L2 = cmp.Or(o.L2, rounded(x.growth()*x.noise*linalg.Exp(exponent)))
	return o
}

// growth is the ratio of the singular values of all users to those of the sample. The penalty shrinks these by l2.
func (x *search) growth() float64 { return math.Sqrt(float64(x.every)) }

// rounded keeps three digits, so that a job with the printed settings gives the same model.
func rounded(x float64) float64 {
	x, _ = strconv.ParseFloat(strconv.FormatFloat(x, 'g', 3, 64), 64)
	return x
}

// score returns the summed NDCG of a point, or 0 if it would take one trial too many.
func (x *search) score(ctx context.Context, p point) (ndcg float64, err error) {
	o := x.at(p)
	if x.trials[o] == nil {
		if len(x.trials) == maxTrials {
			return 0, nil
		}
		scaled := o
		scaled.L2 /= x.growth()
		if x.trials[o], err = x.validate(ctx, scaled); err != nil {
			return 0, err
		}
	}
	return x.trials[o].Model.NDCG, nil
}

// climb repeats a move while it gains, from a point that has been scored.
func (x *search) climb(ctx context.Context, from, move point) (point, error) {
	gain := leastGain
	if move.rank > 0 {
		gain = leastRankGain
	}
	for {
		ndcg, err := x.score(ctx, from.plus(move))
		if err != nil || ndcg <= (1+gain)*x.trials[x.at(from)].Model.NDCG {
			return from, err
		}
		from = from.plus(move)
	}
}

func (x *search) run(ctx context.Context) (*outcome, error) {
	var best point
	if _, err := x.score(ctx, best); err != nil {
		return nil, err
	}
	cases := x.trials[x.at(best)].Users
	for i, idle := 0, 0; idle < len(moves) && cases >= leastCases; i++ {
		idle++
		for _, move := range moves[i%len(moves)] {
			next, err := x.climb(ctx, best, move)
			if err != nil {
				return nil, err
			}
			if next != best {
				best, idle = next, 0
				break
			}
		}
	}
	o := x.at(best)
	return &outcome{o.Objective, o.Rank, len(x.trials), x.every, cases, x.trials[o].Metrics()}, nil
}
