package datashard

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/datashard/rowcache"
	"parley/internal/job"
)

// TestParseAhead: the rows that a trainer has parsed ahead are the holder's, and need no request when they are loaded.
func TestParseAhead(t *testing.T) {
	path := write(t, "x.csv", "label,price,shop\n"+salesAs("%d,%s,%s", sales(1000)))
	for _, c := range []struct {
		maxBytes          int64
		stopped, requests bool
	}{{1 << 20, false, false}, {1 << 20, true, true}, {1, false, true}} {
		cluster := newTrainers(t, Source{Path: job.Location(path), Spec: salesSpec()}, 3, 1<<20)
		m := cluster.describe()
		holder, reader := cluster.all[m.Splits[0].Holder[0]-'0'].last, cluster.all[2].last
		var stop, requested atomic.Bool
		stop.Store(c.stopped)
		reader.distributed, reader.memoryCache, reader.shardsPerBlock, reader.bypassCache = true, rowcache.New(1<<20), 1, false
		reader.ParseAhead(t.Context(), m.Shards, c.maxBytes, &stop)
		reader.options.Peers = func(ctx context.Context, holder string, r ExtentRequest, buffer *[]byte) (*Extent, error) {
			requested.Store(true)
			return cluster.fetch(ctx, holder, r, buffer)
		}
		for _, s := range m.Shards {
			want, _ := holder.Load(t.Context(), s.ID, nil)
			got, err := reader.Load(t.Context(), s.ID, nil)
			if diff := cmp.Diff(want, got); err != nil || diff != "" {
				t.Fatalf("shard %d: %v %s", s.ID, err, diff)
			}
		}
		if requested.Load() != c.requests {
			t.Errorf("%+v: loading has requested rows: %t", c, requested.Load())
		}
	}
}
