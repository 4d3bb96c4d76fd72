package trainer

import (
	"testing"
	"testing/synctest"

	"parley/internal/net/exchange"
	"parley/internal/param"
)

func TestBlocksGoToTheEarliestRound(t *testing.T) {
	p := &blockPool{limit: 1}
	first := p.lease(5, 9)
	later, high, gone, low := p.lease(6, 0), p.lease(5, 3), p.lease(5, 1), p.lease(5, 2)
	p.release(gone)
	order := []*blockLease{first, low, high, later}
	for i, l := range order {
		for k, other := range order[i:] {
			if (other.block != nil) != (k == 0) {
				t.Fatalf("after %d releases, worker %d has the block %p", i, other.worker, other.block)
			}
		}
		if l.block != first.block {
			t.Error("the block is not reused")
		}
		p.release(l)
	}
}

// TestWorkersShareOneBlock: workers take turns, and those that wait for the block say so. One that is assigned
// an earlier round, which the holder's pull waits for, gets a block of its own.
func TestWorkersShareOneBlock(t *testing.T) {
	inBubble(t, func(t *testing.T, b *hostFixture) {
		b.host.blocks.limit, b.host.memory.limit = 1, 1
		expect := func(w param.Worker, round param.Round) {
			t.Helper()
			synctest.Wait()
			for _, s := range b.host.Status() {
				if !s.Waiting {
					t.Errorf("worker %d could be taken for stalled", s.Worker)
				}
			}
			if b.answer(func(r *exchange.Request) bool { return !r.Push && r.Worker == w && r.Round == round }) == 0 {
				t.Fatalf("worker %d does not pull in round %d", w, round)
			}
			synctest.Wait()
			b.answer(pushes)
		}
		b.host.Assign(t.Context(), 0, 1, 1, b.plan.Rounds)
		synctest.Wait()
		b.host.Assign(t.Context(), 1, 1, 1, b.plan.Rounds)
		if synctest.Wait(); len(b.servers.take(of(1))) > 0 {
			t.Fatal("a worker pulls without a block")
		}
		b.host.Assign(t.Context(), 2, 1, 0, b.plan.Rounds)
		expect(2, 0)
		for round := param.Round(1); round < 3; round++ {
			for w := range param.Worker(3) {
				expect(w, round)
			}
		}
		b.host.Close()
		if p := &b.host.blocks.mu; len(p.free) != 2 || len(p.held)+len(p.waiting) > 0 {
			t.Errorf("%d blocks are free, %d held and %d awaited", len(p.free), len(p.held), len(p.waiting))
		}
	})
}
