package trainer

import (
	"cmp"
	"slices"
	"sync"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// This file shares the memory of mini-batches among the workers of a host, which runs one job on one trainer. A block
// (batch.Block) is the memory of one mini-batch, and a lease is a claim to one. Neither is related to coded blocks or
// to the leases of nodes. A worker's batchPrefetcher takes a lease before it builds a batch, and the host sets the
// limit from its memory.

// blockPool lends a bounded number of blocks to a host's workers, so that the host's memory grows with its cores and
// not with its workers. A worker holds one from building a batch to pushing its contribution. It is safe for concurrent
// use.
//
// Blocks go to the earliest round first, and within it in worker order, in which the servers add contributions.
// A holder may wait for a version that needs the contribution of a worker without a block, as after a failover.
// So a round that is earlier than those of all holders gets a block even beyond the limit.
type blockPool struct {
	// limit is the number of blocks that are lent at a time, and at least 1. It is guarded by mu.
	limit int
	mu    struct {
		sync.Mutex
		// free has the blocks that were returned, the most recent one last.
		free []*batch.Block
		// held has the leases that have a block, in the order of compareLeases.
		held []*blockLease
		// waiting has the leases that have none yet, in the same order.
		waiting []*blockLease
	}
}

// blockLease is a batchPrefetcher's request for a block, which is the memory of one mini-batch.
type blockLease struct {
	// round is the round that the batch is for. With worker it gives the priority of the request.
	round param.Round
	// worker is the worker that asks.
	worker param.Worker
	// granted is closed when block is set.
	granted chan struct{}
	// block is nil until the request is granted.
	block *batch.Block
}

// blocksFor returns how many blocks are needed to keep the cores busy. Each core gets four: one being built, one being
// learned from, and two waiting for the servers. Small batches get more, since they take little memory and spend most
// of their time waiting. Together they may have 65,536 rows.
func blocksFor(batchRows, cores int) int { return max(4*cores, (64<<10)/max(1, batchRows)) }

// compareLeases orders leases by priority: by round, and then by worker.
func compareLeases(a, b *blockLease) int {
	return cmp.Or(cmp.Compare(a.round, b.round), cmp.Compare(a.worker, b.worker))
}

// insertLease inserts a lease into a list that is in the order of compareLeases.
func insertLease(list []*blockLease, l *blockLease) []*blockLease {
	at, _ := slices.BinarySearchFunc(list, l, compareLeases)
	return slices.Insert(list, at, l)
}

// lease asks for a block and does not wait for it. The lease must be released, whether it was granted or not.
func (p *blockPool) lease(round param.Round, w param.Worker) *blockLease {
	l := &blockLease{round: round, worker: w, granted: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.waiting = insertLease(p.mu.waiting, l)
	p.grantLocked()
	return l
}

// setLimit changes how many blocks are lent at a time.
func (p *blockPool) setLimit(limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit = limit
	p.grantLocked()
}

// release ends a lease.
func (p *blockPool) release(l *blockLease) {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := &p.mu.waiting
	if l.block != nil {
		list = &p.mu.held
		p.mu.free = append(p.mu.free, l.block)
	}
	*list = slices.DeleteFunc(*list, func(x *blockLease) bool { return x == l })
	p.grantLocked()
}

// grantLocked gives blocks to waiting leases in the order of their priority, as far as the limit allows. A lease for an
// earlier round than those of all holders is exempt from the limit.
func (p *blockPool) grantLocked() {
	for len(p.mu.waiting) > 0 {
		l := p.mu.waiting[0]
		if len(p.mu.held) >= p.limit && l.round >= p.mu.held[0].round {
			return
		}
		if last := len(p.mu.free) - 1; last >= 0 { // the one that is most likely in a processor's cache
			l.block = p.mu.free[last]
			p.mu.free = p.mu.free[:last]
		} else {
			l.block = new(batch.Block)
		}
		p.mu.waiting = slices.Delete(p.mu.waiting, 0, 1)
		p.mu.held = insertLease(p.mu.held, l)
		close(l.granted)
	}
}
