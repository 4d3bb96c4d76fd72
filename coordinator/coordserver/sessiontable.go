package coordserver

// This file has the table of sessions, and describes their nodes for the status. A session is a node's stream to the
// coordinator. A dial-back is the coordinator's call to a node's advertised address, which checks that it can be
// reached. A build says which release and protocol a node runs.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/coordinator"
	"parley/coordinator/reachability"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// sessionTable holds the sessions of the live nodes. membership adds and removes them, and the other parts of the
// Server look them up to send orders and to report a status. The lock guards it.
type sessionTable struct {
	byNode map[param.NodeID]*session // the current session of each member
	silent []*session                // the working nodes whose heartbeats were late at the last tick: see findSilent
	reach  *reachability.Table       // which members can reach each other; it has the same nodes as byNode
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

// membersLocked returns the status of all nodes in the order of their names, with the workers, ranges and replicas that
// each has of the active jobs. It leaves out nodes that wait for their first dial-back.
func (ms *membership) membersLocked(now time.Time) (list []*parleyv1.MemberStatus) {
	members := map[param.NodeID]*parleyv1.MemberStatus{}
	for _, x := range ms.nodes.filter(isChecked) {
		m := x.status(now)
		// These are the failing connections because of which the node gets no work. A usable node has none.
		m.Unreachable = ms.nodes.brokenLinks(x.member.Node)
		list = append(list, m)
		members[x.member.Node] = m
	}
	for _, r := range ms.jobs.active {
		var holdings map[param.NodeID]coordinator.NodeAssignment
		// Holdings has the workers, ranges and replicas (Copies) of this job on each node. If it panics, guardLocked
		// fails only that job, and holdings stays nil.
		ms.driver.guardLocked(r, func() { holdings = r.machine.Placement().Holdings() })
		for node, h := range holdings {
			// An unreachable server is still named as the place of its ranges, until the job has another one.
			if m := members[node]; m != nil && len(m.Unreachable) == 0 {
				m.Workers = append(m.Workers, withJobID(r.id, h.Workers)...)
				m.Ranges = append(m.Ranges, withJobID(r.id, h.Ranges)...)
				m.Copies = append(m.Copies, withJobID(r.id, h.Copies)...)
			}
		}
	}
	return list
}

// withJobID returns the names by which a status lists workers or ranges, such as "job/3".
func withJobID[T param.Worker | param.RangeID](id param.JobID, numbers []T) []string {
	return buffer.Map(numbers, func(n T) string { return fmt.Sprintf("%s/%d", id, n) })
}

// status describes the node, without its work. Bind is its advertised address, and Silent the seconds since its last
// message. CertificateLate says that the renewal of its TLS certificate is overdue.
func (x *session) status(now time.Time) *parleyv1.MemberStatus {
	return &parleyv1.MemberStatus{
		Node:            string(x.member.Node),
		Bind:            x.member.Bind,
		Roles:           x.roles,
		Silent:          now.Sub(x.heartbeat.last).Seconds(),
		CertificateEnds: x.certificateEnds,
		CertificateLate: x.certificateLate,
		Version:         x.version,
		Memory:          x.memory,
		MemoryLimit:     x.member.MemoryLimit,
		Resources:       x.resources,
		JobMemory:       x.jobMemory,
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

// anySession is the condition with which filter returns all sessions.
func anySession(*session) bool { return true }

// isChecked reports whether jobs and users may know of a node: it no longer waits for its first dial-back.
func isChecked(x *session) bool { return !x.unchecked }
