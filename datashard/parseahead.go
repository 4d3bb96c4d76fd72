package datashard

import (
	"context"
	"math"
	"runtime"
	"sync/atomic"

	"parley/internal/linalg/parallel"
	"parley/internal/plan"
)

// ParseAhead parses shards into the caches, where Load finds them. It uses the cores that would otherwise wait for
// the sample. It returns when stop is set, when the rows take maxBytes, or at an error, which that Load meets again and
// reports.
func (l *Loader) ParseAhead(ctx context.Context, shards []plan.Shard, maxBytes int64, stop *atomic.Bool) {
	const samplingCores = 2 // for the statistics and for the baseline; in a cluster they often wait for other trainers
	cores, blocks := runtime.GOMAXPROCS(0), len(shards)/l.shardsPerBlock
	if !l.shared {
		cores = max(0, cores-samplingCores)
	}
	if l.checkTransform() != nil || l.disk == nil && l.bypassCache {
		return
	}
	var bytes atomic.Int64
	parallel.Do(cores, math.MaxInt32, func(core int) {
		for i := core * blocks / cores; i < (core+1)*blocks/cores && ctx.Err() == nil && !stop.Load() && bytes.Load() < maxBytes; i++ {
			n := int(shards[i*l.shardsPerBlock].ID) / l.shardsPerBlock
			block, err := l.cachedBlock(ctx, n)
			if err != nil {
				return
			}
			bytes.Add(block.Bytes())
			runtime.Gosched() // requests for the sample go first
		}
	})
}
