package agent

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
	parleyv1 "parley/proto/parley/v1"
	"parley/ps"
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
		return s.stream.Send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Piece{Piece: p}})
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
			s.out.Put(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Drain{Drain: &parleyv1.Drain{}}})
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
		s.out.Put(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: s.heartbeat(sequence, idle)}})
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
			s.out.Put(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Refused{Refused: r}})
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
	h := &parleyv1.Heartbeat{Sequence: sequence, Idle: idle, Ranges: s.rangeStatus(),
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
	h.Computing = buffer.Strings(config.Ranges.Computing())
	h.Failed, h.Saved = map[string]*parleyv1.Fault{}, map[string]float64{}
	for _, w := range s.agent.runners() {
		if err := w.failure.Load(); err != nil {
			h.Failed[string(w.id)] = rpc.Fault(*err)
		}
		if p := w.saved.Load(); p != nil {
			h.Saved[string(w.id)] = p.share()
		}
		host := w.trainer()
		if host != nil && host.Computing() || w.ranges.moving.Load() > 0 {
			h.Computing = append(h.Computing, string(w.id))
		}
		workers := w.status()
		w.noteRounds(workers)
		for _, x := range workers {
			h.Workers = append(h.Workers, &parleyv1.WorkerStatus{Job: string(w.id), Worker: uint32(x.Worker), Term: uint64(x.Term),
				Round: uint64(x.Round), Waiting: x.Waiting, Ticks: x.Ticks, Spent: rpc.Spent(x.Spent),
				Busy: int64(x.Busy), Loaded: x.Loaded, RoundEnd: uint64(x.RoundEnd), NextRoundEnd: uint64(x.NextRoundEnd)})
		}
	}
	return h
}

// rangeStatus describes the ranges of all jobs, with the tallies that this session has not sent yet.
func (s *session) rangeStatus() (all []*parleyv1.RangeStatus) {
	told := map[jobEra]int{} // of the jobs that are still here
	for _, x := range s.agent.config.Ranges.Status() {
		r := &parleyv1.RangeStatus{Job: string(x.Job), Range: uint32(x.Range), Era: uint64(x.Era), Version: uint64(x.Version), Rows: x.Total.Rows, Loss: x.Total.Loss,
			Pushed: x.Pushed, Pulled: x.Pulled, L2: x.L2, Waited: int64(x.Waited)}
		r.Missing = rpc.Numbers[uint32](x.Missing[:min(len(x.Missing), maxReportedMissing)])
		if x.Range == 0 { // all ranges have the same epoch totals, so only the first sends them
			first := min(s.told[jobEra{x.Job, x.Era}], len(x.Tallies))
			r.FirstTally = uint32(first)
			for i := first; i < len(x.Tallies); i++ {
				r.Tallies = append(r.Tallies, &parleyv1.Tally{Rows: x.Tallies[i].Rows, Loss: x.Tallies[i].Loss, Step: encodeStep(x.Steps, i)})
			}
			told[jobEra{x.Job, x.Era}] = len(x.Tallies)
		}
		all = append(all, r)
	}
	s.told = told
	return all
}

func encodeStep(steps []ps.Step, epoch int) *parleyv1.Step {
	if epoch >= len(steps) || !steps[epoch].Known {
		return nil
	}
	s := steps[epoch]
	return &parleyv1.Step{Accepted: s.Accepted, Fold: uint32(s.Fold), Weight: s.Weight, Excess: s.Excess, Done: s.Done,
		Validation: s.Validation, Cut: uint64(s.Outcome.Cut), NotConverged: s.Outcome.NotConverged}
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
		s.handle(m)
	}
}

func (s *session) handle(m *parleyv1.CoordinatorMessage) {
	switch b := m.GetBody().(type) {
	case *parleyv1.CoordinatorMessage_Welcome:
		s.agent.config.Logger.Info("registered", "coordinator", b.Welcome.GetNode())
		s.mu.Lock()
		s.coordinator = b.Welcome.GetNode()
		s.mu.Unlock()
		s.agent.config.Predecessor = nil // it has been reported; only the goroutine of Run uses it
		s.agent.absent.Store(nil)
		s.agent.inSession.Store(true)
		s.agent.register.Do(func() { close(s.agent.registered) })
	case *parleyv1.CoordinatorMessage_Ack:
		s.acknowledge(b.Ack.GetSequence())
		if b.Ack.GetAttachment() {
			<-s.window
			return
		}
		s.mu.Lock()
		s.silent = b.Ack.GetSilent()
		s.mu.Unlock()
		s.loaded.Store(b.Ack.GetUnderLoad())
		s.agent.drainDelayed.Store(b.Ack.GetDrainDelayed())
		s.agent.config.Monitor.Forget(b.Ack.GetVacant())
	case *parleyv1.CoordinatorMessage_Absent:
		s.agent.noteAbsent(b.Absent)
	case *parleyv1.CoordinatorMessage_Poll:
		s.beatNow()
	case *parleyv1.CoordinatorMessage_End:
		s.agent.drop(param.JobID(b.End.GetJob()), b.End.GetReason(), b.End)
	case *parleyv1.CoordinatorMessage_Forget:
		s.agent.group.Go(func() {
			s.agent.Forget(b.Forget.GetJob())
			s.agent.forgetCheckpoints(b.Forget.GetCheckpoints())
		})
	case *parleyv1.CoordinatorMessage_Deliver:
		s.deliver(b.Deliver)
	case *parleyv1.CoordinatorMessage_Drained:
		s.agent.drained.Do(func() { close(s.agent.released) })
	default:
		s.order(m)
	}
}

// order hands an order to the work on its job, which is made with the first.
func (s *session) order(m *parleyv1.CoordinatorMessage) {
	switch b := m.GetBody().(type) {
	case *parleyv1.CoordinatorMessage_Scan:
		s.enqueue(b.Scan, func(w *jobRunner) { w.data.scan(b.Scan) })
	case *parleyv1.CoordinatorMessage_Fit:
		s.enqueue(b.Fit, func(w *jobRunner) { w.data.fit(b.Fit) })
	case *parleyv1.CoordinatorMessage_Prepare:
		s.enqueue(b.Prepare, func(w *jobRunner) { w.prepare(b.Prepare) })
	case *parleyv1.CoordinatorMessage_Create:
		s.enqueue(b.Create, func(w *jobRunner) { w.ranges.create(b.Create) })
	case *parleyv1.CoordinatorMessage_Probe:
		s.enqueue(b.Probe, func(w *jobRunner) { w.storage.probe(b.Probe) })
	case *parleyv1.CoordinatorMessage_Recall:
		s.enqueue(b.Recall, func(w *jobRunner) { w.storage.recall(b.Recall) })
	case *parleyv1.CoordinatorMessage_Route:
		s.enqueue(b.Route, func(w *jobRunner) { w.route(b.Route) })
	case *parleyv1.CoordinatorMessage_Yield:
		s.enqueue(b.Yield, func(w *jobRunner) { w.ranges.yield(b.Yield) })
	case *parleyv1.CoordinatorMessage_Copy:
		s.enqueue(b.Copy, func(w *jobRunner) { w.ranges.replicate(b.Copy) })
	case *parleyv1.CoordinatorMessage_Promote:
		s.enqueue(b.Promote, func(w *jobRunner) { w.ranges.promote(b.Promote) })
	case *parleyv1.CoordinatorMessage_Snapshot:
		if isInMemory(b.Snapshot.GetName()) {
			s.enqueue(b.Snapshot, func(w *jobRunner) { w.ranges.keep(b.Snapshot) })
		} else {
			s.enqueue(b.Snapshot, func(w *jobRunner) { w.storage.snapshot(b.Snapshot) })
		}
	case *parleyv1.CoordinatorMessage_Commit:
		s.enqueue(b.Commit, func(w *jobRunner) { w.storage.commit(b.Commit) })
	case *parleyv1.CoordinatorMessage_Fence:
		s.enqueue(b.Fence, func(w *jobRunner) { w.ranges.fence(b.Fence) })
	case *parleyv1.CoordinatorMessage_Assign:
		s.enqueue(b.Assign, func(w *jobRunner) { w.assign(b.Assign) })
	case *parleyv1.CoordinatorMessage_Release:
		s.enqueue(b.Release, func(w *jobRunner) { w.release(b.Release) })
	case *parleyv1.CoordinatorMessage_Evaluate:
		s.enqueue(b.Evaluate, func(w *jobRunner) { w.evaluate(b.Evaluate) })
	case *parleyv1.CoordinatorMessage_Stream:
		s.enqueue(b.Stream, func(w *jobRunner) { w.streamOrder(b.Stream) })
	case *parleyv1.CoordinatorMessage_Save:
		s.enqueue(b.Save, func(w *jobRunner) { w.save(b.Save) })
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
