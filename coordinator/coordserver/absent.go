package coordserver

import (
	"strings"

	"parley/internal/param"
)

// A coordinator that takes a job over waits for the nodes that have worked on it. If a node died together with
// the coordinator before, nobody can tell of its death. So the coordinator looks whether somebody is at the addresses
// of absent nodes. It does not wait for those that have vanished. The others may only be slow.

// probeAbsentLocked asks after the nodes that a job waits for, one question at a time for each.
func (s *Server) probeAbsentLocked(r *jobRecord) {
	if s.config.Vanished == nil || s.mu.stopped {
		return
	}
	for _, node := range r.machine.Absent() {
		if s.mu.sought[node] {
			continue
		}
		s.mu.sought[node] = true
		s.tasks.Go(func() { s.probeAbsent(node) })
	}
}

func (s *Server) probeAbsent(node param.NodeID) {
	bind := string(node)
	bind = bind[:max(0, strings.LastIndexByte(bind, '-'))] // a node is called after its address
	vanished := s.config.Vanished(bind)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.sought, node)
	if !vanished || s.mu.sessions[node] != nil {
		return
	}
	for _, r := range s.mu.active {
		s.stepLocked(r, func() { r.machine.Gone(s.nowLocked(), node) })
	}
}
