package coordserver

import (
	"slices"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

// pulse is how regularly a node is heard: the more so, the sooner its silence means that
// something is wrong (as in Hayashibara et al., "The φ accrual failure detector", 2004).
type pulse struct {
	last time.Time
	gap  time.Duration // the longest between two messages, which fades
}

// newPulse returns that of a node of which nothing is known.
func newPulse(now time.Time) pulse { return pulse{last: now, gap: time.Second} }

// beat notes that the node is heard.
func (p *pulse) beat(now time.Time) {
	p.gap = max(now.Sub(p.last), p.gap-p.gap/16)
	p.last = now
}

// acknowledge answers a heartbeat. With the sequence 0 it only shows that the coordinator is there.
func (x *session) acknowledge(now time.Time, sequence uint64) {
	x.acked = now
	x.out.Put(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Ack{Ack: &parleyv1.HeartbeatAck{Sequence: sequence}}})
}

// reassureLocked answers the nodes whose heartbeats are held up behind large messages of their own. They would
// otherwise give the coordinator up.
func (s *Server) reassureLocked(now time.Time) {
	for _, x := range s.mu.sessions {
		if now.Sub(x.acked) > silentFor/2 && (x.speaks.Load() || x.pulse.last.After(x.acked)) {
			x.acknowledge(now, 0)
		}
	}
}

// leaseOf is how long a node may be silent. One without work is heard less often, and nothing
// waits for it.
func (s *Server) leaseOf(x *session) time.Duration {
	if x.idle {
		return s.config.ServerLease
	}
	if !x.member.Server {
		return s.config.Lease
	}
	return min(s.config.ServerLease, time.Second+4*x.pulse.gap)
}

// sparedLease is how long a server at work may be silent if copies can take its place. A false alarm costs no round then, so it
// does not matter how regularly the server was heard.
const sparedLease = 2 * time.Second

// lapsedLocked reports whether a node has been silent for too long. A node whose message waits for the coordinator is not
// silent. Otherwise the work that follows the loss of many nodes would make the coordinator give up the others too.
func (s *Server) lapsedLocked(now time.Time, x *session) bool {
	if x.speaks.Load() {
		return false
	}
	silent := now.Sub(x.pulse.last)
	if silent > s.leaseOf(x) {
		return true
	}
	has := func(r *record) bool { return r.machine.Serves(x.member.Node) }
	needs := func(r *record) bool { return !r.machine.Spares(x.member.Node) }
	return silent > sparedLease && slices.ContainsFunc(s.mu.active, has) && !slices.ContainsFunc(s.mu.active, needs)
}
