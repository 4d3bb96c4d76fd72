package agent

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"parley/datashard"
	"parley/internal/job"
	"parley/internal/panics"
	"parley/internal/param"
	"parley/internal/plan"
	"parley/internal/rpc"
	"parley/internal/wire"
	"parley/method"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps/psclient"
	"parley/trainer"
)

// jobRunner is this node's work for one job. Its order loop executes the job's orders one at a time, and may wait
// for a range that computes. Slow orders run in further goroutines of the group. A panic in the group fails the job.
type jobRunner struct {
	agent  *Agent
	id     param.JobID
	ctx    context.Context
	cancel context.CancelCauseFunc
	group  panics.WaitGroup
	orders *rpc.Queue[func()] // few: the coordinator waits for the responses

	failure atomic.Pointer[error] // heartbeats report it until the coordinator ends the job

	opening sync.Mutex // held while data is opened, so that it is opened once
	train   *datashard.Scanner
	test    *datashard.Scanner
	tables  [2]*plan.TableVersion // what was found of the two when they were opened; nil for plain files

	memory   trainerMemory
	task     taskState
	peers    peerSet
	decoding sync.Map // of setSplit to *decodeTask
	// decodeTicks grows while a split is decoded, here or by a trainer that this one waits for. A worker
	// that waits for that is not stuck.
	decodeTicks atomic.Uint64

	saving context.CancelFunc // ends the last save; the order loop's alone

	creating    sync.Mutex // held while ranges are made
	era         uint64     // of those that were made last
	checkpoints checkpointState
	stream      streamState

	mu       sync.Mutex
	replicas replicaClients
	host     *trainer.Host               // nil before the job was prepared here
	held     map[param.Worker]param.Term // assigned here and not reported ended
	servers  *psclient.Client            // nil before the job was prepared here
	retire   func()                      // ends host and servers
	routed   *parleyv1.Route             // the last one that came
}

func newJobRunner(ctx context.Context, a *Agent, id param.JobID) *jobRunner {
	w := &jobRunner{agent: a, id: id, held: map[param.Worker]param.Term{}, orders: rpc.NewQueue[func()]()}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.memory.runner, w.replicas.transfers = w, semaphore.NewWeighted(replicaTransfers)
	w.group.OnPanic = func(p *panics.Panic) { w.fail(a.logPanic(id, p)) }
	w.group.Go(w.orderLoop)
	return w
}

func (w *jobRunner) orderLoop() {
	_ = w.orders.Drain(w.ctx, func(orders []func()) error {
		for _, execute := range orders {
			execute()
		}
		return nil
	})
}

// stop begins the end: nothing of the work has an effect any more.
func (w *jobRunner) stop(reason string) {
	w.mu.Lock()
	w.cancel(param.Errorf(param.Stale, "job %s is over: %s", w.id, reason))
	w.mu.Unlock()
	w.agent.config.Ranges.Drop(w.id, reason)
}

// enter adds the caller to the group, unless the work has been stopped.
func (w *jobRunner) enter() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx.Err() != nil {
		return false
	}
	w.group.Add(1)
	return true
}

// wait returns when everything has stopped.
func (w *jobRunner) wait() {
	w.group.Wait()
	w.task.close()
	if h := w.trainer(); h != nil {
		h.Close()
	}
	w.stream.close()
	if w.stream.cancel != nil {
		os.RemoveAll(w.stagedDir())
	}
	if w.train != nil {
		w.agent.config.Library.release(w.cacheKey("train"))
	}
	if w.test != nil {
		w.agent.config.Library.release(w.cacheKey("test"))
	}
}

func (w *jobRunner) trainer() *trainer.Host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.host
}

// send answers the coordinator, unless the work has been stopped: the job may have come back to this node
// since, and the answer would be taken for that of the new work.
func (w *jobRunner) send(m *parleyv1.AgentMessage) {
	if w.ctx.Err() == nil {
		w.agent.send(m)
	}
}

// holding says what the node has of the job, for a coordinator that was restarted.
func (w *jobRunner) holding() *parleyv1.Holding {
	h := &parleyv1.Holding{Job: string(w.id), Prepared: w.trainer() != nil}
	for _, x := range w.status() {
		h.Workers = append(h.Workers, &parleyv1.WorkerStatus{Worker: uint32(x.Worker), Term: uint64(x.Term), Round: uint64(x.Round)})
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
		all[i].Ticks += w.decodeTicks.Load()
	}
	return all
}

// Tests replace these, to make a job slow or panic.
var (
	newHost    = trainer.NewHost
	rangeSpecs = specsOf
)

// setUp makes the host of the job's workers.
func (w *jobRunner) setUp(m *parleyv1.Prepare) error {
	j, err := job.Decode(m.GetSpec())
	if err != nil {
		return err
	}
	w.memory.watch()
	config := trainer.Config{Report: w.report, Now: time.Now, Memory: &w.memory, OnPanic: w.group.OnPanic}
	if slow := w.agent.slow; slow > 1 {
		config.Slow = slowdown(w.ctx, slow)
	} else if file := w.agent.throttleFile; file != "" {
		config.Slow = throttled(w.ctx, file)
	}
	train, err := w.openData(j, m, &config)
	if err != nil {
		return err
	}
	config.Plan = plan.New(j, train)
	if len(m.GetRanges()) != len(config.Plan.Ranges) {
		return param.Errorf(param.Invalid, "got servers for %d ranges, but the plan has %d", len(m.GetRanges()), len(config.Plan.Ranges))
	}
	training, err := method.New(method.Settings{Job: j, Layers: config.Plan.Layers, PerEpoch: config.Plan.PerEpoch, Penalized: config.Plan.Penalized()})
	if err != nil {
		return err
	}
	config.Pulled, config.OwnState, config.FullBatch = training.Pulled(), method.OwnState(training), training.Worker
	if config.Model, err = modelOf(config.Plan, method.Rule(training)); err != nil {
		return err
	}
	encoding, err := wire.ParseEncoding(j.Run.Wire)
	if err != nil {
		return err
	}
	client := psclient.New(psclient.Config{Job: w.id, Pass: m.GetPass(), Servers: m.GetRanges(), Encoding: encoding, Dial: w.dial, Logger: w.agent.config.Logger})
	config.Servers = client
	host := newHost(config)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.retire != nil { // the job has gone on to another trial
		w.group.Go(w.retire)
	}
	ctx, cancel := context.WithCancel(w.ctx)
	w.group.Go(func() { client.Run(ctx) })
	w.host, w.servers, w.retire = host, client, func() { host.Close(); cancel() }
	if w.routed != nil { // it came while the data was opened
		client.Route(w.routed.GetRanges())
	}
	return nil
}

// openData gives a host's configuration the datasets of a job, and returns the manifest of the training data.
func (w *jobRunner) openData(j *job.Job, m *parleyv1.Prepare, config *trainer.Config) (train *plan.Manifest, err error) {
	if j.IsStream() {
		return w.openStream(j, m.GetTrain())
	}
	if err := w.open(j); err != nil {
		return nil, err
	}
	rows, train, err := w.loader(w.train, m.GetTrain())
	if err != nil {
		return nil, fmt.Errorf("data.train: %w", err)
	}
	config.Train = rows
	if train.Expansion != nil {
		config.Train = rows.Expanded()
	}
	if w.test != nil {
		config.Test, config.Held, err = w.loader(w.test, m.GetTest())
		if err != nil {
			return nil, fmt.Errorf("data.test: %w", err)
		}
	}
	return train, nil
}

// route tells this node's workers where the ranges are now, and ends those of terms
// below the floor.
func (w *jobRunner) route(m *parleyv1.Route) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.routed = m
	if w.host == nil {
		return
	}
	w.host.Revoke(param.Term(m.GetFloor()))
	w.servers.Route(m.GetRanges())
}

func (w *jobRunner) dial(address string) (grpc.ClientConnInterface, error) {
	return w.agent.dialer.dial(address, rpc.Data)
}

func (w *jobRunner) fence(m *parleyv1.FenceOrder) {
	answer := &parleyv1.Fenced{Job: string(w.id)}
	var workers []param.Worker
	var terms []param.Term
	for _, f := range m.GetFences() {
		workers, terms = append(workers, param.Worker(f.GetWorker())), append(terms, param.Term(f.GetTerm()))
	}
	w.agent.config.Ranges.Fence(w.id, idsOf(m.GetRanges()), workers, terms, func(next []param.Round, err error) {
		answer.Fault = rpc.Fault(err)
		for i, n := range next {
			answer.Fences = append(answer.Fences, &parleyv1.Fence{Worker: uint32(workers[i]), Term: uint64(terms[i]), Next: uint64(n)})
		}
		w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Fenced{Fenced: answer}})
	})
}

func (w *jobRunner) assign(m *parleyv1.Assign) {
	h := w.trainer()
	for _, x := range m.GetWorkers() {
		a := trainer.Outcome{Worker: param.Worker(x.GetWorker()), Term: param.Term(x.GetTerm()), Round: param.Round(x.GetRound())}
		if h == nil {
			a.Err = w.unprepared()
			w.report(a)
			continue
		}
		w.mu.Lock()
		w.held[a.Worker] = a.Term
		w.mu.Unlock()
		h.Assign(w.ctx, a.Worker, a.Term, a.Round, param.Round(x.GetUntil()))
	}
}

// unprepared answers an order that only a trainer with the data can follow. The
// coordinator waits for the response to Prepare first, so it is a fault of it; but it gets an
// answer, as it would wait for one.
func (w *jobRunner) unprepared() error {
	return param.Errorf(param.NotOwner, "job %s was not prepared on this node", w.id)
}

func (w *jobRunner) release(m *parleyv1.Release) {
	if h := w.trainer(); h != nil {
		for _, x := range m.GetWorkers() {
			h.Release(param.Worker(x.GetWorker()), param.Term(x.GetTerm()))
		}
	}
}

func (w *jobRunner) evaluate(m *parleyv1.Evaluate) {
	var units []plan.Unit
	for _, u := range m.GetUnits() {
		units = append(units, plan.Unit{Set: plan.Set(u.GetSet()), Number: int(u.GetNumber()), Term: param.Term(u.GetTerm())})
	}
	h := w.trainer()
	w.group.Go(func() {
		err := w.unprepared()
		if h != nil {
			err = h.Evaluate(w.ctx, units)
		}
		if err != nil && w.ctx.Err() == nil {
			for _, u := range units { // the coordinator has those that were done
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
	w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_WorkerEnd{WorkerEnd: &parleyv1.WorkerEnd{
		Job: string(w.id), Worker: uint32(o.Worker), Term: uint64(o.Term), Round: uint64(o.Round), Released: o.Released, Spent: rpc.Spent(o.Spent), Fault: rpc.Fault(o.Err)}}})
}

// rejected keeps for the next heartbeat that a worker was rejected: this session may
// be over already.
func (w *jobRunner) refused(id param.Worker, term param.Term, message string) {
	w.agent.config.Logger.Warn("a worker of this node was rejected: its term is stale", "job", w.id, "worker", id, "term", term, "error", message)
	w.agent.queueRejection(&parleyv1.Refused{Job: string(w.id), Worker: uint32(id), Term: uint64(term), Message: message})
}

// disown notes that all workers here have lost their terms with the session.
func (w *jobRunner) disown() {
	w.mu.Lock()
	held := w.held
	w.held = map[param.Worker]param.Term{}
	w.mu.Unlock()
	for id, term := range held {
		w.refused(id, term, "the node's session had ended")
	}
}

func (w *jobRunner) reportUnit(o trainer.Outcome) {
	m := &parleyv1.Evaluated{Job: string(w.id), Fault: rpc.Fault(o.Err),
		Unit: &parleyv1.Unit{Set: string(o.Unit.Set), Number: uint32(o.Unit.Number), Term: uint64(o.Unit.Term)}}
	if o.Err == nil {
		m.Summary = rpc.Summary(o.Summary)
	}
	w.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Evaluated{Evaluated: m}})
}

func idsOf(numbers []uint32) (ids []param.RangeID) {
	for _, n := range numbers {
		ids = append(ids, param.RangeID(n))
	}
	return ids
}
