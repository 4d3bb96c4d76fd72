package sim

import (
	"time"

	"parley/internal/param"
)

// longestOutage is a little shorter than the time for which a job waits for a node, so that jobs must survive it.
const longestOutage = 4 * time.Minute

// outage kills all nodes of a random subset of the roles. They restart in random order, up to minutes apart. The other
// faults are scheduled again for the time when every role is back.
func (w *World) outage() {
	if w.Now() < w.down || w.replacing {
		return
	}
	w.Faults.Outages++
	span := longestOutage
	if w.Chance(0.3) {
		span = 10 * time.Second
	}
	w.down = w.Now()
	if w.Chance(0.7) {
		w.restartNodes(w.hosts, w.config.Servers, span, w.addServer)
	}
	if w.Chance(0.7) {
		w.restartNodes(w.names, w.config.Trainers, span, w.addTrainer)
	}
	if w.Chance(0.7) {
		after := w.UpTo(span)
		w.Tell("the coordinator is down for %v", after)
		w.leader.open = false
		w.down = max(w.down, w.Now()+after)
		w.After(after, func() { w.startCoordinator(0) })
	}
	w.After(max(0, w.down-w.Now()-2*time.Second), w.scheduleFaults)
}

func (w *World) restartNodes(names []param.NodeID, count int, span time.Duration, start func()) {
	for _, name := range names {
		n := w.find(name)
		n.alive = false
		w.lose(n, "killed")
	}
	first := span
	for range count {
		after := w.UpTo(span)
		first = min(first, after)
		w.After(after, start)
	}
	w.Tell("%v die, and the first is back after %v", names, first)
	w.down = max(w.down, w.Now()+first)
}

// period returns the time until the next tick or heartbeat. They are rare during an outage, to save time.
func (w *World) period(usual time.Duration) time.Duration {
	return max(usual, min(15*usual, w.down-w.Now()))
}
