package coordserver

import (
	"cmp"
	"time"

	"parley/coordinator"
	parleyv1 "parley/proto/parley/v1"
)

// loadMeter tells whether a node is under load: it has recently worked hard for a while without completing a round. The
// heartbeats of such a node compete with its work for the processor and the link, and may be seconds late. Rounds that take
// milliseconds cause no such bursts, however busy they keep it.
type loadMeter struct {
	since    coordinator.Counters // at the start of the current window
	versions uint64               // the sum over the node's ranges, and of the rounds of its workers
	loadedAt time.Time            // the end of the last window with load
}

const (
	// A window of loadWindow without a round shows load if the node has used loadedCPU of a core, or of its quota if that is
	// less, or if its link has carried loadedRate bytes per second. That is remembered for loadMemory.
	loadWindow, loadMemory = time.Second, time.Minute
	loadedCPU, loadedRate  = 0.5, 256 << 10
	// loadedLease is the lease of a node under load. A rollback of long rounds, or reading a trainer's rows again, costs
	// far more than this wait.
	loadedLease = 13 * time.Second
)

// note takes a heartbeat, whose counters the member has already.
func (l *loadMeter) note(m coordinator.Member, h *parleyv1.Heartbeat) {
	now, versions := m.Counters, uint64(0)
	for _, r := range h.GetRanges() {
		versions += r.GetVersion()
	}
	for _, w := range h.GetWorkers() {
		versions += w.GetRound()
	}
	// What a mere trainer does before it has workers says nothing about its rounds.
	if versions != l.versions || l.since.At.IsZero() || !m.Server && len(h.GetWorkers()) == 0 {
		l.since, l.versions = now, versions
	}
	window := now.At.Sub(l.since.At)
	if window < loadWindow {
		return
	}
	cpu := (now.CPU - l.since.CPU).Seconds() / min(1, cmp.Or(m.Cores, 1))
	bytes := float64(now.Sent - l.since.Sent + now.Received - l.since.Received)
	if cpu/window.Seconds() >= loadedCPU || bytes/window.Seconds() >= loadedRate {
		l.loadedAt = now.At
	}
	l.since = now
}

// underLoad reports whether the node was under load when it was last heard.
func (x *session) underLoad() bool {
	return !x.idle && x.heartbeat.last.Sub(x.load.loadedAt) <= loadMemory
}
