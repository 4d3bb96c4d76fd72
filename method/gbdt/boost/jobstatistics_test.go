package boost

import (
	"slices"
	"testing"

	"parley/internal/param"
	"parley/method/gbdt"
)

// reportsOf returns what a trainer pulls after the tallying round.
func reportsOf(t *testing.T, c *cluster) (merged report) {
	for _, r := range c.ranges {
		var s server
		check(t, s.Load(r.Snapshot()))
		var own report
		check(t, decode(s.report, own.code))
		check(t, merged.merge(&own))
	}
	return merged
}

// A trainer that joins later gets the tallies, and must find the same bins as the others have got from the ranges.
func TestRangesComputeWhatFollowsFromTheTallies(t *testing.T) {
	for _, x := range []recipe{
		{loss: "mse", features: "hwb", rows: 1500, weighted: true, keys: "model.trees=2 model.leaves=4 run.ranges=3"},
		{loss: "softmax", features: "kw", rows: 800, keys: "model.trees=1 model.leaves=4 run.ranges=1"},
	} {
		p := newProblem(t, x)
		s := setupOf(p.plan.Train)
		statisticsOf := func(tallied report) *statistics {
			all, err := newStatistics(s, &tallied, new(gbdt.Forest))
			check(t, err)
			return all
		}
		c := p.newCluster(t)
		_, err := c.run(t, 2, 1)
		check(t, err)
		pulled := reportsOf(t, c)
		c.restart(t, false)
		_, tallied, err := readTraining(c.resumption, len(c.ranges))
		check(t, err)
		_, result, err := readTraining(c.result, len(c.ranges))
		check(t, err)
		if len(pulled.tallies)+len(result.tallies)+len(tallied.computed) > 0 {
			t.Fatalf("%s: not only a new trainer gets the tallies", x.loss)
		}

		got, want := statisticsOf(pulled), statisticsOf(tallied)
		check(t, got.chooseBins(nil))
		check(t, want.chooseBins(nil))
		if !slices.EqualFunc(got.edges, want.edges, slices.Equal) || !slices.EqualFunc(got.bins[0], want.bins[0], slices.Equal) {
			t.Errorf("%s: the ranges have other bins than a trainer computes", x.loss)
		}
		if len(slices.Concat(got.edges...)) == 0 {
			t.Errorf("%s: no statistic has bins to compare", x.loss)
		}
		gotValues, err := statisticsOf(result).modelValues()
		check(t, err)
		wantValues, err := want.modelValues()
		check(t, err)
		if !slices.EqualFunc(gotValues, wantValues, func(a, b gbdt.Statistic) bool { return slices.Equal(a.Values, b.Values) }) {
			t.Errorf("%s: the ranges have other values than a trainer computes", x.loss)
		}
	}
}

func TestMalformedBinsAreRejected(t *testing.T) {
	p := newProblem(t, recipe{loss: "mse", features: "w", keys: "model.trees=1 model.leaves=2"})
	c := p.newCluster(t)
	_, err := c.run(t, 1, 1)
	check(t, err)
	for name, damage := range map[string]func(x *computedStatistics){
		"another feature":        func(x *computedStatistics) { x.index++ },
		"a missing table":        func(x *computedStatistics) { x.bins = x.bins[:1] },
		"a short table":          func(x *computedStatistics) { x.bins[1] = x.bins[1][1:] },
		"a bin beyond the edges": func(x *computedStatistics) { x.bins[1][7] = uint8(len(x.edges[1]) + 1) },
		"too many edges":         func(x *computedStatistics) { x.edges[0] = make([]float32, 32) },
	} {
		pulled := reportsOf(t, c)
		damage(&pulled.computed[0])
		all, err := newStatistics(setupOf(p.plan.Train), &pulled, new(gbdt.Forest))
		check(t, err)
		if err := all.chooseBins(nil); param.KindOf(err) != param.Corrupt {
			t.Errorf("%s gives the error %v", name, err)
		}
	}
}
