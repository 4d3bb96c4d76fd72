package trainer

import (
	"cmp"
	"context"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// This file builds the mini-batches of a worker in the background. The host, which runs a job on one trainer, has a
// limited pool of blocks, each of which is the memory of one batch. A lease is a claim to a block, and its channel
// granted is closed once it has one. Ticks count a worker's progress, without which the coordinator would take it for
// stalled and move it.

// batchPrefetcher builds a worker's next batch while the worker waits for the servers, since building batches
// is most of a trainer's work. It holds up to two of the host's blocks. A batch depends only on its round, so
// prefetching changes no result: an error is reported in the round that it belongs to, or never if that round
// is not requested.
//
// Only the worker's minibatchLoop calls it. Each build runs on a goroutine of its own, one at a time.
type batchPrefetcher struct {
	// host lends the blocks, and limits the concurrent builds.
	host *Host
	// source makes the batches. While a build is running, only that may use it.
	source *batchSource
	// until is the round before which the worker's assignment ends.
	until param.Round
	// current is the lease of the batch that next has returned. It is nil after release.
	current *blockLease
	// ahead is the lease of the build whose result has not been taken, or nil if there is none.
	ahead *blockLease
	// cancel stops that build.
	cancel context.CancelFunc
	// built receives the result of that build. It has room for it, so the build never blocks.
	built chan error
}

// newBatchPrefetcher returns the prefetcher of a worker, for the current step of a stream or else for the job's data.
func newBatchPrefetcher(h *Host, w param.Worker, until param.Round) *batchPrefetcher {
	data := cmp.Or(h.step.Load(), &stepData{plan: h.config.Plan, rows: h.config.Train})
	return &batchPrefetcher{
		host:   h,
		until:  until,
		source: newBatchSource(data.plan, data.rows, w),
		built:  make(chan error, 1),
	}
}

// request starts building the batch of a round, unless that has begun. The channel is closed when it has a block.
func (b *batchPrefetcher) request(ctx context.Context, round param.Round) <-chan struct{} {
	if b.ahead == nil || b.ahead.round != round {
		b.abandon()
		lease := b.host.blocks.lease(round, b.source.worker)
		ctx, b.cancel = context.WithCancel(ctx)
		b.ahead = lease
		go func() {
			// Do turns a panic of the build into an error, which fails only this job.
			b.built <- b.host.goroutines.Do(func() error { return b.build(ctx, lease) })
		}()
	}
	return b.ahead.granted
}

// next returns the batch of a round and starts building the following one. The block is valid
// until release or the next call.
func (b *batchPrefetcher) next(ctx context.Context, round param.Round) (*batch.Block, error) {
	b.release()
	b.request(ctx, round)
	err := <-b.built
	b.cancel()
	b.current = b.ahead
	b.ahead = nil
	if err != nil {
		return nil, err
	}
	if round+1 < b.until {
		b.request(ctx, round+1)
	}
	return b.current.block, nil
}

// release gives the block of the current batch to other workers.
func (b *batchPrefetcher) release() {
	if b.current != nil {
		b.host.blocks.release(b.current)
		b.current = nil
	}
}

// build waits for its block and then for its turn among the host's builders, and fills the block with the batch of the
// lease's round.
func (b *batchPrefetcher) build(ctx context.Context, lease *blockLease) (err error) {
	select {
	case <-lease.granted:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case b.host.builders <- struct{}{}:
		defer func() { <-b.host.builders }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	block := lease.block
	// Report progress after each shard, since a batch may need many shards that are shuffled together, and loading them
	// all can exceed the stall timeout.
	b.source.loaded = func() { b.host.tickQueued(lease.round) }
	// Slow just calls the function, except in experiments that simulate a slow trainer.
	b.host.config.Slow(func() {
		err = b.source.batch(ctx, lease.round, block)
		// Some models, and every user's own model (User), do part of their work before the parameters arrive.
		if p, ok := b.host.config.Model.(BatchPreparer); ok && err == nil {
			p.Prepare(block)
		} else if b.host.config.User != nil && err == nil {
			b.host.config.User.Prepare(block)
		}
	})
	b.host.tickQueued(lease.round)
	return err
}

// tickQueued counts a loaded shard or a finished batch as progress of all workers whose own may be queued behind it.
// Many workers on few cores wait long for their turn, and the coordinator would take them for stalled.
// A worker that is really stuck gets no ticks once the others are two rounds ahead or wait for it.
func (h *Host) tickQueued(built param.Round) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.mu.workers {
		// A worker in round r waits at most for the batch of round r+1, and earlier rounds are served first.
		if r.round.Load()+1 >= uint64(built) {
			r.ticks.Add(1)
		}
	}
}

// abandon cancels the running build and waits for it.
func (b *batchPrefetcher) abandon() {
	if b.ahead != nil {
		b.cancel()
		<-b.built
		b.host.blocks.release(b.ahead)
		b.ahead = nil
	}
}

// close returns all blocks.
func (b *batchPrefetcher) close() {
	b.release()
	b.abandon()
}
