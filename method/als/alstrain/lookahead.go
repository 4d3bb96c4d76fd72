package alstrain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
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
	var current *sample
	chosen, err := x.choose(func(replay *search, t trial) (*metric.Ranking, error) {
		switch current = replay.sample; {
		case known[t] != nil:
			return known[t], nil
		case round.Units == 1:
			return run(current, t.Settings)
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
	next := x.likelyTrials(known, round.Units)
	if unit >= len(next) {
		return found, nil
	}
	ranking, err := run(current, next[unit].Settings)
	switch {
	case err == nil:
		found.Trial, err = json.Marshal(trialResult{next[unit], ranking})
	case unit > 0: // The search may never need this trial. If it does, unit 0 repeats it and reports the error.
		err = nil
	}
	return found, err
}

// likelyTrials returns up to n trials on one sample that have not run. The first is the one that the search needs next.
// The others are those that it asks for most often, if it is replayed with guesses for the unknown results.
func (x *search) likelyTrials(known results, n int) []trial {
	const replaysPerTrial, leastShare = 16, 0.05 // a trial that fewer replays ask for is not worth a trainer's time
	replays := replaysPerTrial * n
	var trials []trial
	asked := map[trial]int{}
	for number := range uint64(replays) {
		guesses := uint64(0)
		_, _ = x.choose(func(replay *search, t trial) (*metric.Ranking, error) { // the only error is errUnknown
			if known[t] != nil {
				return known[t], nil
			}
			if guesses == uint64(n) || len(trials) > 0 && t.Every != trials[0].Every {
				return nil, errUnknown
			}
			if asked[t]++; asked[t] == 1 {
				trials = append(trials, t)
			}
			guesses++
			return replay.guess(t, linalg.Mix(number<<32+guesses)), nil
		})
	}
	trials = slices.DeleteFunc(trials, func(t trial) bool { return float64(asked[t]) < leastShare*float64(replays) })
	slices.SortStableFunc(trials, func(a, b trial) int { return cmp.Compare(asked[b], asked[a]) })
	return trials[:min(n, len(trials))]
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
