package plan

import (
	"math"
	"slices"
	"testing"

	"parley/internal/param"
)

// TestWindowsOfManyWorkers: windows shrink where there are many, every shard still comes once, and each
// window has the first quarter of the dataset, such as one label of sorted rows, in about the worker's share.
func TestWindowsOfManyWorkers(t *testing.T) {
	const rows = 3_000_000
	for _, c := range []struct {
		kind           string
		workers, batch int
		isBatch        bool
		shards         int // of a window, or up to a quarter more or less
	}{
		{"logistic", 8, 8192, false, 32},
		{"logistic", 16, 8192, true, 8},
		{"logistic", 16, 20480, true, 20},
		{"logistic", 16, 1024, false, 32},
		{"softmax", 16, 8192, false, 32},
		{"softmax", 32, 1024, false, 16},
		{"softmax", 128, 1024, false, 9},
	} {
		j := newJob(c.workers, c.batch, 0)
		j.Model.Kind = c.kind
		p := New(j, manifest(rows))
		if p.WindowIsBatch() != c.isBatch {
			t.Fatalf("%+v: a window is a batch: %v", c, !c.isBatch)
		}
		var all []param.ShardID
		for w := range param.Worker(c.workers) {
			windows := p.Stream(1, w)
			if c.isBatch && len(windows) != int(p.PerEpoch) {
				t.Fatalf("%+v: %d windows for %d rounds", c, len(windows), p.PerEpoch)
			}
			least, most := math.MaxInt, 0
			for _, window := range windows {
				if n := len(window.Shards); 4*n < 3*c.shards || 3*n > 4*c.shards {
					t.Fatalf("%+v: a window of %d shards", c, n)
				}
				front, _ := slices.BinarySearch(slices.Sorted(slices.Values(window.Shards)), param.ShardID(len(p.Train.Shards)/4))
				least, most, all = min(least, front), max(most, front), append(all, window.Shards...)
			}
			if most > least+1 {
				t.Errorf("%+v: windows have %d to %d shards of the first quarter", c, least, most)
			}
		}
		if slices.Sort(all); len(all) != len(p.Train.Shards) || len(slices.Compact(all)) != len(p.Train.Shards) {
			t.Errorf("%+v: not every shard once", c)
		}
		if slices.Equal(p.Stream(0, 0)[0].Shards, p.Stream(1, 0)[0].Shards) {
			t.Errorf("%+v: two epochs begin with the same window", c)
		}
	}
}
