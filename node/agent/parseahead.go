package agent

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// earlyParsing lets a trainer parse its rows while the sample is drawn and the job is planned. It does not know its
// workers yet, but those of a full-batch method get about the rows that it has fitted
// (docs/adr/0051-blocks-and-shares.md).
type earlyParsing struct {
	mu    sync.Mutex
	units map[int]bool // the units of the training data that were fitted here; nil once parsing has begun
	// stop is set when workers arrive. It lets the current shards finish, since a worker may be waiting for them.
	stop atomic.Bool
}

// noteFitted records the units of an order to fit.
func (p *earlyParsing) noteFitted(units []*parleyv1.Unit) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.units == nil {
		p.units = map[int]bool{}
	}
	for _, u := range units {
		if u.GetSet() == plan.SetTrain {
			p.units[int(u.GetNumber())] = true
		}
	}
}

// parseAhead begins to parse the fitted units in the background, once, if the job's workers will load their shards.
func (w *jobData) parseAhead(j *job.Job, rows *datashard.Loader) {
	p, train := &w.early, rows.Manifest()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.units) == 0 || train.Counted || rows.ExpectsBlocks() || !readsInOrder(j) {
		return
	}
	var shards []plan.Shard
	for _, number := range slices.Sorted(maps.Keys(p.units)) {
		shards = append(shards, plan.Unit{Number: number}.FitShards(train)...)
	}
	p.units = nil
	const mostBytes = 128 << 20 // in case the workers get other rows
	w.group.Go(func() { rows.ParseAhead(w.ctx, shards, mostBytes, &p.stop) })
}
