package agent

import (
	"context"
	"maps"
	"slices"
	"sync"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// earlyParsing lets a trainer parse its rows while the sample is drawn and the job is planned. It does not know its
// workers yet, but those of a full-batch method get about the rows that it has fitted
// (docs/adr/0051-blocks-and-shares.md).
type earlyParsing struct {
	mu     sync.Mutex
	units  map[int]bool       // the units of the training data that were fitted here; nil once parsing has begun
	cancel context.CancelFunc // nil before that
}

// noteFitted records the units of an order to fit.
func (p *earlyParsing) noteFitted(units []*parleyv1.Unit) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.units == nil {
		p.units = map[int]bool{}
	}
	for _, u := range units {
		if plan.Set(u.GetSet()) == plan.SetTrain {
			p.units[int(u.GetNumber())] = true
		}
	}
}

// stop ends the parsing, or keeps it from beginning.
func (p *earlyParsing) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.units = nil; p.cancel != nil {
		p.cancel()
	}
}

// parseAhead begins to parse the fitted units in the background, once, if the job's workers will load their shards.
func (w *jobData) parseAhead(j *job.Job, rows *datashard.Loader) {
	p, train := &w.early, rows.Manifest()
	// A linear model gets its optimizer only after the sample, but nearly always a full-batch one.
	fullBatch := j.Method().FullBatch() || j.Model.About().AutoTraining && j.Open != nil && !j.Open.Given
	regrouped := j.Model.About().IDsOnly || j.Data.Group != "" || train.Counted
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.units) == 0 || regrouped || !fullBatch {
		return
	}
	var shards []plan.Shard
	for _, number := range slices.Sorted(maps.Keys(p.units)) {
		shards = append(shards, plan.Unit{Number: number}.FitShards(train)...)
	}
	ctx, cancel := context.WithCancel(w.ctx)
	p.units, p.cancel = nil, cancel
	w.group.Go(func() { rows.ParseAhead(ctx, shards) })
}
