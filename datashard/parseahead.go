package datashard

import (
	"context"
	"math"
	"runtime"
	"sync/atomic"

	"parley/internal/linalg/parallel"
	"parley/internal/plan"
	"parley/internal/rows/batch"
)

// ParseAhead parses shards into the caches until stop is set, so that a later Load is quick. It uses the cores that would
// otherwise wait for the sample, and does nothing if the rows cannot be kept. It stops at an error, which that Load
// meets again and reports.
func (l *Loader) ParseAhead(ctx context.Context, shards []plan.Shard, stop *atomic.Bool) {
	const samplingCores = 2 // for the statistics and for the baseline; in a cluster they often wait for other trainers
	cores := runtime.GOMAXPROCS(0)
	if !l.shared {
		cores -= samplingCores
	}
	if cores < 1 || l.disk == nil && l.bypassCache {
		return
	}
	blocks := len(shards) / l.shardsPerBlock
	parallel.Do(cores, math.MaxInt32, func(core int) {
		var spare batch.RowBuffer
		for block := core * blocks / cores; block < (core+1)*blocks/cores && ctx.Err() == nil && !stop.Load(); block++ {
			runtime.Gosched() // requests for the sample go first
			if _, err := l.load(ctx, shards[block*l.shardsPerBlock].ID, &spare); err != nil {
				return
			}
		}
	})
}
