package coordserver

import (
	"maps"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/linalg/buffer"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

func (s *Server) receive(stream parleyv1.Control_SessionServer, x *session) error {
	var pieces rpc.Reassembler
	var attached rpc.Attachment
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		x.messagePending.Store(true)
		switch p := m.GetPiece(); {
		case p.GetAttachment() > 0:
			err = attached.Add(p)
			x.out.Put(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Ack{Ack: &parleyv1.HeartbeatAck{Attachment: true}}})
		case p != nil:
			err = pieces.Add(p, m)
		default:
			err = attached.Restore(m)
		}
		if err == nil {
			err = s.handle(x, m)
		}
		x.messagePending.Store(false)
		if err != nil {
			return err
		}
	}
}

// handle processes one message of an agent. It drops those of a session that has ended.
func (s *Server) handle(x *session, m *parleyv1.AgentMessage) error {
	if m.GetDrain() != nil {
		s.members.drain(x)
		return nil
	}
	id := jobOf(m)
	var answer coordinator.Response
	var news map[param.JobID]coordinator.NodeProgress
	var err, panicked error
	switch { // decode before taking the lock, since the message may be large
	case m.GetHeartbeat() != nil:
		news = decodeHeartbeat(m.GetHeartbeat())
	case m.GetDelivered() == nil && m.GetPiece() == nil:
		panicked = s.catch("", func() { answer, err = decode(m) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.nodes.has(x) {
		return nil
	}
	now := s.nowLocked()
	if !x.idle {
		x.overload.note(now, now.Sub(x.heartbeat.last))
	}
	x.heartbeat.beat(now)
	switch r := s.jobs.byID[id]; {
	case m.GetPiece() != nil || err != nil:
	case m.GetHeartbeat() != nil:
		vacant := s.nodes.reach.Report(now, x.member.Node, buffer.Map(m.GetHeartbeat().GetUnreached(), decodeLinkFailure))
		x.acknowledge(now, m.GetHeartbeat().GetSequence(), s.nodes.silentAddresses(), vacant)
		x.noteHeartbeat(now, m.GetHeartbeat())
		s.nodes.noteHeard(now, m.GetHeartbeat().GetHeard())
		for _, active := range s.jobs.active { // an idle node's heartbeat mentions no job
			active.machine.Measure(x.member)
		}
		s.progressLocked(now, x, news, m.GetHeartbeat().GetStore())
	case r == nil:
	case m.GetDelivered() != nil:
		s.driver.guardLocked(r, func() { s.driver.deliveredLocked(now, r, x, m.GetDelivered()) })
	case panicked != nil:
		s.driver.abortLocked(r, panicked)
	default:
		if saved := m.GetSaved(); saved != nil && len(saved.GetComparison()) == 0 {
			r.modelBytes = saved.GetBytes()
		}
		s.respondLocked(now, r, x, answer)
	}
	return err
}

// respondLocked passes a node's response to its job.
func (s *Server) respondLocked(now time.Time, r *jobRecord, x *session, answer coordinator.Response) {
	if slices.Contains(s.members.links.unannounced, x) { // the jobs must know the node first
		s.members.links.announceJoinsLocked(now)
	}
	s.driver.stepLocked(r, func() {
		before := r.machine.Job()
		pins := !r.machine.SharesScan()
		r.machine.Step(now, x.member.Node, answer)
		// The machine has pinned the versions of the job's tables, so the stored job must do the same.
		if scanned, ok := answer.(coordinator.ScanResponse); ok && pins && r.machine.Job() != before {
			r.pinTables(scanned)
		}
	})
	s.members.releaseDrainedLocked()
}

// progressLocked passes a heartbeat to the jobs that it mentions, and a wait for a data store to all jobs.
func (s *Server) progressLocked(now time.Time, x *session, news map[param.JobID]coordinator.NodeProgress, store string) {
	if x.storeWait+store != "" {
		for _, r := range s.jobs.active {
			p := news[r.id]
			p.Store = store
			news[r.id] = p
		}
	}
	x.storeWait = store
	for _, id := range slices.Sorted(maps.Keys(news)) {
		if r := s.jobs.byID[id]; r != nil {
			s.driver.guardLocked(r, func() { r.machine.Step(now, x.member.Node, news[id]) })
			s.driver.dispatchLocked(r)
		}
	}
}
