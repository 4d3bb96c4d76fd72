package coordserver

import (
	"slices"

	"parley/coordinator"
	parleyv1 "parley/proto/parley/v1"
)

// drain takes a node's wish to leave: it gets no more work, and what it has goes
// elsewhere.
func (s *Server) drain(x *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.mu.nodes.has(x) {
		return
	}
	if !x.draining {
		x.draining, s.mu.nodes.leaving = true, append(s.mu.nodes.leaving, x)
		s.mu.nodes.rosterChanged(x)
	}
	now := s.nowLocked()
	x.heartbeat.beat(now)
	for _, r := range s.mu.jobs.active {
		s.stepLocked(r, func() {
			r.machine.Drain(now, x.member.Node)
			if s.endsWith(x) {
				r.machine.RequestCheckpoint(now)
			}
		})
	}
	s.releaseLocked()
}

// endsWith reports whether all jobs stand still when a node ends: it has the only coordinator.
func (s *Server) endsWith(x *session) bool {
	return x.member.Node == s.config.Node && !s.replicated()
}

// releaseLocked tells the draining nodes that have no work any more that they may
// go. The node of the only coordinator may when there are checkpoints of what it has.
func (s *Server) releaseLocked() {
	s.mu.nodes.leaving = slices.DeleteFunc(s.mu.nodes.leaving, func(x *session) bool {
		if !s.mu.nodes.has(x) {
			return true
		}
		unstored := x.member.Node == s.config.Node && s.store.dir != "" && !x.drainStored // it would count as lost
		busy := func(m *coordinator.Machine) bool {
			return m.CheckpointPending() || !s.endsWith(x) && m.Placement().Busy(x.member.Node)
		}
		if unstored || s.anyJobLocked(busy) {
			x.drainDelayed = s.anyJobLocked(func(m *coordinator.Machine) bool { return m.Placement().DrainDelayed(x.member.Node) })
			return false
		}
		x.out.Put(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Drained{Drained: &parleyv1.Drained{}}})
		return true
	})
}
