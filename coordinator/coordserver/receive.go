package coordserver

// This file handles the messages that an agent sends after its hello: heartbeats, responses to orders, and requests to
// drain. Server.Session runs receive in a goroutine for each node.
//
// Any message renews the node's lease, which is how long it may be silent before it counts as failed. While
// messagePending is set, the lease cannot expire, so that a busy coordinator does not take its own delay for the node's
// silence.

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

// receive handles a node's messages until its stream breaks or a message is invalid. A large message arrives in pieces,
// or with its bulk sent ahead as an attachment, and is put together first. Every piece is also passed to handle, where
// it counts as a sign of life.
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
			// The agent has only a window of such pieces under way, and each acknowledgement lets it send another.
			ack := &parleyv1.HeartbeatAck{Attachment: true}
			x.out.Put(parleyv1.ToAgent(ack))
		case p != nil:
			err = pieces.Add(p, m)
		default:
			// If the bulk of m was sent ahead, this puts it back into m.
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

// handle processes one message of an agent, and renews its lease. It drops the messages of a session that has ended. An
// error ends the session.
func (s *Server) handle(x *session, m *parleyv1.AgentMessage) error {
	if m.GetDrain() != nil {
		s.members.drain(x)
		return nil
	}
	id := parleyv1.JobOf(m.Content())
	var response coordinator.Response
	var err, panicked error
	// Decode before taking the lock, since the message may be large.
	if m.GetHeartbeat() == nil && m.GetDelivered() == nil && m.GetPiece() == nil {
		panicked = s.catch("", func() { response, err = decode(m.Content()) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.nodes.has(x) {
		return nil
	}
	now := s.nowLocked()
	// The silence that has just ended is evidence of overload, which may excuse that of other nodes. That of an idle
	// node, which has no work, is not: it sends heartbeats less often anyway.
	if !x.idle {
		x.overload.note(now, now.Sub(x.heartbeat.last))
	}
	x.heartbeat.beat(now)
	switch r := s.jobs.byID[id]; {
	case m.GetPiece() != nil || err != nil: // the message is incomplete or invalid
	case m.GetHeartbeat() != nil:
		// The node lists the addresses that it cannot reach, and is told at which of them the cluster has no node. The
		// acknowledgement also names the nodes whose heartbeats are late, and Heard says when this one last got data
		// from those.
		failures := buffer.Map(m.GetHeartbeat().GetUnreached(), decodeLinkFailure)
		vacant := s.nodes.reach.Report(now, x.member.Node, failures)
		x.acknowledge(now, m.GetHeartbeat().GetSequence(), s.nodes.silentAddresses(), vacant)
		x.noteHeartbeat(now, m.GetHeartbeat())
		s.nodes.noteHeard(now, m.GetHeartbeat().GetHeard())
		// Measure records the node's counters, such as its processor time, for the utilization in each job's report.
		for _, active := range s.jobs.active { // an idle node's heartbeat mentions no job
			active.machine.Measure(x.member)
		}
		s.progressLocked(now, x, m.GetHeartbeat())
	case r == nil: // the job has been removed, or is unknown here
	case m.GetDelivered() != nil: // the node was asked to copy an ended job's results to its output
		s.driver.guardLocked(r, func() { s.driver.deliveredLocked(now, r, x, m.GetDelivered()) })
	case panicked != nil:
		s.driver.abortLocked(r, panicked)
	default:
		// Saved responds to an order to write the model, or to one that only compares it with the output's current
		// version.
		if saved := m.GetSaved(); saved != nil && len(saved.GetComparison()) == 0 { // a comparison saves nothing
			r.modelBytes = saved.GetBytes()
		}
		s.respondLocked(now, r, x, response)
	}
	return err
}

// respondLocked passes a node's response to its job.
func (s *Server) respondLocked(now time.Time, r *jobRecord, x *session, response coordinator.Response) {
	// New nodes are announced to the jobs in batches, and a machine ignores the responses of a node that it does not
	// know.
	if slices.Contains(s.members.links.unannounced, x) {
		s.members.links.announceJoinsLocked(now)
	}
	s.driver.stepLocked(r, func() {
		before := r.machine.Job()
		// A job that reads tables, such as those of Delta Lake, is pinned to the versions that its first scan response
		// names. SharesScan is true from the listing of the files until the manifest is assembled, so that response has
		// then come already.
		pins := !r.machine.SharesScan()
		r.machine.Step(now, x.member.Node, response)
		// The machine has pinned the versions of the job's tables, so the stored job must do the same.
		if scanned, ok := response.(coordinator.ScanResponse); ok && pins && r.machine.Job() != before {
			r.pinTables(scanned)
		}
	})
	s.members.releaseDrainedLocked() // the response may have completed the move of a draining node's last work
}

// progressLocked passes a heartbeat to the jobs that it mentions. Its field Store says why the node waits for an object
// store or the like. That names no job, so all active jobs are told of it.
func (s *Server) progressLocked(now time.Time, x *session, h *parleyv1.Heartbeat) {
	if x.storeWait+h.GetStore() != "" { // the node waits now, or has just stopped waiting
		for _, r := range s.jobs.active {
			r.machine.SetStoreWait(x.member.Node, h.GetStore())
		}
	}
	x.storeWait = h.GetStore()
	for _, id := range slices.Sorted(maps.Keys(h.GetJobs())) {
		if r := s.jobs.byID[param.JobID(id)]; r != nil {
			s.driver.guardLocked(r, func() { r.machine.Step(now, x.member.Node, h.Jobs[id]) })
			s.driver.dispatchLocked(r)
		}
	}
}
