package datashard

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/job"
)

// TestSampleOnPeers: holders parse the sample if they can, and it is always the one that a single process draws.
func TestSampleOnPeers(t *testing.T) {
	t.Run("shards", func(t *testing.T) { testSampleOnPeers(t, false, 150) })
	t.Run("short runs", func(t *testing.T) { testSampleOnPeers(t, true, 250) })
}

// The sampler parses the shards or runs that span two splits itself. mostUnparsed bounds their rows on the holder.
func testSampleOnPeers(t *testing.T, shortRuns bool, mostUnparsed int64) {
	source := Source{Path: job.Location(write(t, "x.csv", "label,price,shop\n"+salesAs("%d,%s,%s", sales(3000)))), Spec: salesSpec(), ShortRuns: shortRuns}
	alone := openAs(t, source, Options{})
	manifestOf(t, alone)
	want, err := alone.last.SampleOf(t.Context(), &job.Data{}, nil, 2000)
	if err != nil {
		t.Fatal(err)
	}
	for _, holder := range []string{"ready", "not ready", "other features", "damaged", "dead"} {
		t.Run(holder, func(t *testing.T) {
			cluster := newTrainers(t, source, 2, 7001)
			m := *cluster.describe()
			sampler, other := cluster.all[0].last, cluster.all[1]
			switch holder {
			case "not ready":
				other.last = nil
			case "other features":
				few := Source{Path: job.Location(write(t, "x.csv", "label,price,shop\n"+salesAs("%d,%s,%s", sales(50)))), Spec: salesSpec()}
				m.Transform = manifestOf(t, openAs(t, few, Options{})).Transform
				if err := use(other, &m); err != nil {
					t.Fatal(err)
				}
			}
			var unparsed atomic.Int64 // rows that the sampler has asked for, to parse them itself
			sampler.isLarge = true
			sampler.options.Peers = func(ctx context.Context, _ string, r ExtentRequest, buffer *[]byte) (*Extent, error) {
				if r.ShardKey == "" {
					unparsed.Add(r.To - r.From)
				}
				if holder == "dead" {
					return nil, nil
				}
				e, err := other.Extent(ctx, r, buffer)
				if holder == "damaged" && r.ShardKey != "" && len(e.Data) > 0 {
					e.Data[len(e.Data)/2]++
				}
				return e, err
			}
			got, err := sampler.SampleOf(t.Context(), &job.Data{}, nil, 2000)
			if err != nil {
				t.Fatal(err)
			}
			if !cmp.Equal(want.Rows, got.Rows) {
				t.Error("the sample differs from that of one process")
			}
			if n := unparsed.Load(); holder == "ready" && n > mostUnparsed { // of about 1,000
				t.Errorf("the sampler has parsed %d rows of the holder", n)
			}
		})
	}
}
