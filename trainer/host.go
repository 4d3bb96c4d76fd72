package trainer

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/net/exchange"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/panics"
	"parley/internal/storage/rowstore"
)

// Config has what a Host needs for one job.
type Config struct {
	Plan   *plan.Plan
	Train  ShardLoader
	Test   ShardLoader // nil where the job has no test data
	Held   *plan.Manifest
	Model  Model
	Pulled int // floats per parameter of what workers pull
	// User replaces Model for a kind with kind.Kind.RunsCode. Pulled is then 1.
	User UserModel
	// Evaluator, if not nil, computes the metrics in place of Model.
	Evaluator Model
	// Finisher is nil unless the model needs one. A Model that is a Finisher is its own.
	Finisher Finisher
	// Assemble builds the parameters of a variable-size model (a Compiler), such as boosted trees, from the results of
	// its ranges (ps.ResultState). It is nil for other models.
	Assemble func(result func(param.RangeID) ([]float32, error), ranges int) (tail []float32, measured []float64, err error)
	// TempDir is for caches that do not fit into memory.
	TempDir string
	// OwnState turns what a worker has pulled into the state that Model learns from, and returns its floats per
	// parameter. It is nil if they are the same.
	OwnState  func(pulled []float32) ([]float32, int)
	Servers   ServerClient
	Networked bool        // the servers are in other processes, so sending takes time
	Memory    MemoryGuard // nil: there is no limit
	Footprint Footprint   // nil: the host is alone in its process
	// FullBatch returns the worker half of a full-batch method. Only such jobs need it.
	FullBatch func(*Host) FullBatch
	// Slow, if not nil, wraps every computation. Experiments use it to simulate a slow trainer.
	Slow func(compute func())
	// Now is the clock for the workers' time accounting, or nil for none.
	Now func() time.Time
	// Report gets the outcomes of workers and evaluations, on their goroutines. It must not block for long.
	Report func(Outcome)
	// OnPanic is called when a worker panics, and must cancel all assignments. If it is nil, Close re-raises the panic.
	OnPanic func(*panics.Panic)
}

// Outcome is the end of a worker's assignment, or the result of an evaluated unit.
type Outcome struct {
	Worker   param.Worker
	Term     param.Term
	Round    param.Round      // the worker's next round; before the last one if the method has converged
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
	Waiting bool // for the servers or other workers, so it is not stalled
	Ticks   uint64
	Loaded  int64            // the rows that it has loaded under this assignment, which shows how far the first pass is
	Spent   param.WorkerTime // under this assignment
	// Busy is how long the host has computed, for all its workers, in the rounds that this one has finished under this
	// assignment. Only full-batch methods measure it. It is updated after the first round of each epoch, so that the
	// trainers of an epoch report the same rounds, whenever their heartbeats come.
	Busy time.Duration
}

// Host runs the workers and evaluations of one job on one trainer.
type Host struct {
	askedToFinish atomic.Bool

	config    Config
	budget    *rowstore.Budget
	store     *rowstore.Store // of the current or next fullBatchDriver, which replaces it when it ends
	data      *datasets
	reader    *modelReader
	evaluator *evaluator
	step      atomic.Pointer[epochData] // of the current step of a stream, else nil
	builders  chan struct{}             // a semaphore that limits how many batches are built at once
	blocks    *blockPool
	states    BufferPool[float32] // of what workers pull and push
	memory    *memoryBudget
	ranges    *Partitioner
	busy      atomic.Int32 // computations in progress
	group     panics.WaitGroup
	mu        struct {
		sync.Mutex
		workers map[param.Worker]*activeWorker
		driver  *fullBatchDriver // of a full-batch method, while there are workers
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
	leaveAt atomic.Uint64 // the round before which it leaves; 0 unless Release has named one
	round   atomic.Uint64
	ticks   atomic.Uint64
	loaded  atomic.Int64 // see WorkerStatus.Loaded
	waiting atomic.Bool
	busy    atomic.Int64 // see WorkerStatus.Busy
	clock   phaseTimer

	computed time.Duration // is like busy, but the driver of a full-batch method updates it in every round
}

// NewHost returns a host without work. Close ends it.
func NewHost(config Config) *Host { return newHost(config, &rowstore.Process) }

func newHost(config Config, budget *rowstore.Budget) *Host {
	if config.Slow == nil {
		config.Slow = func(compute func()) { compute() }
	}
	cores := runtime.GOMAXPROCS(0)
	h := &Host{
		config:   config,
		ranges:   NewPartitioner(config.Plan.Ranges),
		builders: make(chan struct{}, cores),
		budget:   budget,
	}
	h.data = newDatasets(&h.config, budget)
	h.store = budget.NewStore(config.TempDir)
	h.memory = newMemoryBudget(&h.config, cores)
	h.reader = &modelReader{config: &h.config, ranges: h.ranges, memory: h.memory}
	h.memory.evaluationBytes = h.reader.evaluationBytes
	h.evaluator = &evaluator{config: &h.config, data: h.data, reader: h.reader, memory: h.memory, compute: h.compute}
	// Assume the largest possible batch until admitBatch has seen a real one.
	largestBatch := h.memory.batchBytes(h.memory.maxBatchKeys(), config.Plan.Job.Run.Batch)
	h.blocks = &blockPool{limit: h.memory.blockLimit(largestBatch)}
	h.group.OnPanic = config.OnPanic
	h.mu.workers = map[param.Worker]*activeWorker{}
	return h
}

// Plan returns the plan of the host's job.
func (h *Host) Plan() *plan.Plan { return h.config.Plan }

// Model returns the model of the host's job.
func (h *Host) Model() Model { return h.config.Model }

// Store returns where a FullBatch may keep what it derives from its rows. The store ends with the FullBatch, that is
// when the host has no workers left, as at each pause for a validation.
func (h *Host) Store() *rowstore.Store { return h.store }

// Config returns the configuration of the host, which must not be changed.
func (h *Host) Config() *Config { return &h.config }

// Assign runs a worker from round start until round until, or the end of the run. It replaces an assignment of an older
// term, and does nothing if there is one of the same or a newer term.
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
	batches := newBatchPrefetcher(h, w, until) // here, since SetStep may be called before the goroutine runs
	h.group.Go(func() { h.work(ctx, w, r, batches, start, until) })
}

// Release asks a worker to stop before the round until, and to report so. If until is 0 or has passed, it stops at its
// next round boundary.
func (h *Host) Release(w param.Worker, term param.Term, until param.Round) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.mu.workers[w]; r != nil && r.term == term {
		if until > 0 {
			r.leaveAt.Store(uint64(until))
			return
		}
		r.release.Store(true)
		if h.mu.driver != nil {
			h.mu.driver.releasing.Store(true)
			h.mu.driver.wake()
		}
	}
}

// AskToFinish tells a method with kind.Method.FinishesOnRequest that the time limit of the job is near.
func (h *Host) AskToFinish() { h.askedToFinish.Store(true) }

// AskedToFinish reports whether AskToFinish has been called.
func (h *Host) AskedToFinish() bool { return h.askedToFinish.Load() }

// leaves reports whether a worker has been asked to stop before a round.
func (r *activeWorker) leaves(round param.Round) bool {
	at := param.Round(r.leaveAt.Load())
	return r.release.Load() || at > 0 && round >= at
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
	h.store.Close()
	h.data.close()
}

// Status returns where each worker is, in no particular order.
func (h *Host) Status() []WorkerStatus {
	h.mu.Lock()
	defer h.mu.Unlock()
	var out []WorkerStatus
	for w, r := range h.mu.workers {
		out = append(out, WorkerStatus{Worker: w, Term: r.term, Round: param.Round(r.round.Load()), Waiting: r.waiting.Load(),
			Ticks: r.ticks.Load(), Loaded: r.loaded.Load(), Spent: r.clock.total(), Busy: time.Duration(r.busy.Load())})
	}
	return out
}

// isMember reports whether a worker is in the group of a full-batch method. Only the driver's goroutine may call it.
func (h *Host) isMember(w param.Worker) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.driver.group.Member(w) != nil || h.mu.workers[w] != nil
}

// hosted returns the number of workers on the host, and at least 1.
func (h *Host) hosted() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(1, len(h.mu.workers))
}

// Computing reports whether a worker is in a computation now.
func (h *Host) Computing() bool { return h.busy.Load() > 0 }

// compute runs f, which must not wait for I/O. Meanwhile Computing reports true, so that a long computation is not
// taken for a stall.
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

// send sends requests, and delivers their replies to a channel until ctx ends.
func (h *Host) send(ctx context.Context, requests []*exchange.Request, replies chan<- exchange.Reply) {
	h.config.Servers.Send(ctx, requests, func(r exchange.Reply) {
		select {
		case replies <- r:
		case <-ctx.Done():
		}
	})
}
