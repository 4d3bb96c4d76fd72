package agent

import (
	"context"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/process/clock"
	"parley/internal/process/panics"
	"parley/method"
	"parley/method/models"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psclient"
	"parley/trainer"
)

// jobRunner is this node's work for one job. Its order loop executes the job's orders one at a time, and may block on a
// range that is computing. Slow orders continue in goroutines of their own. The runner itself runs the workers and
// saves the model. It delegates the rest to jobData, jobRanges and jobStorage, which do not refer back to it.
type jobRunner struct {
	*jobScope
	orders *rpc.Queue[func()] // unbounded, but short: the coordinator waits for responses

	memory  *trainerMemory
	data    *jobData
	ranges  *jobRanges
	storage *jobStorage
	stream  streamState
	writing sync.Mutex         // held by a save, so that a cancelled one has cleaned up before the next begins
	ahead   *earlySave         // the last save, while it waits for its final order; only the order loop uses it
	saving  context.CancelFunc // ends the last save; only the order loop uses it
	// comparing ends the last comparison for run.publish. Only the order loop uses it.
	comparing context.CancelFunc

	saved  atomic.Pointer[saveProgress] // of the last save, if any
	steady atomic.Bool                  // as memory.Steady

	mu      sync.Mutex
	host    *trainer.Host               // nil before the job was prepared here
	held    map[param.Worker]param.Term // assigned here and not reported ended
	servers *psclient.Client            // nil before the job was prepared here
	retire  func()                      // ends host and servers
	routed  *parleyv1.Route             // the last one that came
}

func newJobRunner(ctx context.Context, a *Agent, id param.JobID) *jobRunner {
	// The storage has a scope of its own, so that a job whose work has failed here can still write a checkpoint.
	scope, lasting := newJobScope(ctx, a, id), newJobScope(ctx, a, id)
	w := &jobRunner{jobScope: scope, held: map[param.Worker]param.Term{}, orders: rpc.NewQueue[func()]()}
	w.memory = &trainerMemory{jobScope: scope}
	w.data = &jobData{jobScope: scope, memory: w.memory}
	w.data.user = &userModel{jobScope: scope}
	start := func(task func(context.Context)) { w.group.Go(func() { task(w.ctx) }) }
	w.data.parts = &partRelay{self: a.config.Bind, ask: w.data.askForPiece, start: start}
	w.storage = &jobStorage{jobScope: lasting, wrote: map[param.RangeID]lastWrittenPart{}, fetchPart: w.data.fetchFromCoordinator}
	w.ranges = &jobRanges{jobScope: scope, storage: w.storage, transfers: semaphore.NewWeighted(replicaTransfers)}
	w.ranges.transform = w.data.transformForRanges
	w.group.OnPanic = func(p *panics.Panic) { w.fail(a.logPanic(id, p)) }
	lasting.group.OnPanic = w.group.OnPanic
	w.group.Go(w.orderLoop)
	return w
}

func (w *jobRunner) orderLoop() {
	_ = w.orders.Each(w.storage.ctx, func(execute func()) error {
		execute()
		return nil
	})
}

// stop cancels the job's work, and drops its ranges.
func (w *jobRunner) stop(reason string) {
	w.end(reason)
	w.storage.end(reason)
	w.agent.config.Ranges.Drop(w.id, reason)
}

// wait returns when everything has stopped.
func (w *jobRunner) wait() {
	w.group.Wait()
	w.storage.group.Wait()
	if h := w.trainer(); h != nil {
		h.Close()
	}
	w.stream.close()
	if w.stream.cancel != nil {
		os.RemoveAll(w.stagedDir())
	}
	w.data.close()
}

func (w *jobRunner) trainer() *trainer.Host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.host
}

// holding says what the node has of the job, for a coordinator that was restarted.
func (w *jobRunner) holding() *parleyv1.Holding {
	h := &parleyv1.Holding{Job: string(w.id), Prepared: w.trainer() != nil}
	for _, x := range w.status() {
		h.Workers = append(h.Workers, &parleyv1.WorkerStatus{Worker: x.Worker, Term: x.Term, Round: x.Round})
	}
	return h
}

func (w *jobRunner) status() []trainer.WorkerStatus {
	h := w.trainer()
	if h == nil {
		return nil
	}
	all := h.Status()
	for i := range all {
		all[i].Ticks += w.data.decodeTicks.Load()
	}
	return all
}

// Tests replace these, to make a job slow or panic.
var (
	newHost    = trainer.NewHost
	rangeSpecs = specsOf
)

func (w *jobRunner) prepare(m *parleyv1.Prepare) {
	w.data.peers.update(m.GetTrainers(), m.GetPass())
	w.mu.Lock()
	w.routed = nil // this order has newer server addresses
	w.mu.Unlock()
	w.group.Go(func() {
		err := w.setUp(m)
		w.send(&parleyv1.Prepared{Fault: parleyv1.FaultOf(err)})
	})
}

// setUp makes the host of the job's workers.
func (w *jobRunner) setUp(m *parleyv1.Prepare) error {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return err
	}
	config := trainer.Config{Report: w.report, Now: clock.Monotonic, Memory: w.memory, OnPanic: w.group.OnPanic, Slow: w.agent.delay(w.ctx)}
	var train *plan.Manifest
	if j.IsStream() {
		train, err = w.openStream(j, m.GetTrain())
	} else {
		train, err = w.data.openLoaders(j, m, &config)
	}
	if err != nil {
		return err
	}
	config.Plan = plan.New(j, train)
	if len(m.GetRanges()) != len(config.Plan.Ranges) {
		return param.Errorf(param.Invalid, "got servers for %d ranges, but the plan has %d", len(m.GetRanges()), len(config.Plan.Ranges))
	}
	settings := method.Settings{Job: j, Layers: config.Plan.Layers, PerEpoch: config.Plan.PerEpoch, Penalized: config.Plan.Penalized()}
	training, err := method.New(settings)
	if err != nil {
		return err
	}
	if config.Footprint, err = newFootprint(w.memory, config.Plan, m); err != nil {
		return err
	}
	config.Pulled, config.OwnState, config.FullBatch = training.Pulled(), method.OwnState(training), training.Worker
	if j.Model.About().RunsCode {
		err = w.data.user.setModel(&config, settings, len(m.GetTrainers()))
	} else {
		config.Model, err = modelOf(config.Plan, method.Rule(training))
	}
	if err != nil {
		return err
	}
	config.Evaluator, config.TempDir = models.Evaluator(config.Plan), w.agent.config.DataDir
	config.Finisher = conversionOf(j)
	if h, ok := method.HooksOf(j).(assembler); ok {
		config.Assemble = h.Assemble
	}
	format := j.Run.Wire
	if j.StepsOnWorker() { // rounding would make the model depend on run.steps
		format = "f32"
	}
	encoding, err := wire.ParseEncoding(format)
	if err != nil {
		return err
	}
	client := psclient.New(psclient.Config{Job: w.id, Pass: m.GetPass(), Servers: m.GetRanges(), Encoding: encoding,
		Exact: config.Plan.UntrainedRanges(), Dial: w.agent.dialer.data, Logger: w.agent.config.Logger})
	config.Servers, config.Networked = client, !w.agent.config.Embedded
	w.setHost(newHost(config), client)
	return nil
}

func (w *jobRunner) setHost(host *trainer.Host, client *psclient.Client) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.retire != nil { // the job has gone on to another trial
		w.group.Go(w.retire)
	}
	ctx, cancel := context.WithCancel(w.ctx)
	w.group.Go(func() { client.Run(ctx) })
	w.host, w.servers = host, client
	w.retire = func() { host.Close(); cancel() }
	if w.routed != nil { // it came while the data was opened
		client.Route(w.routed.GetRanges())
	}
}

// route gives the workers the current servers, and revokes those whose terms are below the floor.
func (w *jobRunner) route(m *parleyv1.Route) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.routed = m
	if w.host == nil {
		return
	}
	w.host.Revoke(m.GetFloor())
	w.servers.Route(m.GetRanges())
}

func (w *jobRunner) assign(m *parleyv1.Assign) {
	w.data.early.stop.Store(true)
	h := w.trainer()
	for _, x := range m.GetWorkers() {
		a := trainer.Outcome{Worker: x.GetWorker(), Term: x.GetTerm(), Round: x.GetRound()}
		if h == nil {
			a.Err = w.unprepared()
			w.report(a)
			continue
		}
		w.mu.Lock()
		w.held[a.Worker] = a.Term
		w.mu.Unlock()
		h.Assign(w.ctx, a.Worker, a.Term, a.Round, x.GetUntil())
	}
}

// unprepared returns the error for an order that arrives before Prepare. That would be a bug in the coordinator, but it
// still gets a response, since the job would otherwise hang.
func (w *jobRunner) unprepared() error {
	return param.Errorf(param.NotOwner, "job %s was not prepared on this node", w.id)
}

// release stops workers. An order that names a last round comes from the time limit. A method that has no model at an
// arbitrary round is then asked to finish, and its workers go on until it has.
func (w *jobRunner) release(m *parleyv1.Release) {
	if h := w.trainer(); h != nil {
		for _, x := range m.GetWorkers() {
			if x.GetUntil() > 0 && h.Plan().Job.Method().FinishesOnRequest {
				h.AskToFinish()
				continue
			}
			h.Release(x.GetWorker(), x.GetTerm(), x.GetUntil())
		}
	}
}

func (w *jobRunner) evaluate(m *parleyv1.Evaluate) {
	units := buffer.Map(m.GetUnits(), (*parleyv1.Unit).Value)
	h := w.trainer()
	w.group.Go(func() {
		err := w.unprepared()
		if h != nil {
			err = h.Evaluate(w.ctx, units)
		}
		if err != nil && w.ctx.Err() == nil {
			for _, u := range units { // the coordinator ignores this for units that are already done
				w.report(trainer.Outcome{Unit: &u, Err: err})
			}
		}
	})
}

// report tells the coordinator what became of a worker or a unit.
func (w *jobRunner) report(o trainer.Outcome) {
	if o.Unit != nil {
		w.reportUnit(o)
		return
	}
	w.mu.Lock()
	if w.held[o.Worker] == o.Term {
		delete(w.held, o.Worker)
	}
	w.mu.Unlock()
	if param.KindOf(o.Err) == param.Stale {
		w.refused(o.Worker, o.Term, o.Err.Error())
	}
	w.send(&parleyv1.WorkerEnd{
		Worker:   o.Worker,
		Term:     o.Term,
		Round:    o.Round,
		Released: o.Released,
		Spent:    parleyv1.SpentOf(o.Spent),
		Fault:    parleyv1.FaultOf(o.Err),
	})
}

// refused logs that a worker was rejected, and queues a report for the next heartbeat. It is not sent directly, because
// the current session may already be over.
func (w *jobRunner) refused(id param.Worker, term param.Term, message string) {
	w.agent.config.Logger.Warn("a worker of this node was rejected: its term is stale", "job", w.id, "worker", id, "term", term, "error", message)
	w.agent.queueRejection(&parleyv1.Refused{Job: string(w.id), Worker: id, Term: term, Message: message})
}

// disown notes that all workers here have lost their terms for a reason.
func (w *jobRunner) disown(reason string) {
	w.mu.Lock()
	held := w.held
	w.held = map[param.Worker]param.Term{}
	w.mu.Unlock()
	for id, term := range held {
		w.refused(id, term, reason)
	}
}

func (w *jobRunner) reportUnit(o trainer.Outcome) {
	m := &parleyv1.Evaluated{Unit: parleyv1.UnitOf(*o.Unit), Fault: parleyv1.FaultOf(o.Err)}
	if o.Err == nil {
		m.Summary = o.Summary.Encode()
	}
	w.send(m)
}
