package coordserver

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/coordinator"
	"parley/coordinator/reachability"
	"parley/internal/linalg/buffer"
	"parley/internal/net/protocol"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// sessionTable holds the sessions of the live nodes, and what is known of lost ones.
type sessionTable struct {
	byNode  map[param.NodeID]*session
	leaving []*session // sessions that are draining
	coming  []*session // new sessions that have not been announced to the jobs
	came    time.Time  // when new sessions were last announced
	expired expiredLeases
	silent  []*session            // as of the last tick: see findSilent
	sought  map[param.NodeID]bool // absent nodes whose addresses are being probed
	reach   *reachability.Table

	lost        []lostNode // oldest first
	rosterDirty bool
	wakeStore   func()
}

// has reports whether a session is still its node's current one.
func (t *sessionTable) has(x *session) bool { return t.byNode[x.member.Node] == x }

// disconnect ends all sessions without counting their nodes as lost.
func (t *sessionTable) disconnect(why string) {
	for _, x := range t.byNode {
		x.cancel(param.Errorf(param.Retryable, "%s", why))
		t.reach.Leave(x.member.Node)
	}
	clear(t.byNode)
}

// membersLocked returns all nodes in the order of their names, with what they have of each job.
func (s *Server) membersLocked(now time.Time) (list []*parleyv1.MemberStatus) {
	members := map[param.NodeID]*parleyv1.MemberStatus{}
	for _, x := range s.mu.nodes.filter(isChecked) {
		m := x.status(now)
		m.Unreachable = s.mu.nodes.brokenLinks(x.member.Node)
		list, members[x.member.Node] = append(list, m), m
	}
	for _, r := range s.mu.jobs.active {
		var holdings map[param.NodeID]coordinator.NodeAssignment
		s.guardLocked(r, func() { holdings = r.machine.Placement().Holdings() })
		for node, h := range holdings {
			// An unreachable server is still named as the place of its ranges, until the job has another one.
			if m := members[node]; m != nil && len(m.Unreachable) == 0 {
				m.Workers = append(m.Workers, qualify(r.id, h.Workers)...)
				m.Ranges = append(m.Ranges, qualify(r.id, h.Ranges)...)
				m.Copies = append(m.Copies, qualify(r.id, h.Copies)...)
			}
		}
	}
	return list
}

func qualify[T param.Worker | param.RangeID](id param.JobID, numbers []T) []string {
	return buffer.Map(numbers, func(n T) string { return fmt.Sprintf("%s/%d", id, n) })
}

func (x *session) status(now time.Time) *parleyv1.MemberStatus {
	return &parleyv1.MemberStatus{Node: string(x.member.Node), Bind: x.member.Bind, Roles: x.roles, Silent: now.Sub(x.heartbeat.last).Seconds(),
		CertificateEnds: x.ends, CertificateLate: x.late, Version: x.version, Memory: x.memory, MemoryLimit: x.member.MemoryLimit, Resources: x.resources,
		JobMemory: x.jobMemory}
}

// probeAbsentLocked tries to connect to the nodes that a takeover waits for, with one attempt at a time for each. A
// node that died together with the previous coordinator is never reported as lost. If nothing listens at its address,
// the job stops waiting for it. A node that accepts the connection may only be slow, and is still awaited.
func (s *Server) probeAbsentLocked(r *jobRecord) {
	if s.config.Vanished == nil || s.mu.stopped {
		return
	}
	for _, node := range r.machine.Absent() {
		if s.mu.nodes.sought[node] {
			continue
		}
		s.mu.nodes.sought[node] = true
		s.tasks.Go(func() { s.probeAbsent(node) })
	}
}

func (s *Server) probeAbsent(node param.NodeID) {
	// A node's name is HOST:PORT-SUFFIX, and both HOST and SUFFIX may contain dashes.
	bind := strings.TrimSuffix(regexp.MustCompile(`^.*?:\d+-`).FindString(string(node)), "-")
	vanished := s.config.Vanished(bind)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.nodes.sought, node)
	if !vanished || s.mu.nodes.byNode[node] != nil {
		return
	}
	for _, r := range s.mu.jobs.active {
		s.stepLocked(r, func() { r.machine.Gone(s.nowLocked(), node) })
	}
}

// filter returns the sessions for which a condition holds, in the order of their nodes.
func (t *sessionTable) filter(holds func(*session) bool) (list []*session) {
	for _, x := range t.byNode {
		if holds(x) {
			list = append(list, x)
		}
	}
	slices.SortFunc(list, func(a, b *session) int { return cmp.Compare(a.member.Node, b.member.Node) })
	return list
}

// builds returns own, and the builds of all nodes except the one named but. Trainers and servers also talk to each
// other, so a joining node must be compatible with all of them, not only with the coordinator.
func (t *sessionTable) builds(own protocol.Build, but string) []protocol.Build {
	builds := []protocol.Build{own}
	for _, x := range t.byNode {
		if x.build.Node != but {
			builds = append(builds, x.build)
		}
	}
	return builds
}

func every(*session) bool { return true }

// isChecked reports whether jobs and users may know of a node: it no longer waits for its first dial-back.
func isChecked(x *session) bool { return !x.unchecked }

// drain starts moving all work away from a node that wants to leave.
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

// endsWith reports whether a node hosts the only coordinator, so that all jobs stop with it.
func (s *Server) endsWith(x *session) bool {
	return x.member.Node == s.config.Node && !s.replicated()
}

// releaseLocked lets draining nodes leave once they have no work. If the node hosts the only coordinator, it waits just
// for pending checkpoints, since the jobs cannot be scheduled without it anyway.
func (s *Server) releaseLocked() {
	s.mu.nodes.leaving = slices.DeleteFunc(s.mu.nodes.leaving, func(x *session) bool {
		if !s.mu.nodes.has(x) {
			return true
		}
		// The coordinator's own node waits until its drain is in the roster, or it would later be listed as lost.
		unstored := x.member.Node == s.config.Node && s.store.dir != "" && !x.drainStored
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
