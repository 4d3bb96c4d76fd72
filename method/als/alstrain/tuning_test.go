package alstrain

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"parley/internal/numeric/metric"
	"parley/internal/plan"
	"parley/method/als"
)

type trialFunc = func(*sample, settings) (*metric.Ranking, error)

// tuneInRounds does what the coordinator does with a number of trainers. It returns the outcome, and the number of
// rounds that had trials.
func tuneInRounds(x *search, units int, run trialFunc) (outcome []byte, rounds int, err error) {
	for round := (plan.TuningRound{Units: units}); rounds < 100; rounds++ {
		next := round
		for unit := range units {
			found, err := x.runUnitWith(round, unit, run)
			if err != nil || !found.Unfinished {
				return found.Prepared, rounds, err
			}
			if found.Trial != nil {
				next.Trials = append(next.Trials, found.Trial)
			}
		}
		round = next
	}
	return nil, rounds, errors.New("the search does not end")
}

// landscape returns made-up trials, whose NDCG has a peak at random settings. The best l2 depends on the sample.
func landscape(seed uint64) trialFunc {
	r := rand.New(rand.NewPCG(seed, 0))
	rank, alpha, l2 := 3+4*r.Float64(), 4*r.NormFloat64(), 4+r.NormFloat64()
	return func(s *sample, o settings) (*metric.Ranking, error) {
		distance := math.Pow(math.Log2(float64(o.Rank))-rank, 2) + math.Pow(math.Log2(o.Alpha)-alpha, 2)/4 +
			math.Pow(math.Log2(o.L2*math.Sqrt(float64(s.every)))-l2, 2) + float64(len(o.Confidence))/4
		return &metric.Ranking{Users: 1000, Items: 100, Model: metric.RankingSums{NDCG: 200 / (1 + distance/20)}}, nil
	}
}

// twoSampleSearch returns a gridSearch whose sample is the thinned one of another.
func twoSampleSearch() *search {
	x := gridSearch(settings{})
	thin := *x.whole
	thin.every = 4
	x.sample = &thin
	return x
}

// sequentially returns the outcome of a search that runs one trial after the other, and those trials.
func sequentially(t *testing.T, x *search, run trialFunc) ([]byte, map[trial]bool) {
	trials := map[trial]bool{}
	found, err := x.choose(inTurn(func(s *sample, o settings) (*metric.Ranking, error) {
		trials[trial{s.every, o}] = true
		return run(s, o)
	}))
	check(t, err)
	encoded, err := json.Marshal(found)
	check(t, err)
	return encoded, trials
}

func TestTrainersChooseTheSameInFewerRounds(t *testing.T) {
	for seed := range uint64(20) {
		x, run := twoSampleSearch(), landscape(seed)
		want, trials := sequentially(t, x, run)
		for units, leastSpeedup := range map[int]float64{1: 0, 2: 1.5, 8: 2.5} {
			got, rounds, err := tuneInRounds(x, units, run)
			check(t, err)
			if !bytes.Equal(got, want) {
				t.Errorf("seed %d: %d units choose %s, want %s", seed, units, got, want)
			}
			if float64(rounds)*leastSpeedup > float64(len(trials)) {
				t.Errorf("seed %d: %d units need %d rounds for %d trials", seed, units, rounds, len(trials))
			}
		}
	}
}

// The best l2 of the whole sample is two moves from that of the thinned one, and all other settings are given.
func TestIdleTrainersRunLaterTrials(t *testing.T) {
	x := twoSampleSearch()
	x.given.Rank, x.given.Alpha, x.given.Confidence = 8, 1, als.Linear
	peaks := map[int]float64{4: x.at(point{}).L2, 1: x.at(point{l2: 6}).L2} // by sample.every
	var wholeTrials atomic.Int64
	run := func(s *sample, o settings) (*metric.Ranking, error) {
		if s.every == 1 {
			wholeTrials.Add(1)
		}
		if s.every == 1 && o.L2 < peaks[4] {
			return nil, errors.New("a trial that the search does not need has failed")
		}
		miss := math.Log2(o.L2 / peaks[s.every])
		return &metric.Ranking{Users: 1000, Items: 100, Model: metric.RankingSums{NDCG: 100 - 10*miss*miss}}, nil
	}
	want, _, err := tuneInRounds(x, 1, run)
	check(t, err)
	if wholeTrials.Load() != 4 {
		t.Errorf("one trainer runs %d trials on the whole sample, want the start and three moves up", wholeTrials.Load())
	}
	got, rounds, err := tuneInRounds(x, 8, run)
	check(t, err)
	if !bytes.Equal(got, want) || rounds != 3 {
		t.Errorf("8 trainers choose %s in %d rounds, want %s in two on the thinned sample and one on the whole", got, rounds, want)
	}
}

func TestSpareTrialsDoNotLengthenARound(t *testing.T) {
	ofRank := func(rank int) trial { return trial{Settings: settings{Rank: rank}} }
	known := results{ofRank(2): new(metric.Ranking)}
	got := known.withSpare([]trial{ofRank(8)}, []trial{ofRank(16), ofRank(8), ofRank(4), ofRank(2), ofRank(4)})
	if want := []trial{ofRank(8), ofRank(4)}; !slices.Equal(got, want) {
		t.Errorf("the round has the trials %v, want %v", got, want)
	}
}

func TestRankAtItsLimitNeedsNoTrial(t *testing.T) {
	x := gridSearch(settings{Rank: 8})
	x.resultsOf = inTurn(landscape(1))
	x.use(x.whole)
	x.raiseRank(l2Axis)
	if x.count != 1 {
		t.Errorf("the search has run %d trials, want only that of its center", x.count)
	}
}

func TestFailedTrialFailsTheSearch(t *testing.T) {
	run, broken := landscape(1), errors.New("broken")
	for _, units := range []int{1, 3} {
		_, _, err := tuneInRounds(twoSampleSearch(), units, func(s *sample, o settings) (*metric.Ranking, error) {
			if s.every == 1 {
				return nil, broken
			}
			return run(s, o)
		})
		if !errors.Is(err, broken) {
			t.Errorf("%d units: got %v", units, err)
		}
	}
}

// TestCutRepeatsTheEndOfTime: whichever trials of a step several trainers have run, the cut that they report gives a single
// trainer the same outcome.
func TestCutRepeatsTheEndOfTime(t *testing.T) {
	x, run := twoSampleSearch(), landscape(1)
	for round := (plan.TuningRound{Units: 3, Timed: true}); ; {
		last, next := round, round
		last.Last = true
		ended, err := x.runUnitWith(last, 0, run)
		again, _ := x.runUnitWith(plan.TuningRound{Units: 1, Cut: ended.CutTrial}, 0, run)
		if err != nil || ended.Unfinished || !bytes.Equal(ended.Prepared, again.Prepared) {
			t.Fatalf("cut at %d: %s (%v), repeated as %s", ended.CutTrial, ended.Prepared, err, again.Prepared)
		}
		if ended.CutTrial == 0 {
			return
		}
		for unit := range round.Units {
			if found, _ := x.runUnitWith(round, unit, run); found.Trial != nil {
				next.Trials = append(next.Trials, found.Trial)
			}
		}
		round = next
	}
}
