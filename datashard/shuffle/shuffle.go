package shuffle

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/rows/batch"
)

// runShards is the number of shards in a run. Longer runs take fewer requests, but more memory for each.
const runShards = 16

// RunAt returns the rows of the run that begins with one of a dataset's shards.
func RunAt(all plan.Shards, id param.ShardID) plan.Shard {
	first, last := all[id], all[min(int(id)+runShards, len(all))-1]
	return plan.Shard{ID: id, FirstRow: first.FirstRow, Rows: last.FirstRow + last.Rows - first.FirstRow}
}

// Trainer is the trainer that collects its rows.
type Trainer struct {
	Address  string // its own, which gives it an order of the runs that differs from that of the others
	HasPeers bool   // other trainers hold some of the runs
}

// EachRun calls load concurrently with each run of a dataset's shards, and with memory that is valid during the call.
// It returns the first error.
func (t Trainer) EachRun(ctx context.Context, all plan.Shards,
	load func(ctx context.Context, run plan.Shard, spare *batch.RowBuffer) error) error {
	const requestsPerCore = 4
	runs := slices.Collect(slices.Chunk(all, runShards))
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	if t.HasPeers { // in the order of the rows, all trainers would wait for one holder at a time
		rank := func(run plan.Shards) uint64 { return xxh3.HashStringSeed(t.Address, uint64(run[0].ID)) }
		slices.SortFunc(runs, func(a, b plan.Shards) int { return cmp.Compare(rank(a), rank(b)) })
		group.SetLimit(requestsPerCore * runtime.GOMAXPROCS(0))
	}
	for _, shards := range runs {
		group.Go(func() error {
			spare := runBuffers.Get().(*batch.RowBuffer)
			defer runBuffers.Put(spare)
			err := load(ctx, RunAt(all, shards[0].ID), spare)
			if err != nil {
				return fmt.Errorf("load data shards %d to %d: %w", shards[0].ID, shards[len(shards)-1].ID, err)
			}
			return nil
		})
	}
	return group.Wait()
}

var runBuffers = sync.Pool{New: func() any { return new(batch.RowBuffer) }}
