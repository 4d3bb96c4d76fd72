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

// This file has Host, which node/agent makes for each job on a trainer. The agent passes it the coordinator's orders
// (Assign, Release, Revoke and Evaluate), and passes its Status and its outcomes back.
//
// An assignment is the order to run one worker under one term, up to some round. Under a mini-batch method each
// assignment has a goroutine of its own. Under a full-batch method a single goroutine, the fullBatchDriver, runs them
// all as the members of a group. The coordinator moves a worker that is stalled, which means that its WorkerStatus
// shows neither progress nor a wait. A unit is a fixed group of shards that one trainer evaluates.

// Config has what a Host needs for one job.
type Config struct {
	// Plan is the plan of the job.
	Plan *plan.Plan
	// Train loads the training data, including the holdout. In the result of Host.Config, it also applies class weights
	// and standardizes the rows.
	Train ShardLoader
	// Test loads the test data. It may be used only if Held is not nil.
	Test ShardLoader
	// Held is the manifest of the test data, or nil if the job has none.
	Held *plan.Manifest
	// Model computes the contributions and the metrics.
	Model Model
	// Pulled is the number of floats that workers pull for each parameter, which are called its slots. It is 0 for a
	// method that decodes the responses itself, such as a PackedLearner.
	Pulled int
	// User replaces Model for a user's own model, which runs in other processes.
	User UserModel
	// Stepper, if not nil, trains that model in rounds of many steps. User then only evaluates it.
	Stepper Stepper
	// Evaluator, if not nil, computes the metrics in place of Model.
	Evaluator Model
	// Finisher converts the servers' parameters to those of the saved model. It is nil if they are the same, and is not
	// needed if Model is a Finisher itself. It is applied only to a model that is read whole, so a model that may be
	// larger than the memory (kind.Kind.InParts) must be its own Finisher.
	Finisher Finisher
	// Assemble builds the parameters of a model whose size is not known before training (a Compiler), such as boosted
	// trees. result returns what a range holds of it (ps.ResultState), and tail has all its parameters. The host does
	// not use measured. Assemble is nil for other models.
	Assemble func(result func(param.RangeID) ([]float32, error), ranges int) (
		tail []float32, measured []float64, err error)
	// TempDir is the directory for caches that do not fit into memory.
	TempDir string
	// OwnState turns what a worker has pulled into the state that Model learns from, and returns its floats per
	// parameter. They differ in a stream job, whose servers keep an average beside each weight. It is nil if they are
	// the same.
	OwnState func(pulled []float32) ([]float32, int)
	// Servers reaches the job's parameter servers.
	Servers ServerClient
	// Networked says that the servers are in other processes, so that sending takes time.
	Networked bool
	// Memory keeps the host within its node's memory. It is nil if there is no limit.
	Memory MemoryGuard
	// Footprint knows the job's other memory in this process. It is nil if the host is alone there.
	Footprint Footprint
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
	// Worker is the worker whose assignment has ended.
	Worker param.Worker
	// Term is the term of that assignment.
	Term param.Term
	// Round is the worker's next round. It is before the end of the assignment if the worker was released or has
	// failed, or if the method has converged.
	Round param.Round
	// Released says that the worker has left at a round boundary, as Release asked.
	Released bool
	// Spent is the worker's time under this assignment.
	Spent param.WorkerTime
	// Unit is the unit that was evaluated, or nil in the outcome of a worker. If it is set, the fields above have no
	// meaning.
	Unit *plan.Unit
	// Summary has the metrics of Unit.
	Summary *metric.Summary
	// Err is why the worker has failed, or nil.
	Err error
}

// WorkerStatus is the progress of a worker, as heartbeats report it to the coordinator.
type WorkerStatus struct {
	// Worker is the number of the worker.
	Worker param.Worker
	// Term is the term of its assignment.
	Term param.Term
	// Round is the round that it is in.
	Round param.Round
	// RoundEnd and NextRoundEnd are the versions that a Stepper's current round and the one after it will make.
	RoundEnd, NextRoundEnd param.Version
	// Waiting says that it waits for the servers or for other workers, so it is not stalled.
	Waiting bool
	// Ticks counts its activity. The value has no unit: any change shows progress within a round.
	Ticks uint64
	// Loaded is the number of rows that it has loaded under this assignment, which shows how far the first pass is.
	Loaded int64
	// Spent is its time under this assignment.
	Spent param.WorkerTime
	// Busy is how long the host has computed, for all its workers, in the rounds that this one has finished under this
	// assignment. Only full-batch methods measure it. It is updated after the first round of each epoch, so that the
	// trainers of an epoch report the same rounds, whenever their heartbeats come.
	Busy time.Duration
}

// Host runs the workers and evaluations of one job on one trainer. It keeps the assignments and owns their goroutines,
// and leaves the rows to datasets, the metrics to evaluator, and the memory checks to memoryBudget. It is safe for
// concurrent use.
type Host struct {
	// config does not change after newHost. The host's parts point to it.
	config Config
	// data has the rows of the job's sets.
	data *datasets
	// ranges splits lists of columns by range.
	ranges *Partitioner
	// memory decides how much runs at a time, and refuses rounds that do not fit.
	memory *memoryBudget
	// reader reads the parameters for evaluator, and for a Scorer, which measures the model on the next rows of a
	// stream.
	reader *modelReader
	// evaluator computes the metrics.
	evaluator *evaluator

	// step has the data of the current step of a stream. It is nil in other jobs.
	step atomic.Pointer[stepData]
	// builders is a semaphore with a slot for each core, which limits how many mini-batches are built at once. More
	// would only delay the workers whose batches are ready.
	builders chan struct{}
	// blocks lends the memory of mini-batches to the workers.
	blocks *blockPool
	// buffers has the memory for what the workers of a mini-batch method pull and push.
	buffers BufferPool[float32]

	// budget is the memory that the stores of rows share, which is that of the process except in tests.
	budget *rowstore.Budget
	// store belongs to the current or the next fullBatchDriver. A driver that ends replaces it under mu, when no worker
	// is left that could use it.
	store *rowstore.Store
	// askedToFinish is set by AskToFinish.
	askedToFinish atomic.Bool

	// computations is the number of calls of compute that are in progress.
	computations atomic.Int32
	// goroutines has the goroutines of the workers and of the driver, for which Close waits.
	goroutines panics.WaitGroup
	mu         struct {
		sync.Mutex
		// workers has the newest assignment of each worker, until it ends or is revoked.
		workers map[param.Worker]*activeWorker
		// driver runs the workers of a full-batch method. It is nil while there are none, and under a mini-batch
		// method.
		driver *fullBatchDriver
	}
}

// activeWorker is one assignment of a worker to the host. It implements Assignment. The worker's goroutine or the
// fullBatchDriver advances it, and its atomic fields let the host read its status and ask it to leave.
type activeWorker struct {
	// host is the host that runs the worker.
	host *Host
	// worker is the number of the worker.
	worker param.Worker
	// term is the term of the assignment.
	term param.Term
	// ctx ends with the assignment.
	ctx context.Context
	// cancel ends ctx. A worker that is still running then stops without a report.
	cancel context.CancelFunc
	// leaveNow says that the worker is to leave at its next round boundary.
	leaveNow atomic.Bool
	// leaveAt is the round before which it leaves, or 0 unless Release has named one.
	leaveAt atomic.Uint64

	// These are the fields of WorkerStatus with the same names. busy is in nanoseconds.
	round        atomic.Uint64
	roundEnd     atomic.Uint64
	nextRoundEnd atomic.Uint64
	ticks        atomic.Uint64
	loaded       atomic.Int64
	waiting      atomic.Bool
	busy         atomic.Int64

	// clock accounts for the worker's time.
	clock phaseTimer
	// busySoFar is like busy, but up to date after every round. Only the fullBatchDriver uses it.
	busySoFar time.Duration
}

// NewHost returns a host without work. Close ends it.
func NewHost(config Config) *Host { return newHost(config, &rowstore.Process) }

// newHost is NewHost with a given budget for stored rows.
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
	// The pool of mini-batches is limited to what the memory holds. It assumes the largest possible batch until
	// admitBatch has seen a real one.
	largestBatch := h.memory.batchBytes(h.memory.maxBatchKeys(), config.Plan.Job.Run.Batch)
	h.blocks = &blockPool{limit: h.memory.blockLimit(largestBatch)}
	h.goroutines.OnPanic = config.OnPanic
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
		// This hands the worker to the fullBatchDriver, and starts that if there is none.
		h.joinLocked(GroupMember{ID: w, Term: term, Round: start, Until: until}, r)
		return
	}
	loop := h.newWorkerLoop(r, start, until)
	if h.config.Stepper != nil {
		h.goroutines.Go(func() { h.runWorker(loop, newStepLoop(loop).runRounds) })
		return
	}
	batches := newBatchPrefetcher(h, w, until) // here, since SetStep may be called before the goroutine runs
	minibatches := &minibatchLoop{workerLoop: loop, learner: h.newBatchLearner(), batches: batches}
	h.goroutines.Go(func() {
		defer batches.close()
		h.runWorker(loop, minibatches.runRounds)
	})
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
		r.leaveNow.Store(true)
		if h.mu.driver != nil {
			// The driver may be waiting for replies. This has it look for the members that are to leave.
			h.mu.driver.releasing.Store(true)
			h.mu.driver.wake()
		}
	}
}

// AskToFinish says that the time limit of the job is near. A method that can end early with a usable model
// (kind.Method.FinishesOnRequest) checks AskedToFinish.
func (h *Host) AskToFinish() { h.askedToFinish.Store(true) }

// AskedToFinish reports whether AskToFinish has been called.
func (h *Host) AskedToFinish() bool { return h.askedToFinish.Load() }

// leaves reports whether a worker has been asked to stop before a round.
func (r *activeWorker) leaves(round param.Round) bool {
	at := param.Round(r.leaveAt.Load())
	return r.leaveNow.Load() || at > 0 && round >= at
}

// Revoke ends all workers of terms below the floor, without a report. The coordinator raises the floor with a rollback,
// after which all workers have higher terms.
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
	h.goroutines.Wait()
	h.store.Close()
	h.data.close()
}

// Status returns where each worker is, in no particular order.
func (h *Host) Status() []WorkerStatus {
	h.mu.Lock()
	defer h.mu.Unlock()
	var out []WorkerStatus
	for w, r := range h.mu.workers {
		out = append(out, WorkerStatus{
			Worker:  w,
			Term:    r.term,
			Round:   param.Round(r.round.Load()),
			Waiting: r.waiting.Load(),
			Ticks:   r.ticks.Load(),
			Loaded:  r.loaded.Load(),
			Spent:   r.clock.total(),
			Busy:    time.Duration(r.busy.Load()),

			RoundEnd:     param.Version(r.roundEnd.Load()),
			NextRoundEnd: param.Version(r.nextRoundEnd.Load()),
		})
	}
	return out
}

// isMember reports whether a worker is in the group of a full-batch method, or is assigned and about to join it. Only
// the driver's goroutine may call it.
func (h *Host) isMember(w param.Worker) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.driver.group.Member(w) != nil || h.mu.workers[w] != nil
}

// workerCount returns the number of workers on the host, and at least 1.
func (h *Host) workerCount() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(1, len(h.mu.workers))
}

// Computing reports whether a worker is in a computation now.
func (h *Host) Computing() bool { return h.computations.Load() > 0 }

// compute runs f, which must not wait for I/O. Meanwhile Computing reports true, so that a long computation is not
// taken for a stall.
func (h *Host) compute(f func()) {
	h.computations.Add(1)
	defer h.computations.Add(-1)
	f()
}

// runWorker is the goroutine of a worker under a mini-batch method. It runs the worker to its end and reports the
// outcome.
func (h *Host) runWorker(s *workerLoop, runRounds func(context.Context) (released bool, err error)) {
	r := s.assignment
	r.clock.start()
	released, err := runRounds(r.ctx)
	h.endAssignment(r, Outcome{Worker: r.worker, Term: r.term, Round: s.worker.Round(), Released: released, Err: err})
}

// endAssignment ends an assignment and reports its outcome, unless it was canceled.
func (h *Host) endAssignment(r *activeWorker, o Outcome) {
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
