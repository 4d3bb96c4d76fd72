package coordserver

// This file decides when a silent node has failed. Server.tick calls expireLeasesLocked, and Server.handle records each
// message. A node's lease depends on its roles and its work (leaseOf), and is lengthened by evidence that the node is
// only slow. docs/adr/0004-membership.md has a table of all cases.
//
// A lease is how long a node may be silent before its session is ended. Config.Lease is that of a trainer, 1.5 s by
// default, and Config.ServerLease is 5 s. A working node sends four heartbeats a second, and an idle one sends one.
// There are four kinds of evidence that a silent node is only slow:
//
//   - It is under load: in the last minute it has worked hard for a second without completing a round (loadmeter.go).
//     It then gets loadedLease, which is 13 s.
//   - It is witnessed: another node has recently received data from it (witness.go).
//   - Its lease has expired before, and it has come back (expiredLeases).
//   - Several nodes have just been late too (overloadExcuses).

import (
	"fmt"
	"maps"
	"time"

	"parley/coordinator"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// heartbeatTracker measures how regularly a node sends heartbeats. The more regular they are, the sooner
// silence indicates a failure (as in Hayashibara et al., "The φ accrual failure detector", 2004).
type heartbeatTracker struct {
	last time.Time     // when the last message of any kind arrived
	gap  time.Duration // a decaying maximum of the time between messages
}

// beat records a message from the node. The gap loses a sixteenth with each, so that one long silence is forgotten
// after some seconds of regular heartbeats.
func (p *heartbeatTracker) beat(now time.Time) {
	p.gap = max(now.Sub(p.last), p.gap-p.gap/16)
	p.last = now
}

// acknowledge answers a heartbeat. With the sequence 0 it only shows that the coordinator is there. silent has the
// addresses of late nodes, for which this one is to report when it last heard them. vacant has those that it has failed
// to reach and at which the cluster has no node, so that it stops checking them.
func (x *session) acknowledge(now time.Time, sequence uint64, silent, vacant []string) {
	x.ackedAt = now
	// DrainDelayed tells a node that wants to leave that its work cannot move until a computation has ended. UnderLoad
	// tells it that it has the longer lease of a node under load.
	ack := &parleyv1.HeartbeatAck{
		Sequence:     sequence,
		DrainDelayed: x.drainDelayed,
		UnderLoad:    x.underLoad(),
		Silent:       silent,
		Vacant:       vacant,
	}
	x.out.Put(parleyv1.ToAgent(ack))
}

// leaseOf returns how long a node may be silent before it counts as failed. Without load, two kinds of node get the
// longer ServerLease. An idle node sends heartbeats less often, and nothing waits for it. A trainer without workers
// delays no round, and dropping it would waste the data that it has decoded.
func (ms *membership) leaseOf(x *session) time.Duration {
	if x.underLoad() {
		return max(ms.config.ServerLease, loadedLease)
	}
	// Server says that the node has the role of a parameter server, whether or not it is a trainer too.
	if x.idle || x.noWorkers && !x.member.Server {
		return ms.config.ServerLease
	}
	if !x.member.Server {
		return ms.config.Lease
	}
	// A server with regular heartbeats, every 250 ms, gets 2 s. Each late one lengthens its lease for a while.
	return min(ms.config.ServerLease, time.Second+4*x.heartbeat.gap)
}

// replicatedLease is the lease of a server whose ranges all have replicas. It is as short as that of a server with
// regular heartbeats, and does not grow with load, since a false alarm costs no round.
const replicatedLease = 2 * time.Second

// expiredLeases counts how often each node has recently lost its lease. A node that comes back under the same name was
// only slow, as on an overloaded machine, and with the same lease it would lose the same work again. So each expiry
// doubles its lease (Chandra and Toueg, "Unreliable failure detectors for reliable distributed systems", 1996).
type expiredLeases map[param.NodeID]leaseExpiries

// leaseExpiries are the recent expiries of one node's lease.
type leaseExpiries struct {
	count int       // how many there were
	last  time.Time // when the latest one was
}

const (
	// maxExtendedLease caps a doubled lease. It is shorter than the time after which a worker counts as stalled.
	maxExtendedLease = 15 * time.Second
	// expiryMemory is how long after its last expiry a node has the usual lease again. A longer time
	// would spare a slow node more false alarms, and delay the detection of its real failure for longer.
	expiryMemory = 10 * time.Minute
)

// add counts an expiry.
func (e expiredLeases) add(now time.Time, node param.NodeID) {
	e[node] = leaseExpiries{e[node].count + 1, now}
}

// forget drops the nodes whose last expiry is older than expiryMemory.
func (e expiredLeases) forget(now time.Time) {
	maps.DeleteFunc(e, func(_ param.NodeID, x leaseExpiries) bool { return now.Sub(x.last) > expiryMemory })
}

// extend doubles a lease for each recent expiry, up to maxExtendedLease. It never shortens one. The count is capped so
// that the shift cannot overflow.
func (e expiredLeases) extend(node param.NodeID, lease time.Duration) time.Duration {
	return max(lease, min(lease<<min(e[node].count, 8), maxExtendedLease))
}

// overloadMeter keeps the longest recent silence after which a working node was heard from again.
type overloadMeter struct {
	silence time.Duration // its length
	ended   time.Time     // when the node was heard from again
}

// Larger values of these tolerate more overload, and delay the detection of a real failure in an overloaded cluster.
const (
	overloadMemory = 10 * time.Second // how long such a silence is remembered
	overloadFactor = 4                // it excuses a silence of another node that is this many times as long
)

// note records a silence that has just ended, unless a longer one is still remembered.
func (o *overloadMeter) note(now time.Time, silence time.Duration) {
	if silence >= o.silence || now.Sub(o.ended) > overloadMemory {
		*o = overloadMeter{silence, now}
	}
}

// overloadExcuses reports whether several nodes have recently been late enough to explain a silence. Slow nodes get their
// bursts of work at the same time, such as all pushes of a round, and without warning. So those that were late are the
// only evidence that another, which is still silent, has not failed either.
func (t *sessionTable) overloadExcuses(now time.Time, silence time.Duration) bool {
	// x.overload is that node's overloadMeter. Two nodes must have been late, each for long enough to excuse this
	// silence.
	late := t.filter(func(x *session) bool {
		return now.Sub(x.overload.ended) <= overloadMemory && silence <= overloadFactor*x.overload.silence
	})
	return len(late) > 1 && silence <= maxExtendedLease
}

// leaseExpiredLocked reports whether a node has been silent for too long. A node does not count as silent while one of
// its messages waits to be processed. Otherwise a coordinator that is busy with the loss of many nodes would declare
// the remaining ones dead too.
func (ms *membership) leaseExpiredLocked(now time.Time, x *session) bool {
	if x.messagePending.Load() {
		return false
	}
	silent := now.Sub(x.heartbeat.last)
	outlasts := func(lease time.Duration) bool {
		lease = ms.expired.extend(x.member.Node, lease)
		// witnessed says that another node has heard this one within the lease. That excuses at most a minute of
		// silence.
		return silent > lease && !x.witnessed(now, lease)
	}
	if outlasts(ms.leaseOf(x)) {
		return !ms.nodes.overloadExcuses(now, silent)
	}
	// A server may be given up earlier if it has ranges, and all jobs can fail over to their replicas.
	serves := func(m *coordinator.Machine) bool { return m.Placement().Serves(x.member.Node) }
	rollsBack := func(m *coordinator.Machine) bool { return !m.Placement().CanFailOver(x.member.Node) }
	return outlasts(replicatedLease) && ms.driver.anyJobLocked(serves) && !ms.driver.anyJobLocked(rollsBack)
}

// noteHeartbeat keeps what a heartbeat says of the node.
func (x *session) noteHeartbeat(now time.Time, h *parleyv1.Heartbeat) {
	x.idle = h.GetIdle()
	x.noWorkers = !hasWorkers(h)
	x.member.Counters = decodeCounters(now, h.GetCounters())
	x.member.MemoryLimit = h.GetMemoryLimit()
	x.load.note(x.member, h)
	// linkBusy says that the node has so much traffic that calls to it may time out, although its link works.
	x.linkBusy = h.GetLinkBusy()
	// outOfMemory is no failure yet. It is the likely cause to report if this heartbeat turns out to be the last.
	x.outOfMemory = nil
	x.certificateEnds = h.GetCertificateEnds()
	x.certificateLate = h.GetCertificateLate()
	x.memory = h.GetMemory()
	x.jobMemory = h.GetJobMemory()
	x.resources = h.GetResources()
	// Above nine tenths of its limit, a node may well reach the limit before its next heartbeat.
	if used, limit := x.memory, x.member.MemoryLimit; limit > 0 && used > limit/10*9 {
		x.outOfMemory = fmt.Errorf("it had used %.1f of %.1f GB of memory, so the system has probably killed it",
			float64(used)/1e9, float64(limit)/1e9)
	}
}

// ackDelayed acknowledges nodes whose heartbeats are queued behind their own large messages, so that they do not
// disconnect. A node gives up on a coordinator that is silent for 4 s. safeSilence is 3 s, and this acts after half
// of that.
func (t *sessionTable) ackDelayed(now time.Time) {
	for _, x := range t.byNode {
		if now.Sub(x.ackedAt) > safeSilence/2 && (x.messagePending.Load() || x.heartbeat.last.After(x.ackedAt)) {
			x.acknowledge(now, 0, t.silentAddresses(), nil)
		}
	}
}

// expireLeasesLocked ends the sessions of the nodes that have been silent for too long.
func (ms *membership) expireLeasesLocked(now time.Time) {
	silent := func(x *session) bool { return ms.leaseExpiredLocked(now, x) }
	for _, x := range ms.nodes.filter(silent) {
		if silent(x) { // a failover from the previous node may have changed its lease
			ms.expired.add(now, x.member.Node)
			silence := now.Sub(x.heartbeat.last).Round(10 * time.Millisecond)
			ms.endSessionLocked(x, param.Errorf(param.Stale, "lease expired: no heartbeat for %v", silence))
		}
	}
}
