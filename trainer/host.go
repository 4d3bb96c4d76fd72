package trainer

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/batch"
	"parley/internal/exchange"
	"parley/internal/kind"
	"parley/internal/metric"
	"parley/internal/panics"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/scaling"
)

// Config has what a Host needs for one job.
type Config struct {
	Plan   *plan.Plan
	Train  ShardLoader
	Test   ShardLoader // nil where the job has no test data
	Held   *plan.Manifest
	Model  Model
	Pulled int // floats per parameter of what workers pull
	// OwnState turns what a worker has pulled into the state that Model learns from, and returns its floats per
	// parameter. It is nil if they are the same.
	OwnState func(pulled []float32) ([]float32, int)
	Servers  ServerClient
	Memory   MemoryGuard // nil: there is no limit
	// FullBatch returns the worker half of a full-batch method. Only such jobs need it.
	FullBatch func(*Host) FullBatch
	// Slow is called with everything that computes, which it must run: experiments
	// make a trainer slow by it. nil runs it.
	Slow func(compute func())
	// Now tells the time, for what workers spend it on; nil: nothing is measured.
	Now func() time.Time
	// Report is told what became of workers and evaluations, from their
	// goroutines. It must not block for long.
	Report func(Outcome)
	// OnPanic gets the panics of workers, and has to cancel all assignments. If it is nil, Close continues them.
	OnPanic func(*panics.Panic)
}

// Outcome is what a Host reports: a worker whose assignment has ended, or a unit that was
// evaluated.
type Outcome struct {
	Worker   param.Worker
	Term     param.Term
	Round    param.Round      // the one that the worker would have gone on with; before the last when the method has ended
	Released bool             // left at a round boundary, as asked
	Spent    param.WorkerTime // under this assignment
	Unit     *plan.Unit       // evaluated, with its Summary; Worker has no meaning then
	Summary  *metric.Summary
	Err      error
}

// WorkerStatus is the progress of a worker, as heartbeats report it to the coordinator.
type WorkerStatus struct {
	Worker  param.Worker
	Term    param.Term
	Round   param.Round
	Waiting bool // for a version: not this worker's own slowness
	Ticks   uint64
	Spent   param.WorkerTime // under this assignment
}

// Host runs the workers and evaluations of one job on one trainer.
type Host struct {
	config   Config
	held     ShardLoader // the training data as it is, for rows that are held out
	raw      ShardLoader // the same with the weights of classes, in its own units
	scaler   *scaling.RowScaler
	data     atomic.Pointer[epochData] // of the current step of a stream, else nil
	builders chan struct{}             // one for each batch that is being built
	blocks   *blockPool
	states   BufferPool[float32] // of what workers pull and push
	memory   memoryBudget
	ranges   *Partitioner
	unseen   bool         // the test data has classes that the model has not
	busy     atomic.Int32 // computations in progress
	group    panics.WaitGroup
	mu       struct {
		sync.Mutex
		workers  map[param.Worker]*activeWorker
		together *fullBatchDriver // of a full-batch method, while there are workers
	}
}

// activeWorker is the host's handle on a running worker. It implements Assignment.
type activeWorker struct {
	host    *Host
	worker  param.Worker
	ctx     context.Context // of the assignment
	term    param.Term
	cancel  context.CancelFunc
	release atomic.Bool
	round   atomic.Uint64
	ticks   atomic.Uint64
	waiting atomic.Bool
	clock   phaseTimer
}

// NewHost returns a host without work. Close ends it.
func NewHost(config Config) *Host {
	if config.Slow == nil {
		config.Slow = func(compute func()) { compute() }
	}
	if k := config.Plan.Job.Model.About(); k.Values != kind.AnyValues {
		config.Train = nonnegativeShards{config.Train, config.Plan.Train, k.Name}
		config.Test = nonnegativeShards{config.Test, config.Held, k.Name}
	}
	// More builders than cores would only hold up the workers that can learn.
	h := &Host{config: config, held: config.Train, builders: make(chan struct{}, runtime.GOMAXPROCS(0)), ranges: NewPartitioner(config.Plan.Ranges), scaler: config.Plan.Scaling.Rows()}
	if h.memory.guard = config.Memory; config.Memory != nil {
		h.memory.limit = config.Memory.Limit()
	}
	h.blocks = &blockPool{limit: h.blockLimit(h.batchBytes(h.maxBatchKeys()))} // until a batch is known
	h.raw, h.config.Train = h.forTraining(config.Train)
	h.unseen = config.Plan.UnseenClasses(config.Held) != nil
	h.group.OnPanic = config.OnPanic
	h.mu.workers = map[param.Worker]*activeWorker{}
	return h
}

// Plan returns the plan of the host's job.
func (h *Host) Plan() *plan.Plan { return h.config.Plan }

// Model returns the model of the host's job.
func (h *Host) Model() Model { return h.config.Model }

// Assign starts a worker with the given round; it ends before the round until, or
// at the end of the run. An older assignment of the same
// worker ends; one that is not older is kept and the call has no effect.
func (h *Host) Assign(ctx context.Context, w param.Worker, term param.Term, start, until param.Round) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if old := h.mu.workers[w]; old != nil {
		if old.term >= term {
			return
		}
		old.cancel()
	}
	ctx, cancel := context.WithCancel(ctx)
	r := &activeWorker{host: h, worker: w, ctx: ctx, term: term, cancel: cancel, clock: phaseTimer{now: h.config.Now}}
	r.round.Store(uint64(start))
	h.mu.workers[w] = r
	until = min(until, h.config.Plan.Rounds)
	if h.config.Plan.Job.Method().FullBatch() {
		h.joinLocked(GroupMember{ID: w, Term: term, Round: start, Until: until}, r)
		return
	}
	batches := newBatchPrefetcher(h, w, until) // now, before another step is set
	h.group.Go(func() { h.work(ctx, w, r, batches, start, until) })
}

// Release asks a worker to stop at its next round boundary and to report so.
func (h *Host) Release(w param.Worker, term param.Term) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.mu.workers[w]; r != nil && r.term == term {
		r.release.Store(true)
		if h.mu.together != nil {
			h.mu.together.wake()
		}
	}
}

// Revoke ends all workers of terms below the floor, without a report.
func (h *Host) Revoke(floor param.Term) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for w, r := range h.mu.workers {
		if r.term < floor {
			r.cancel()
			delete(h.mu.workers, w)
		}
	}
}

// Close stops all workers and returns when their goroutines have ended.
func (h *Host) Close() {
	h.mu.Lock()
	for _, r := range h.mu.workers {
		r.cancel()
	}
	h.mu.Unlock()
	h.group.Wait()
}

// Status returns where each worker is, in no particular order.
func (h *Host) Status() []WorkerStatus {
	h.mu.Lock()
	defer h.mu.Unlock()
	var out []WorkerStatus
	for w, r := range h.mu.workers {
		out = append(out, WorkerStatus{Worker: w, Term: r.term, Round: param.Round(r.round.Load()), Waiting: r.waiting.Load(), Ticks: r.ticks.Load(), Spent: r.clock.total()})
	}
	return out
}

// Computing reports whether a worker is in a computation now.
func (h *Host) Computing() bool { return h.busy.Load() > 0 }

// compute runs a computation that waits for no I/O. It is no stall, however long it takes.
func (h *Host) compute(f func()) {
	h.busy.Add(1)
	defer h.busy.Add(-1)
	f()
}

// work runs a worker to its end and reports it.
func (h *Host) work(ctx context.Context, w param.Worker, r *activeWorker, batches *batchPrefetcher, start, until param.Round) {
	s := &minibatchLoop{host: h, run: r, until: until, batches: batches,
		worker: NewWorker(w, r.term, start, h.ranges, h.config.Pulled)}
	s.worker.buffers = &h.states
	// As many replies as a worker can have open: a push and a pull to each range.
	s.replies = make(chan exchange.Reply, 2*len(h.config.Plan.Ranges))
	defer batches.close()
	r.clock.start()
	released, err := s.rounds(ctx)
	h.finish(r, Outcome{Worker: w, Term: r.term, Round: s.worker.Round(), Released: released, Err: err})
}

// finish ends an assignment and reports what became of it, unless it was cancelled.
func (h *Host) finish(r *activeWorker, o Outcome) {
	h.mu.Lock()
	if h.mu.workers[o.Worker] == r {
		delete(h.mu.workers, o.Worker)
	}
	h.mu.Unlock()
	canceled := r.ctx.Err() != nil
	r.cancel()
	if !canceled {
		o.Spent = r.clock.total()
		h.config.Report(o)
	}
}

// Evaluate evaluates units and reports each. It returns when all are done or one
// has failed.
func (h *Host) Evaluate(ctx context.Context, units []plan.Unit) error {
	model, err := h.readModel(ctx)
	if err != nil {
		return err
	}
	group, ctx := panics.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, u := range units {
		group.Go(func() error {
			sum, err := h.evaluate(ctx, u, model)
			if err == nil {
				h.config.Report(Outcome{Unit: &u, Summary: sum})
			}
			return err
		})
	}
	return group.Wait()
}

// maxWholeModelKeys is the size of a model from which on a trainer never holds all of it.
const maxWholeModelKeys = 1 << 24

// readsPerShard reports that evaluations read the parameters that their rows need, a data
// shard at a time.
func (h *Host) readsPerShard() bool {
	p := h.config.Plan
	_, finishes := h.config.Model.(Finisher)
	return p.Keys > maxWholeModelKeys && !finishes && !p.Whole && (!p.Job.Method().FullBatch() || p.MaySaveSparse())
}

// readBatchNonzeros is the number of nonzeros from which on the parameters of rows are read:
// data shards may be small, and each request waits for a server.
const readBatchNonzeros = 1 << 16

// evaluate summarises the rows of one unit, shard by shard in order, with the weights of
// all keys or, without them, what it reads itself.
func (h *Host) evaluate(ctx context.Context, u plan.Unit, model evaluationModel) (*metric.Summary, error) {
	manifest, shards, correction := h.config.Plan.Train, h.raw, float32(0)
	switch u.Set {
	case plan.SetTest:
		manifest, shards, correction = h.config.Held, h.config.Test, plan.Correction(h.config.Plan.Job)
	case plan.SetHoldout:
		shards = h.held
	}
	if manifest == nil || u.Number < 0 {
		return nil, param.Errorf(param.Invalid, "invalid evaluation unit %d of the %s data", u.Number, u.Set)
	}
	sum := metric.NewSummary(manifest.Rows)
	var scores []metric.Histogram // of each data shard
	var spare batch.RowBuffer
	own, measured := new(batch.CSR), h.config.Plan.Measured(u, manifest)
	for i, s := range measured {
		rows, err := shards.Load(ctx, s.ID, &spare)
		if err != nil {
			return nil, fmt.Errorf("load data shard %d: %w", s.ID, err)
		}
		keep := h.measuredRows(u.Set, rows)
		rows = model.centers.Apply(rows)
		of := model.weights
		if u.Set == plan.SetTest && of != nil {
			of = model.corrected()
		}
		if of == nil {
			if own.Add(rows, keep); len(own.Columns) < readBatchNonzeros && i+1 < len(measured) {
				continue
			}
			if of, err = h.readUsedWeights(ctx, own, model.conversion); err != nil {
				return nil, err
			}
			plan.Correct(of, h.config.Plan.Layout, correction)
			rows, keep, own = own, h.measuredRows(u.Set, own), new(batch.CSR)
		}
		h.measure(u.Set, rows, keep, of, sum)
		scores, sum.Scores = append(scores, sum.Scores), metric.Histogram{}
	}
	sum.Scores = metric.Union(scores)
	return sum, nil
}

// rowFilter tells which rows of a data shard belong to a set.
func (h *Host) rowFilter(set plan.Set, rows *batch.CSR) func(i int) bool {
	first := rows.FirstRow
	if set != plan.SetTest {
		return h.config.Plan.Members(set, first, rows.Folds)
	}
	return func(i int) bool { return !h.config.Held.IsBad(first + int64(i)) }
}

// measuredRows is rowFilter for metrics. It leaves out a table's rows of weight 0: their features were not read, so they
// would count in auc and accuracy with a false prediction.
func (h *Host) measuredRows(set plan.Set, rows *batch.CSR) func(i int) bool {
	belongs := h.rowFilter(set, rows)
	if !slices.Contains(rows.Weights, 0) {
		return belongs
	}
	return func(i int) bool { return belongs(i) && (rows.Weights[i] != 0 || rows.Offsets[i] < rows.Offsets[i+1]) }
}
