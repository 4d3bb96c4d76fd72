package coordserver

// This file tells from a node's heartbeats whether it is under load, in which case membership.leaseOf gives it a longer
// lease. session.noteHeartbeat feeds the meter.

import (
	"cmp"
	"time"

	"parley/coordinator"
	parleyv1 "parley/proto/parley/v1"
)

// loadMeter tells whether a node is under load: it has recently worked hard for a while without completing a round. The
// heartbeats of such a node compete with its work for the processor and the link, and may be seconds late. Rounds that
// take milliseconds cause no such bursts, however busy they keep it. The counters of a heartbeat are totals: processor
// time over all cores, and the bytes that the network interface has sent and received.
type loadMeter struct {
	since    coordinator.Counters // the node's counters at the start of the current window
	versions uint64               // the sum of its ranges' versions and its workers' rounds; it changes with any round
	loadedAt time.Time            // the end of the last window with load
}

// A window without a round shows load if the node has reached loadedCPU or loadedRate in it. Lower thresholds and a
// longer memory would cause fewer false alarms, and make more real failures wait for loadedLease.
const (
	// loadWindow is the shortest window. It spans four heartbeats, and many of the rounds that take milliseconds.
	loadWindow = time.Second
	// loadMemory is how long a node counts as under load after such a window, since its next burst comes without
	// warning.
	loadMemory = time.Minute
	// loadedCPU is a share of one core, or of the node's quota if that is less.
	loadedCPU = 0.5
	// loadedRate is in bytes per second, sent and received together.
	loadedRate = 256 << 10
	// loadedLease is the lease of a node under load. A rollback of long rounds, or reading a trainer's rows again,
	// costs far more than this wait.
	loadedLease = 13 * time.Second
)

// note takes a heartbeat, whose counters m has already. A completed round starts a new window.
func (l *loadMeter) note(m coordinator.Member, h *parleyv1.Heartbeat) {
	now := m.Counters
	versions := uint64(0)
	for _, progress := range h.GetJobs() {
		for _, r := range progress.GetRanges() {
			versions += uint64(r.GetVersion())
		}
		for _, w := range progress.GetWorkers() {
			versions += uint64(w.GetRound())
		}
	}
	// The work of a trainer that has no workers and is no server says nothing about its rounds, so it is not measured.
	if versions != l.versions || l.since.At.IsZero() || !m.Server && !hasWorkers(h) {
		l.since = now
		l.versions = versions
	}
	window := now.At.Sub(l.since.At)
	if window < loadWindow {
		return
	}
	// m.Cores is below 1 under a CPU quota, and 0 stands for 1. The processor time is scaled up to match such a quota.
	cpu := (now.CPU - l.since.CPU).Seconds() / min(1, cmp.Or(m.Cores, 1))
	bytes := float64(now.Sent - l.since.Sent + now.Received - l.since.Received)
	if cpu/window.Seconds() >= loadedCPU || bytes/window.Seconds() >= loadedRate {
		l.loadedAt = now.At
	}
	l.since = now
}

// hasWorkers reports whether a heartbeat lists a worker of any job.
func hasWorkers(h *parleyv1.Heartbeat) bool {
	for _, progress := range h.GetJobs() {
		if len(progress.GetWorkers()) > 0 {
			return true
		}
	}
	return false
}

// underLoad reports whether the node was under load when it was last heard. A node that is idle, which means that its
// last heartbeat has reported no work, never is.
func (x *session) underLoad() bool {
	return !x.idle && x.heartbeat.last.Sub(x.load.loadedAt) <= loadMemory
}
