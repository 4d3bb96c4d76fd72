package agent

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
	"parley/trainer"
)

// session is one registration with a coordinator.
type session struct {
	agent       *Agent
	stream      grpc.BidiStreamingClient[parleyv1.AgentMessage, parleyv1.CoordinatorMessage]
	out         *rpc.Queue[*parleyv1.AgentMessage]
	poll        chan struct{} // capacity 1: a heartbeat is due now
	window      chan struct{} // has an element for each piece of an attachment that is not acknowledged
	group       sync.WaitGroup
	closed      atomic.Bool
	loaded      atomic.Bool // as UnderLoad in the last parleyv1.HeartbeatAck
	mu          sync.Mutex  // guards coordinator, acked, silent and unacked
	coordinator string      // its name, once it has welcomed the node
	acked       time.Time
	silent      []string           // as in the last parleyv1.HeartbeatAck
	unacked     []unackedRejection // rejections that the coordinator has not acknowledged
	told        map[jobEra]int     // used only by heartbeats: tallies that were sent
	traffic     trafficMeter       // used only by heartbeats
}

// unackedRejection is a worker rejection that was sent before the heartbeat with this sequence number.
type unackedRejection struct {
	refused  *parleyv1.Refused
	sequence uint64
}

// jobEra names the ranges of a job that were made together. Those of another era count their epochs anew.
type jobEra struct {
	job param.JobID
	era int
}

func newSession(a *Agent, stream grpc.BidiStreamingClient[parleyv1.AgentMessage, parleyv1.CoordinatorMessage]) *session {
	return &session{agent: a, stream: stream, out: rpc.NewQueue[*parleyv1.AgentMessage](), poll: make(chan struct{}, 1),
		window: make(chan struct{}, rpc.AttachmentWindow), told: map[jobEra]int{}, acked: time.Now()}
}

// close ends the session. Jobs keep running until the next coordinator adopts or ends them.
func (s *session) close(cancel context.CancelCauseFunc) {
	cancel(nil)
	s.closed.Store(true)
	s.agent.orphan(s)
	s.group.Wait()
	s.requeueUnacked()
	s.out.Close()
}

func (s *session) sendOne(m *parleyv1.AgentMessage) error {
	sendPiece := func(p *parleyv1.Piece) error {
		return s.stream.Send(parleyv1.ToCoordinator(p))
	}
	for _, p := range rpc.Detach(m) {
		select {
		case s.window <- struct{}{}:
		case <-s.stream.Context().Done():
			return context.Cause(s.stream.Context())
		}
		if err := sendPiece(p); err != nil {
			return err
		}
	}
	return rpc.SendPieces(m, s.stream.Send, sendPiece)
}

// heartbeats tells the coordinator that the node lives and how far its work is,
// and gives the session up when the coordinator does not answer any more.
func (s *session) heartbeats(ctx context.Context, address string) error {
	ticker := time.NewTicker(heartbeatEvery)
	defer ticker.Stop()
	last, told := time.Now(), time.Time{}
	for sequence := uint64(1); ; {
		asked := false
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-s.poll:
			asked = true
		case <-s.agent.draining:
			s.out.Put(parleyv1.ToCoordinator(&parleyv1.Drain{}))
		}
		now := time.Now()
		if err := s.checkLease(now, now.Sub(last), address); err != nil {
			return err
		}
		last = now
		idle := len(s.agent.runners()) == 0 && len(s.agent.config.Ranges.Jobs()) == 0 // replicas come without an order
		if !asked && idle && now.Sub(told) < idleEvery {
			continue
		}
		told = now
		s.sendRejections(sequence)
		s.out.Put(parleyv1.ToCoordinator(s.heartbeat(sequence, idle)))
		sequence++
	}
}

// beatNow has a heartbeat sent at once.
func (s *session) beatNow() { clock.Wake(s.poll) }

// sendRejections sends the queued reports of rejected workers. Each is kept until the following heartbeat is
// acknowledged, so that it can be resent if this session turns out to have been dead.
func (s *session) sendRejections(sequence uint64) {
	for {
		select {
		case r := <-s.agent.refusals:
			s.mu.Lock()
			s.unacked = append(s.unacked, unackedRejection{r, sequence})
			s.mu.Unlock()
			s.out.Put(parleyv1.ToCoordinator(r))
		default:
			return
		}
	}
}

// acknowledge takes the coordinator's answer to a heartbeat.
func (s *session) acknowledge(sequence uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acked = time.Now()
	s.unacked = slices.DeleteFunc(s.unacked, func(n unackedRejection) bool { return n.sequence <= sequence })
}

// requeueUnacked leaves what was not acknowledged to the next session.
func (s *session) requeueUnacked() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.unacked {
		s.agent.queueRejection(n.refused)
	}
}

// maxReportedMissing bounds the workers that a heartbeat lists as missing from a round. They are only displayed.
const maxReportedMissing = 32

func (s *session) heartbeat(sequence uint64, idle bool) *parleyv1.Heartbeat {
	config := &s.agent.config
	h := &parleyv1.Heartbeat{Sequence: sequence, Idle: idle, Jobs: s.progress(),
		Counters: config.Counters(), Resources: config.Resources(), Store: config.Store(), Heard: s.heard()}
	s.traffic.note(time.Now(), h.Counters)
	h.Unreached = config.Monitor.Failures()
	h.LinkBusy = s.traffic.isBusy(time.Now())
	used, shares := config.Memory.Latest()
	h.Memory, h.MemoryLimit, h.JobMemory = used.Used, used.Limit, map[string]int64{}
	for id, share := range shares {
		h.JobMemory[string(id)] = share.Bytes()
	}
	if config.Certificate != nil {
		ends, late := config.Certificate()
		h.CertificateEnds, h.CertificateLate = ends.Unix(), late
	}
	if s.agent.diskFull.Load() {
		h.Store = "the data directory " + config.DataDir + " has no space for the model: free some space"
	}
	return h
}

// progressByJob is parleyv1.Heartbeat.Jobs.
type progressByJob map[string]*parleyv1.JobProgress

// of returns the entry of a job, which it adds if necessary.
func (all progressByJob) of(id param.JobID) *parleyv1.JobProgress {
	if all[string(id)] == nil {
		all[string(id)] = new(parleyv1.JobProgress)
	}
	return all[string(id)]
}

// progress describes the node's work on each job. If it has given a job up, the error replaces all other progress.
func (s *session) progress() progressByJob {
	all := progressByJob{}
	s.addRanges(all)
	for _, id := range s.agent.config.Ranges.Computing() {
		all.of(id).Computing = true
	}
	for _, w := range s.agent.runners() {
		if p := w.saved.Load(); p != nil {
			all.of(w.id).Saved = p.share()
		}
		host := w.trainer()
		if host != nil && host.Computing() || w.ranges.moving.Load() > 0 {
			all.of(w.id).Computing = true
		}
		workers := w.status()
		w.noteRounds(workers)
		if len(workers) > 0 {
			all.of(w.id).Workers = buffer.Map(workers, encodeWorker)
		}
		if err := w.failure.Load(); err != nil {
			all[string(w.id)] = &parleyv1.JobProgress{Fault: parleyv1.FaultOf(*err)}
		}
	}
	return all
}

func encodeWorker(x trainer.WorkerStatus) *parleyv1.WorkerStatus {
	return &parleyv1.WorkerStatus{
		Worker:       x.Worker,
		Term:         x.Term,
		Round:        x.Round,
		Waiting:      x.Waiting,
		Ticks:        x.Ticks,
		Spent:        parleyv1.SpentOf(x.Spent),
		Busy:         x.Busy,
		Loaded:       x.Loaded,
		RoundEnd:     x.RoundEnd,
		NextRoundEnd: x.NextRoundEnd,
	}
}

// addRanges describes the ranges of all jobs, with the tallies that this session has not sent yet.
func (s *session) addRanges(all progressByJob) {
	told := map[jobEra]int{} // of the jobs that are still here
	for _, x := range s.agent.config.Ranges.Status() {
		r := &parleyv1.RangeStatus{
			Range:   x.Range,
			Era:     int64(x.Era),
			Version: x.Version,
			Missing: x.Missing[:min(len(x.Missing), maxReportedMissing)],
			Rows:    x.Total.Rows,
			Loss:    x.Total.Loss,
			Pushed:  x.Pushed,
			Pulled:  x.Pulled,
			L2:      x.L2,
			Waited:  x.Waited,
		}
		if x.Range == 0 { // all ranges have the same epoch totals, so only the first sends them
			first := min(s.told[jobEra{x.Job, x.Era}], len(x.Tallies))
			r.FirstTally = uint32(first)
			for i := first; i < len(x.Tallies); i++ {
				r.Tallies = append(r.Tallies, &parleyv1.Tally{Rows: x.Tallies[i].Rows, Loss: x.Tallies[i].Loss, Step: encodeStep(x.Steps, i)})
			}
			told[jobEra{x.Job, x.Era}] = len(x.Tallies)
		}
		progress := all.of(x.Job)
		progress.Ranges = append(progress.Ranges, r)
	}
	s.told = told
}

func encodeStep(steps []ps.Step, epoch int) *parleyv1.Step {
	if epoch >= len(steps) || !steps[epoch].Known {
		return nil
	}
	s := steps[epoch]
	return &parleyv1.Step{Accepted: s.Accepted, Fold: uint32(s.Fold), Weight: s.Weight, Excess: s.Excess, Done: s.Done,
		Validation: s.Validation, Cut: s.Outcome.Cut, NotConverged: s.Outcome.NotConverged}
}

// receive handles the coordinator's orders until the session ends.
func (s *session) receive(ctx context.Context, address string) error {
	var pieces rpc.Reassembler
	for {
		m, err := s.stream.Recv()
		if p := m.GetPiece(); p != nil {
			s.acknowledge(0) // a piece proves that the coordinator is alive; the acknowledgements queue behind it
			err = pieces.Add(p, m)
		}
		if err != nil {
			return sessionEndError(ctx, address, err)
		}
		s.handle(m.Content())
	}
}

func (s *session) handle(body proto.Message) {
	switch m := body.(type) {
	case *parleyv1.Welcome:
		s.agent.config.Logger.Info("registered", "coordinator", m.GetNode())
		s.mu.Lock()
		s.coordinator = m.GetNode()
		s.mu.Unlock()
		s.agent.config.Predecessor = nil // it has been reported; only the goroutine of Run uses it
		s.agent.absent.Store(nil)
		s.agent.inSession.Store(true)
		s.agent.register.Do(func() { close(s.agent.registered) })
	case *parleyv1.HeartbeatAck:
		s.acknowledge(m.GetSequence())
		if m.GetAttachment() {
			<-s.window
			return
		}
		s.mu.Lock()
		s.silent = m.GetSilent()
		s.mu.Unlock()
		s.loaded.Store(m.GetUnderLoad())
		s.agent.drainDelayed.Store(m.GetDrainDelayed())
		s.agent.config.Monitor.Forget(m.GetVacant())
	case *parleyv1.Absent:
		s.agent.noteAbsent(m)
	case *parleyv1.Poll:
		s.beatNow()
	case *parleyv1.End:
		s.agent.drop(param.JobID(m.GetJob()), m.GetReason(), m)
	case *parleyv1.Forget:
		s.agent.group.Go(func() {
			s.agent.Forget(m.GetJob())
			s.agent.forgetCheckpoints(m.GetCheckpoints())
		})
	case *parleyv1.Deliver:
		s.deliver(m)
	case *parleyv1.Drained:
		s.agent.drained.Do(func() { close(s.agent.released) })
	default:
		s.order(body)
	}
}

// order hands an order to the work on its job, which is made with the first.
func (s *session) order(body proto.Message) {
	switch m := body.(type) {
	case *parleyv1.Scan:
		s.enqueue(m, func(w *jobRunner) { w.data.scan(m) })
	case *parleyv1.Fit:
		s.enqueue(m, func(w *jobRunner) { w.data.fit(m) })
	case *parleyv1.Prepare:
		s.enqueue(m, func(w *jobRunner) { w.prepare(m) })
	case *parleyv1.Create:
		s.enqueue(m, func(w *jobRunner) { w.ranges.create(m) })
	case *parleyv1.Probe:
		s.enqueue(m, func(w *jobRunner) { w.storage.probe(m) })
	case *parleyv1.Recall:
		s.enqueue(m, func(w *jobRunner) { w.storage.recall(m) })
	case *parleyv1.Route:
		s.enqueue(m, func(w *jobRunner) { w.route(m) })
	case *parleyv1.Yield:
		s.enqueue(m, func(w *jobRunner) { w.ranges.yield(m) })
	case *parleyv1.CopyOrder:
		s.enqueue(m, func(w *jobRunner) { w.ranges.replicate(m) })
	case *parleyv1.Promote:
		s.enqueue(m, func(w *jobRunner) { w.ranges.promote(m) })
	case *parleyv1.Snapshot:
		if isInMemory(m.GetName()) {
			s.enqueue(m, func(w *jobRunner) { w.ranges.keep(m) })
		} else {
			s.enqueue(m, func(w *jobRunner) { w.storage.snapshot(m) })
		}
	case *parleyv1.Commit:
		s.enqueue(m, func(w *jobRunner) { w.storage.commit(m) })
	case *parleyv1.FenceOrder:
		s.enqueue(m, func(w *jobRunner) { w.ranges.fence(m) })
	case *parleyv1.Assign:
		s.enqueue(m, func(w *jobRunner) { w.assign(m) })
	case *parleyv1.Release:
		s.enqueue(m, func(w *jobRunner) { w.release(m) })
	case *parleyv1.Evaluate:
		s.enqueue(m, func(w *jobRunner) { w.evaluate(m) })
	case *parleyv1.StreamOrder:
		s.enqueue(m, func(w *jobRunner) { w.streamOrder(m) })
	case *parleyv1.Save:
		s.enqueue(m, func(w *jobRunner) { w.save(m) })
	}
}

// enqueue passes an order to the order loop of its job, so that the session never waits for a job. An order that has not
// begun when the session ends is dropped, like one still in transit: the next coordinator does not expect it.
func (s *session) enqueue(m interface{ GetJob() string }, execute func(*jobRunner)) {
	w := s.agent.runner(m.GetJob())
	ctx := w.ctx
	switch m.(type) {
	case *parleyv1.Snapshot, *parleyv1.Commit: // these are executed even after a failure
		ctx = w.storage.ctx
	case *parleyv1.Scan, *parleyv1.Fit, *parleyv1.Prepare, *parleyv1.Create, *parleyv1.Assign, *parleyv1.Evaluate, *parleyv1.Save:
		w.steady.Store(false)
	case *parleyv1.FenceOrder, *parleyv1.StreamOrder: // for a node without workers; see noteRounds for the others
		w.steady.Store(true)
	}
	w.orders.Put(func() {
		if ctx.Err() == nil && !s.closed.Load() {
			execute(w)
		}
	})
}
