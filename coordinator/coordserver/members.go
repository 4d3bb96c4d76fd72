package coordserver

import (
	"fmt"
	"time"

	"parley/coordinator"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// membersLocked returns all nodes in the order of their names, with what they have of each job.
func (s *Server) membersLocked(now time.Time) (list []*parleyv1.MemberStatus) {
	members := map[param.NodeID]*parleyv1.MemberStatus{}
	for _, x := range s.sessionsLocked(every) {
		m := x.status(now)
		list, members[x.member.Node] = append(list, m), m
	}
	for _, r := range s.mu.active {
		var holdings map[param.NodeID]coordinator.NodeAssignment
		s.guardLocked(r, func() { holdings = r.machine.Placement().Holdings() })
		for node, h := range holdings {
			if m := members[node]; m != nil {
				m.Workers = append(m.Workers, qualify(r.id, h.Workers)...)
				m.Ranges = append(m.Ranges, qualify(r.id, h.Ranges)...)
				m.Copies = append(m.Copies, qualify(r.id, h.Copies)...)
			}
		}
	}
	return list
}

func qualify[T param.Worker | param.RangeID](id param.JobID, numbers []T) (out []string) {
	for _, n := range numbers {
		out = append(out, fmt.Sprintf("%s/%d", id, n))
	}
	return out
}

func (x *session) status(now time.Time) *parleyv1.MemberStatus {
	return &parleyv1.MemberStatus{Node: string(x.member.Node), Bind: x.member.Bind, Roles: x.roles, Silent: now.Sub(x.heartbeat.last).Seconds(),
		CertificateEnds: x.ends, CertificateLate: x.late, Version: x.version, Memory: x.memory, MemoryLimit: x.memoryLimit, Resources: x.resources}
}
