package trainer

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"parley/internal/param"
	"parley/internal/rows/batch"
)

// gatedShards gives rows once the test says so, and counts who waits. From the load
// number failFrom on, if that is not 0, it fails.
type gatedShards struct {
	syntheticShards
	gate     chan struct{} // nil: open
	failFrom int64
	broke    error
	loads    atomic.Int64
	inside   atomic.Int64
}

func (g *gatedShards) Load(ctx context.Context, id param.ShardID, _ *batch.RowBuffer) (*batch.CSR, error) {
	if n := g.loads.Add(1); g.failFrom > 0 && n >= g.failFrom {
		return nil, g.broke
	}
	g.inside.Add(1)
	defer g.inside.Add(-1)
	if g.gate != nil {
		select {
		case <-g.gate:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return g.syntheticShards.Load(ctx, id, nil)
}

// TestBatchesEqualTheFeeds: the batch that was built ahead is that of its round,
// also when rounds are asked for out of order, and the next one does not spoil it.
func TestBatchesEqualTheFeeds(t *testing.T) {
	p := planOf(t, 1000, "run.batch=50")
	b := newBatchPrefetcher(NewHost(Config{Plan: p, Train: syntheticShards{plan: p}}), 1, p.Rounds)
	defer b.close()
	f := newBatchSource(p, syntheticShards{plan: p}, 1)
	rounds := []param.Round{5, 2, 2}
	for r := range p.Rounds {
		rounds = append(rounds, r)
	}
	for _, round := range rounds {
		got, err := b.next(t.Context(), round)
		if err != nil {
			t.Fatal(err)
		}
		if b.ahead != nil { // let it end, so that it would be seen in the block
			b.built <- <-b.built
		}
		want, err := built(t.Context(), f, round)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("round %d: (-want +got)\n%s", round, diff)
		}
	}
	if b.ahead != nil {
		t.Error("a batch is built for a round behind the last")
	}
}

// TestNextBatchIsBuiltWhileServersAreAwaited: when the pulls of a round are open,
// the next round's rows are loaded.
func TestNextBatchIsBuiltWhileServersAreAwaited(t *testing.T) {
	inBubble(t, func(t *testing.T, b *hostFixture) {
		g := &gatedShards{syntheticShards: syntheticShards{plan: b.plan}}
		b.host.config.Train = g
		b.host.Assign(t.Context(), 0, 1, b.plan.PerEpoch-1, b.plan.Rounds) // the next round is of another epoch: another load
		synctest.Wait()
		if window := int64(len(b.plan.Stream(0, 0)[0].Shards)); g.loads.Load() <= window {
			t.Errorf("%d loads; the first round needs %d, and the next was to begin", g.loads.Load(), window)
		}
	})
}

// TestErrorsOfTheNextBatch show when its round comes, and not when the worker
// leaves before.
func TestErrorsOfTheNextBatch(t *testing.T) {
	for _, released := range []bool{false, true} {
		inBubble(t, func(t *testing.T, b *hostFixture) {
			window := len(b.plan.Stream(0, 0)[0].Shards)
			g := &gatedShards{syntheticShards: syntheticShards{plan: b.plan}, failFrom: int64(window) + 1, broke: errors.New("cable")}
			b.host.config.Train = g
			last := b.plan.PerEpoch - 1
			b.host.Assign(t.Context(), 0, 1, last, b.plan.Rounds)
			synctest.Wait()
			if got := b.told(); got != nil || g.loads.Load() != int64(window)+1 {
				t.Fatalf("after %d loads: reports %+v", g.loads.Load(), got)
			}
			if released {
				b.host.Release(0, 1, 0)
			}
			b.answer(pulls)
			b.answer(pushes)
			got := b.told()
			if len(got) != 1 || got[0].Round != last+1 || got[0].Released != released || errors.Is(got[0].Err, g.broke) == released {
				t.Errorf("released %v: reports %+v", released, got)
			}
		})
	}
}

// TestCloseInABuild ends a worker whose rows do not come, at once.
func TestCloseInABuild(t *testing.T) {
	inBubble(t, func(t *testing.T, b *hostFixture) {
		b.host.config.Train = &gatedShards{syntheticShards: syntheticShards{plan: b.plan}, gate: make(chan struct{})}
		for w := range param.Worker(3) {
			b.host.Assign(t.Context(), w, 1, 0, b.plan.Rounds)
		}
		synctest.Wait()
		b.host.Close()
		if got := b.told(); got != nil {
			t.Errorf("reports %+v", got)
		}
	})
}

// TestBuildersAreBounded: workers beyond the builders wait for their turn.
func TestBuildersAreBounded(t *testing.T) {
	inBubble(t, func(t *testing.T, b *hostFixture) {
		g := &gatedShards{syntheticShards: syntheticShards{plan: b.plan}, gate: make(chan struct{})}
		b.host.config.Train, b.host.builders = g, make(chan struct{}, 1)
		loads := 0
		for w := range param.Worker(3) {
			b.host.Assign(t.Context(), w, 1, 0, b.plan.Rounds)
			loads += len(b.plan.Stream(0, w)[0].Shards)
		}
		for range loads {
			synctest.Wait()
			if n := g.inside.Load(); n != 1 {
				t.Fatalf("%d builds at once", n)
			}
			g.gate <- struct{}{}
		}
	})
}

// TestQueuedWorkersProgress: the coordinator would move a worker whose ticks stand still.
func TestQueuedWorkersProgress(t *testing.T) {
	inBubble(t, func(t *testing.T, b *hostFixture) {
		g := &gatedShards{syntheticShards: syntheticShards{plan: b.plan}, gate: make(chan struct{})}
		b.host.config.Train, b.host.builders = g, make(chan struct{}, 1)
		for w := range param.Worker(3) {
			b.host.Assign(t.Context(), w, 1, 0, b.plan.Rounds)
			synctest.Wait()
		}
		for range b.plan.Stream(0, 0)[0].Shards {
			g.gate <- struct{}{}
		}
		synctest.Wait()
		for _, s := range b.host.Status() {
			if s.Ticks == 0 {
				t.Errorf("worker %d has no ticks after the batch of worker 0", s.Worker)
			}
		}
	})
}

// TestSlow: a batch and what is learned from it go through the hook.
func TestSlow(t *testing.T) {
	var calls atomic.Int64
	inBubble(t, func(t *testing.T, b *hostFixture) {
		b.host.config.Slow = func(compute func()) {
			calls.Add(1)
			compute()
		}
		b.host.Assign(t.Context(), 0, 1, b.plan.Rounds-2, b.plan.Rounds)
		for _, want := range []int64{2, 3, 4} { // two batches, then a contribution a round
			synctest.Wait()
			if got := calls.Load(); got != want {
				t.Errorf("%d calls, want %d", got, want)
			}
			b.answer(all)
			b.answer(pushes)
		}
	})
}

// watchedShards calls a function before each load.
type watchedShards struct {
	ShardLoader
	before func()
}

func (s watchedShards) Load(ctx context.Context, id param.ShardID, spare *batch.RowBuffer) (*batch.CSR, error) {
	s.before()
	return s.ShardLoader.Load(ctx, id, spare)
}

// TestLoadingIsProgress: on a slow node, a worker may need minutes for the shards of its first batch.
func TestLoadingIsProgress(t *testing.T) {
	p, run := planOf(t, 1000, "run.batch=500", "run.workers=1"), new(activeWorker)
	var ticks []uint64
	h := NewHost(Config{Plan: p, Train: watchedShards{syntheticShards{plan: p}, func() { ticks = append(ticks, run.ticks.Load()) }}})
	h.mu.workers[0] = run
	b := newBatchPrefetcher(h, 0, 1)
	defer b.close()
	if _, err := b.next(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	if n := len(ticks); n < 2 || ticks[n-1] != uint64(n-1) {
		t.Errorf("the ticks before each load are %v", ticks)
	}
}
