package trainer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/report/display"
	"parley/internal/rows/batch"
)

// batchSource cuts a worker's stream of rows into mini-batches. A batch is a function of plan, worker and round. The
// only state is a cache of the last shuffle window, if later batches need it. A shuffle window (plan.ShuffleWindow) is
// a group of shards whose rows are shuffled together.
//
// A batchPrefetcher owns the source, and calls it from one goroutine at a time.
//
// A step is the number of a round within its epoch. The worker's stream is its windows of that epoch, one after
// another, and has nothing to do with stream jobs. A batch is built in a batch.Block, in which each row also has a 1 in
// the bias column, the one after the last column of the data.
type batchSource struct {
	// plan fixes the windows of each epoch and the order of their rows.
	plan *plan.Plan
	// shards loads the rows. It is nil in a source that is made only for provenance.
	shards ShardLoader
	// worker is the worker whose batches these are.
	worker param.Worker
	// loaded is called after each shard that is loaded, to report progress.
	loaded func()
	// loaders is how many shards are loaded at a time. It is 1 unless the worker has the host's cores to itself.
	loaders int

	// epoch is the epoch that windows is for, or -1 before the first batch.
	epoch int
	// windows are the worker's shuffle windows in that epoch, in order.
	windows []plan.ShuffleWindow
	// cached is the index of the window that rows holds, or -1 for none.
	cached int
	// rows is the cache of one window.
	rows windowRows
}

// windowRows holds the rows of a shuffle window.
type windowRows struct {
	// parts has the rows of each shard of the window.
	parts []*batch.CSR
	// memory has a buffer for each part, which the next window reuses.
	memory []*batch.RowBuffer
	// order lists the rows of the parts in their shuffled order.
	order []batch.Row
}

// batchScratch is memory that is needed only while a batch is built.
type batchScratch struct {
	// builder numbers the distinct columns of the batch.
	builder batch.Builder
	// window replaces batchSource.rows if each window is a single batch, so that no worker keeps one.
	window windowRows
}

// batchScratches is a pool of *batchScratch. Workers share it, since only a few of them build at a time.
var batchScratches = sync.Pool{New: func() any { return new(batchScratch) }}

// newBatchSource returns the source of a worker's batches, with an empty cache.
func newBatchSource(p *plan.Plan, shards ShardLoader, w param.Worker) *batchSource {
	return &batchSource{plan: p, shards: shards, worker: w, loaded: func() {}, loaders: 1, epoch: -1, cached: -1}
}

// batch fills dst with the batch of a round. It is empty if the worker has fewer batches in the epoch than others.
func (f *batchSource) batch(ctx context.Context, round param.Round, dst *batch.Block) error {
	epoch, step := f.plan.Position(round)
	if epoch != f.epoch {
		f.epoch = epoch
		f.windows = f.plan.Stream(epoch, f.worker)
		f.cached = -1
	}
	scratch := batchScratches.Get().(*batchScratch)
	defer batchScratches.Put(scratch)
	rows := &f.rows
	// If the plan makes each batch one whole window, no later batch needs these rows, so they go into shared memory.
	if f.plan.WindowIsBatch() {
		rows = &scratch.window
		f.cached = -1
	}
	bias := uint32(f.plan.Train.Columns)
	dst.Reset()
	err := f.eachWindow(step, func(n int, from, to int64) error {
		if err := f.load(ctx, n, rows); err != nil {
			return err
		}
		have := int64(len(rows.order))
		// have is less than the window's planned Rows if a stream job's shards have left out bad rows.
		dst.Append(rows.parts, rows.order[min(from, have):min(to, have)], bias)
		return nil
	})
	if err != nil {
		return err
	}
	// Number lists the distinct columns of the batch, which the worker will pull, and makes the rows refer to that
	// list. A round that updates all parameters (Whole) needs no list, and a user's own model (RunsCode) makes its own.
	if f.plan.Whole || f.plan.Job.Model.About().RunsCode {
		dst.Columns = nil
	} else {
		scratch.builder.Number(dst, bias)
	}
	// The seed is for the model's random choices in this batch, so that any trainer that repeats the round makes the
	// same.
	dst.Seed = f.plan.Seed(round, f.worker)
	dst.Round = int64(round)
	dst.Worker = int(f.worker)
	return nil
}

// eachWindow calls each with the index of every window that overlaps a step's batch, and with the rows of the overlap.
// These are positions in the window's shuffled order.
func (f *batchSource) eachWindow(step int64, each func(n int, from, to int64) error) error {
	if f.plan.WindowIsBatch() && len(f.windows) > 0 {
		return each(int(step), 0, f.windows[step].Rows)
	}
	rows := int64(0)
	for _, window := range f.windows {
		rows += window.Rows
	}
	// The bounds are relative to the start of the window at hand, so they fall as the loop passes windows. BatchBounds
	// returns the positions of the step's batch among all of the worker's rows in the epoch.
	from, to := f.plan.BatchBounds(step, rows)
	for n, window := range f.windows {
		if to <= 0 {
			return nil
		}
		if from < window.Rows {
			if err := each(n, max(from, 0), min(to, window.Rows)); err != nil {
				return err
			}
		}
		from, to = from-window.Rows, to-window.Rows
	}
	return nil
}

// load reads window n into dst, unless it is cached.
func (f *batchSource) load(ctx context.Context, n int, dst *windowRows) error {
	if n == f.cached {
		return nil
	}
	window := f.windows[n]
	f.cached = -1
	dst.parts = slices.Grow(dst.parts[:0], len(window.Shards))[:len(window.Shards)]
	for len(dst.memory) < len(window.Shards) {
		dst.memory = append(dst.memory, new(batch.RowBuffer))
	}
	if err := f.loadShards(ctx, window.Shards, dst); err != nil {
		return err
	}
	f.cached = n
	// The order lists only the rows that are trained on, and not those of the holdout.
	dst.order = f.plan.Order(f.epoch, f.worker, n, window, dst.parts)
	if f.plan.Job.IsStream() { // a stream's shards omit bad rows, so they may be shorter than planned
		dst.order = slices.DeleteFunc(dst.order, func(r batch.Row) bool {
			return int(r.Row) >= dst.parts[r.Part].Rows()
		})
	}
	return nil
}

// loadShards sets the parts of dst to the rows of some shards.
func (f *batchSource) loadShards(ctx context.Context, shards []param.ShardID, dst *windowRows) error {
	load := func(ctx context.Context, positions []int) (err error) {
		for _, i := range positions {
			if dst.parts[i], err = f.shards.Load(ctx, shards[i], dst.memory[i]); err != nil {
				return fmt.Errorf("load data shard %d: %w", shards[i], err)
			}
			f.loaded()
		}
		return nil
	}
	order := inFileOrder(shards)
	n := min(f.loaders, len(order))
	if n <= 1 {
		return load(ctx, order)
	}
	return parallel.Try(ctx, n, func(ctx context.Context, k int) error {
		return load(ctx, order[k*len(order)/n:(k+1)*len(order)/n])
	})
}

// inFileOrder returns the positions of shards by ascending id. Small shards are stored together, so in this order
// one read serves several.
func inFileOrder(shards []param.ShardID) []int {
	positions := buffer.Sequence[int](len(shards))
	slices.SortFunc(positions, func(a, b int) int { return cmp.Compare(shards[a], shards[b]) })
	return positions
}

// namedShards is the most shards that an error message lists. A window may have thousands, and a few are enough to find
// the rows.
const namedShards = 8

// provenance says which rows a round's batch was drawn from, for messages.
func (f *batchSource) provenance(round param.Round) string {
	epoch, step := f.plan.Position(round)
	at := batchSource{plan: f.plan, windows: f.plan.Stream(epoch, f.worker)}
	var ids []string
	at.eachWindow(step, func(n int, _, _ int64) error { // which has no error of its own
		for _, id := range at.windows[n].Shards {
			s := f.plan.Train.Shards[id]
			ids = append(ids, fmt.Sprintf("%d (rows %d-%d)", id, s.FirstRow+1, s.FirstRow+s.Rows))
		}
		return nil
	})
	return fmt.Sprintf("epoch %d, data shards %s", epoch+1, display.Abbreviate(ids, namedShards))
}
