package alstrain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
)

// Each trial of the search depends on the results before it. Several trainers speed it up by looking ahead: one runs
// the trial that is needed next, and the others those that are most likely to follow. Every round replays the search
// from its start, with the results so far. The search thus sees the same results in the same order on any number of
// trainers, and never learns of a trial that it has not asked for.

// trialResult is a plan.SampleStatistics.Trial.
type trialResult struct {
	Trial   trial
	Ranking *metric.Ranking
}

// results are those of the trials that have run.
type results map[trial]*metric.Ranking

// errUnknown ends a replay of the search, at a trial that has not run.
var errUnknown = errors.New("the trial has not run")

// errCut ends the search for good, with its best point so far.
var errCut = errors.New("the search is cut short")

// runUnit is the plan.TuningFunc of a search.
func (x *search) runUnit(ctx context.Context, round plan.TuningRound, unit int) (plan.SampleStatistics, error) {
	return x.runUnitWith(round, unit, func(s *sample, o settings) (*metric.Ranking, error) { return s.validate(ctx, o) })
}

// runUnitWith is runUnit with the function that runs a trial.
func (x *search) runUnitWith(round plan.TuningRound, unit int, run func(*sample, settings) (*metric.Ranking, error)) (found plan.SampleStatistics, err error) {
	known := results{}
	for _, encoded := range round.Trials {
		var r trialResult
		if err := json.Unmarshal(encoded, &r); err != nil {
			return found, fmt.Errorf("the result of a trial: %w", err)
		}
		known[r.Trial] = r.Ranking
	}
	chosen, err := x.choose(func(replay *search, t trial) (*metric.Ranking, error) {
		switch {
		case replay.count+1 == round.Cut, round.Last && known[t] == nil:
			found.CutTrial = replay.count + 1
			return nil, errCut
		case known[t] != nil:
			return known[t], nil
		case round.Units == 1 && !round.Timed:
			return run(x.sampleOf(t), t.Settings)
		}
		return nil, errUnknown
	})
	if err == nil {
		found.Prepared, err = json.Marshal(chosen)
	}
	if !errors.Is(err, errUnknown) {
		return found, err
	}

	found.Unfinished = true
	likely, asked := x.likelyTrials(known, round.Units)
	next := x.roundOf(likely, asked, round.Units)
	if unit >= len(next) {
		return found, nil
	}
	ranking, err := run(x.sampleOf(next[unit]), next[unit].Settings)
	switch {
	case err == nil:
		found.Trial, err = json.Marshal(trialResult{next[unit], ranking})
	case unit > 0: // The search may never need this trial. If it does, unit 0 repeats it and reports the error.
		err = nil
	}
	return found, err
}

// sampleOf returns the sample that a trial runs on. The search must be at its start.
func (x *search) sampleOf(t trial) *sample {
	if t.Every == x.whole.every {
		return x.whole
	}
	return x.sample
}

// cost estimates the time of a trial, in arbitrary units.
func (x *search) cost(t trial) float64 {
	const pairsPerItem = 32 // solving and ranking an item takes about as long as this many pairs
	s := x.sampleOf(t)
	return float64(max(originRank, t.Settings.Rank)) * float64(len(s.folds[0].train.weights)+pairsPerItem*len(s.events))
}

// roundOf selects up to n of the likelyTrials for a round, beginning with the one that the search needs next. A round
// is as long as its slowest trial, so one of a high rank would hold up many cheap ones. Of all limits on the cost of a
// trial, roundOf takes the one that gives the most useful work per unit of time. It divides that rate by the fourth root
// of the time, a tuned preference for short rounds, whose results tell which of the long trials are needed.
func (x *search) roundOf(likely []trial, asked map[trial]int, n int) (best []trial) {
	useful := func(t trial) float64 { return float64(float64(asked[t]) * x.cost(t)) }
	slices.SortStableFunc(likely[1:], func(a, b trial) int { return cmp.Compare(useful(b), useful(a)) })
	bestRate := 0.0
	for _, slowest := range likely {
		limit := max(x.cost(slowest), x.cost(likely[0]))
		some := slices.DeleteFunc(slices.Clone(likely), func(t trial) bool { return x.cost(t) > limit })
		some = some[:min(n, len(some))]
		work := 0.0
		for _, t := range some {
			work += useful(t)
		}
		if rate := work / limit / math.Sqrt(math.Sqrt(limit)); rate > bestRate {
			best, bestRate = some, rate
		}
	}
	return best
}

// likelyTrials replays the search with guesses for up to n unknown results. It returns the trials that it asks for,
// beginning with the one that it needs next, and how many replays have asked for each.
func (x *search) likelyTrials(known results, n int) (trials []trial, asked map[trial]int) {
	const replaysPerTrial, leastShare = 16, 0.05 // a trial that fewer replays ask for is not worth a trainer's time
	replays := replaysPerTrial * n
	asked = map[trial]int{}
	for number := range uint64(replays) {
		guesses := uint64(0)
		_, _ = x.choose(func(replay *search, t trial) (*metric.Ranking, error) { // the only error is errUnknown
			if known[t] != nil {
				return known[t], nil
			}
			if guesses == uint64(n) {
				return nil, errUnknown
			}
			if asked[t]++; asked[t] == 1 {
				trials = append(trials, t)
			}
			guesses++
			return replay.guess(t, linalg.Mix(number<<32+guesses)), nil
		})
	}
	return slices.DeleteFunc(trials, func(t trial) bool { return float64(asked[t]) < leastShare*float64(replays) }), asked
}

// guess returns a made-up result for a trial, which is clearly better or worse than that of the best point.
func (x *search) guess(t trial, random uint64) *metric.Ranking {
	best := x.at(x.best)
	result := &metric.Ranking{Users: leastCases, Model: metric.RankingSums{NDCG: 1}}
	if x.trials[best] == nil { // the first trial on this sample
		return result
	}
	percentBetter := uint64(35)
	switch {
	case t.Settings.Rank > best.Rank:
		percentBetter = 60
	case t.Settings.Rank < best.Rank:
		percentBetter = 10
	}
	factor := 1 - 2*leastRankGain
	if random%100 < percentBetter {
		factor = 1 + 2*leastRankGain
	}
	result.Model.NDCG = factor * x.trials[best].Model.NDCG
	return result
}
