package selection

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/job"
)

func TestSizeAndNumberOfTrees(t *testing.T) {
	type sizes = map[string]float64
	const usual, large, largest = "gbdt, random splits", "gbdt, 127 leaves, random splits", "gbdt, 255 leaves, random splits"
	const endless = 10_000
	for name, c := range map[string]struct {
		space    Space
		trees    int
		errors   sizes
		want     string
		settings string
	}{
		// 80 trees at five times the rate, on four fifths of the rows, make 500 of the same size.
		"larger trees":  {Space{}, 80, sizes{usual: 0.5, large: 0}, large, "trees=352 optimizer.rate=0.05 model.leaves=255"},
		"more rows":     {Space{Scale: 1.5}, 80, sizes{usual: 0, large: 0.5}, usual, "trees=612 optimizer.rate=0.05 model.leaves=72"},
		"a short trial": {Space{}, 20, sizes{usual: 0.5, large: 0}, usual, "trees=125 "},
		"a given size":  {Space{GivenSize: true}, 80, sizes{usual: 0.5, large: 0}, usual, "model.leaves=48"},
		"the ceiling":   {Space{}, endless, sizes{usual: 2, large: 0.7, largest: 0}, largest, "trees=615 optimizer.rate=0.1 "},
		"exact splits":  {Space{Columns: 9}, 80, sizes{large: 0.6, "gbdt, 127 leaves": 0}, "gbdt, 127 leaves", "column_fraction=0.8"},
		"classes":       {Space{Outputs: 5}, 80, sizes{large: 0}, large, "trees=200 optimizer.rate=0.125 "},
		"larger data": {Space{Doublings: 2, Scale: 4}, endless, sizes{"gbdt, 127 leaves": 0}, "gbdt, 127 leaves",
			"trees=800 optimizer.rate=0.15 model.leaves=255"},
		"too many rows":    {Space{Doublings: 4, Scale: 30}, 100, sizes{"gbdt, 127 leaves": 0}, "gbdt, 127 leaves", "trees=800 "},
		"much larger data": {Space{Doublings: 9, Scale: 600}, 80, sizes{"gbdt": 0}, "gbdt", ""},
		"a lower rate":     {Space{}, 24, sizes{"gam": 0.4, usual: 0.5, "480 trees": 0}, usual, "optimizer.rate=0.05 "},
	} {
		c.space.Losses, c.space.Rows, c.space.Outputs = []string{""}, 10_000, max(1, c.space.Outputs)
		found, err := Choose(t.Context(), c.space, &simulated{rows: 10_000, signal: 2, trees: c.trees, errors: c.errors})
		all := found.Candidates
		got := (&job.Selection{Candidates: all}).Chosen()
		if err != nil || got.Name != c.want || !strings.Contains(strings.Join(got.Settings, " "), c.settings) ||
			c.settings == "" && len(got.Settings) > 0 || got.AtCeiling != (c.trees > 80) {
			t.Errorf("%s: %+v is chosen, want %s with %s (%v)", name, got, c.want, c.settings, err)
		}
	}
}

func TestNamedTreesChangeOnlyIfLargerOnesWin(t *testing.T) {
	const large = "gbdt, 127 leaves, random splits"
	for size, wins := range map[float64]bool{0: true, 2: false, -1: false} {
		trainer := &simulated{rows: 10_000, errors: map[string]float64{large: size}}
		all, err := ChooseTrees(t.Context(), Space{Rows: 10_000, Outputs: 1}, "mse", nil, trainer)
		if got := (&job.Selection{Candidates: all}).Chosen(); err != nil || (got != nil) != wins || wins && got.Name != large {
			t.Errorf("if larger trees have the error %v: %+v, %v", size, got, err)
		}
	}
}

// A short trial by time may have been stopped by the level of the latest rows, which the job's validation sees past.
func TestShortForecastLeavesItsTreesToTheJob(t *testing.T) {
	for trees, fixed := range map[int]bool{2: false, 60: true} {
		trainer := &simulated{rows: 10_000, signal: 9, trees: trees, errors: map[string]float64{"gam": 5}}
		found, err := Choose(t.Context(), Space{Losses: []string{""}, Rows: 10_000, Outputs: 1, ByTime: true}, trainer)
		got := found.Chosen()
		if err != nil || got.Family != job.TreeFamily ||
			strings.Contains(strings.Join(got.Settings, " "), "model.trees=") != fixed {
			t.Errorf("after %d trees, %+v is chosen (%v)", trees, got, err)
		}
	}
}

func TestCrossesAreLeftOutOnlyIfNoModelCanUseThem(t *testing.T) {
	ab, bc := []string{"a", "b"}, []string{"b", "c"}
	for name, c := range map[string]struct {
		pairs [][]string
		codes []string // which the additive model does better without
		gain  float64
		tried bool
	}{
		"the additive model has them": {pairs: [][]string{bc, ab}, gain: 0.01},
		"it lacks one":                {pairs: [][]string{ab}, gain: 0.01, tried: true},
		"it lacks the codes":          {pairs: [][]string{bc, ab}, codes: []string{"d"}, gain: 0.01, tried: true},
		"trees may catch up":          {pairs: [][]string{bc, ab}, gain: 0.2, tried: true},
	} {
		space := Space{Rows: 10_000, Doublings: 6, Outputs: 1, Losses: []string{""}, Codes: c.codes,
			Crosses: [][]string{ab, bc}, CrossGain: c.gain}
		trainer := &simulated{rows: space.Rows, signal: 2, errors: map[string]float64{"gam": 0, "gbdt": 0.5}, pairs: c.pairs}
		found, err := Choose(t.Context(), space, trainer)
		tried := slices.ContainsFunc(found.Candidates, func(x job.Candidate) bool { return x.Crosses != nil })
		if err != nil || tried != c.tried {
			t.Errorf("%s: the crosses are tried: %t, error %v", name, tried, err)
		}
	}
}
