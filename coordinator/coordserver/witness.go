package coordserver

// This file keeps a node whose heartbeats are stuck on a saturated link, as long as other nodes receive its data.
// Server.tick finds the silent nodes, the coordinator names them in its acknowledgements, and each node says in its
// next heartbeat when it last heard them. membership.leaseExpiredLocked then asks session.witnessed. An acknowledgement
// is the coordinator's reply to a heartbeat.
//
// A lease is how long a node may be silent before it counts as failed: by default 1.5 s for a trainer, and 13 s for a
// node under load (loadedLease). A session's heartbeat.last is when the coordinator last had a message from the node,
// and its heardAt when another node last had a byte from it.

import (
	"slices"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/net/protocol"
)

const (
	// askAfter is the silence of a working node after which the others are asked about it. It is two heartbeats, which
	// leaves time for their responses within the shortest lease.
	askAfter = 500 * time.Millisecond
	// maxSilentNamed bounds the nodes that an acknowledgement names, since all may be late at once.
	// Without a bound, the size of all acknowledgements together would grow with the square of the nodes.
	maxSilentNamed = 64
	// heardFor is the longest that a byte counts as a sign of life. It is shorter than loadedLease, because the kernel
	// of a suspended process takes some seconds to send what is left in its sockets.
	heardFor = 5 * time.Second
)

// findSilent notes the nodes about which the others are asked until the next tick: those that have been silent longest.
// A node whose message is waiting to be handled is not silent.
func (t *sessionTable) findSilent(now time.Time) {
	t.silent = t.filter(func(x *session) bool {
		// An idle node is one that had no work at its last heartbeat.
		return !x.idle && now.Sub(x.heartbeat.last) > askAfter && !x.messagePending.Load()
	})
	slices.SortFunc(t.silent, func(a, b *session) int { return a.heartbeat.last.Compare(b.heartbeat.last) })
	t.silent = slices.DeleteFunc(t.silent[:min(len(t.silent), maxSilentNamed)], t.isSuperseded)
}

// isSuperseded reports whether a node has been restarted at its address. What others hear from there is its successor.
func (t *sessionTable) isSuperseded(x *session) bool {
	for _, y := range t.byNode {
		// Bind is the address at which others reach a node. A restarted node has the same one, but a new name and
		// session.
		if y.member.Bind == x.member.Bind && y.heartbeat.last.After(x.heartbeat.last) {
			return true
		}
	}
	return false
}

// silentAddresses returns the addresses of the silent nodes, for an acknowledgement.
func (t *sessionTable) silentAddresses() []string {
	return buffer.Map(t.silent, func(x *session) string { return x.member.Bind })
}

// noteHeard takes what a heartbeat says about the silent nodes. heard has, by address, the nanoseconds since its sender
// last received a byte from there.
func (t *sessionTable) noteHeard(now time.Time, heard map[string]int64) {
	for _, x := range t.silent {
		ago, ok := heard[x.member.Bind]
		if at := now.Add(-time.Duration(ago)); ok && ago >= 0 && at.After(x.heardAt) {
			x.heardAt = at
		}
	}
}

// witnessed reports whether another node has heard this one within its lease, and within heardFor. That holds for at
// most protocol.MaxSilence, a minute, after its own last message.
func (x *session) witnessed(now time.Time, lease time.Duration) bool {
	return now.Sub(x.heardAt) <= min(lease, heardFor) && now.Sub(x.heartbeat.last) <= protocol.MaxSilence
}

// excuseSilentLocked pauses the timeouts of rounds for the silent nodes that others have heard well after their last
// message. Such a node is at work, but its reports of progress do not arrive.
func (ms *membership) excuseSilentLocked(now time.Time) {
	for _, x := range ms.nodes.silent {
		if x.heardAt.Sub(x.heartbeat.last) > askAfter && x.witnessed(now, heardFor) {
			for _, r := range ms.jobs.active {
				// If the node has a part in the job, NoteBusy counts as a report of a computation in progress, so the
				// job does not take its workers for stalled. guardLocked confines a panic to that job.
				ms.driver.guardLocked(r, func() { r.machine.NoteBusy(now, x.member.Node) })
			}
		}
	}
}
