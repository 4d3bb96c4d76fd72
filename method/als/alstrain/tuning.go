package alstrain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/metric"
	"parley/internal/plan"
)

// The trials of a step of the search do not depend on each other. In a round of tuning each trainer runs one of them,
// and a single trainer runs them together.
// Every round replays the search from its start, with the results so far. The search thus sees the same results in the same
// order on any number of trainers. Trainers for which a step has no trial run those that later steps are likely to need.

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
	var missing []trial // of the step at which the replay has ended
	var likely []trial  // of the steps after that one
	chosen, err := x.choose(func(replay *search, step []trial) (rankings []*metric.Ranking, err error) {
		if round.Units == 1 && !round.Timed && !round.Last {
			beforeCut := step
			if n := round.Cut - replay.count - 1; n >= 0 && n < len(step) {
				beforeCut = step[:n]
			}
			if err := x.runTogether(known, beforeCut, run); err != nil {
				return nil, err
			}
		}
		for i, t := range step {
			ranking := known[t]
			if number := replay.count + i + 1; number == round.Cut || round.Last && ranking == nil {
				if len(missing) > 0 {
					break
				}
				found.CutTrial = number
				return rankings, errCut
			}
			if rankings = append(rankings, ranking); ranking == nil {
				missing = append(missing, t)
			}
		}
		if len(missing) > 0 {
			likely = buffer.Map(replay.likely, func(p point) trial { return replay.trialOf(replay.at(p)) })
			return nil, errUnknown
		}
		return rankings, nil
	})
	if err == nil {
		found.Prepared, err = json.Marshal(chosen)
	}
	if !errors.Is(err, errUnknown) {
		return found, err
	}

	found.Unfinished = true
	if round.Units > 1 { // a round is as long as its slowest trial, so the slow ones go together
		slices.SortStableFunc(missing, func(a, b trial) int { return cmp.Compare(b.Settings.Rank, a.Settings.Rank) })
	}
	trials := known.withSpare(missing, likely)
	if unit >= len(trials) {
		return found, nil
	}
	ranking, err := run(x.sampleOf(trials[unit]), trials[unit].Settings)
	if err == nil {
		found.Trial, err = json.Marshal(trialResult{trials[unit], ranking})
	}
	if unit >= len(missing) { // a trial may fail the search only once it is needed, as it would on one trainer
		return found, nil
	}
	return found, err
}

// runTogether runs those of some trials that are not known yet, and adds their results. A trial has steps for only one
// core, so several run at once, as long as their vectors need no more memory than those of one with the highest rank.
func (x *search) runTogether(known results, trials []trial,
	run func(*sample, settings) (*metric.Ranking, error)) error {
	trials = slices.DeleteFunc(slices.Clone(trials), func(t trial) bool { return known[t] != nil })
	atOnce := runtime.GOMAXPROCS(0)
	for _, t := range trials {
		atOnce = min(atOnce, maxRank/max(originRank, t.Settings.Rank))
	}
	rankings := make([]*metric.Ranking, len(trials))
	err := parallel.TryAtOnce(context.Background(), len(trials), atOnce, func(_ context.Context, i int) (err error) {
		rankings[i], err = run(x.sampleOf(trials[i]), trials[i].Settings)
		return err
	})
	for i, t := range trials {
		known[t] = rankings[i]
	}
	return err
}

// withSpare returns the trials that a step needs, followed by those of likely that have not run. It leaves out any that
// would make the round longer, by a rank above that of the first needed trial.
func (r results) withSpare(needed, likely []trial) []trial {
	trials := slices.Clone(needed)
	for _, t := range likely {
		if r[t] == nil && t.Settings.Rank <= needed[0].Settings.Rank && !slices.Contains(trials, t) {
			trials = append(trials, t)
		}
	}
	return trials
}

// sampleOf returns the sample that a trial runs on. The search must be at its start.
func (x *search) sampleOf(t trial) *sample {
	if t.Every == x.whole.every {
		return x.whole
	}
	return x.sample
}
