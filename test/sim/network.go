package sim

import (
	"time"

	"parley/internal/param"
)

// link is the network path from one node to another, in one direction.
type link struct{ from, to param.NodeID }

// transmit delivers a message between nodes: late, twice, or not at all.
func (w *World) transmit(from, to param.NodeID, deliver func()) {
	if w.closed[link{from, to}] > w.Now() {
		w.Faults.Blocked++
		w.noteBlocked(link{from, to})
		return
	}
	if w.Mishap(w.config.Drop, "lost messages") {
		w.Faults.Dropped++
		return
	}
	w.arrive(to, w.UpTo(w.config.Delay), deliver)
	if w.Mishap(w.config.Repeat, "repeated messages") {
		w.Faults.Repeated++
		w.arrive(to, w.UpTo(3*w.config.Delay), deliver)
	}
}

// arrive delivers a message to a node after the delay in. If the node is a stalled server, delivery waits until it
// resumes.
func (w *World) arrive(to param.NodeID, in time.Duration, deliver func()) {
	w.After(in, func() {
		if s := w.servers[to]; s != nil && s.still > w.Now() {
			w.arrive(to, s.still-w.Now(), deliver)
			return
		}
		deliver()
	})
}

// cutLink drops the messages between two nodes, in one direction, for a while.
func (w *World) cutLink() {
	to, from := w.pickServer(), param.NodeID("")
	if t := w.pickTrainer(); t != nil {
		from = t.name
	}
	if s := w.pickServer(); s != to && w.Chance(0.5) {
		from = s.name
	}
	if to == nil || from == "" {
		return
	}
	x := link{from, to.name}
	if w.Chance(0.5) {
		x = link{to.name, from}
	}
	w.closed[x] = max(w.closed[x], w.Now()+w.UpTo(3*time.Second))
	w.Tell("nothing gets from %s to %s", x.from, x.to)
}

// stall pauses a server without ending its lease.
func (w *World) stall() {
	if s := w.pickServer(); s != nil {
		w.Faults.Stalls++
		w.Tell("server %s stands still", s.name)
		s.still = w.Now() + w.UpTo(2*time.Second)
	}
}

// jumpClock sets the coordinator's clock forward.
func (w *World) jumpClock() {
	w.Faults.Jumps++
	w.Tell("the clock of the coordinator jumps")
	w.ahead += w.UpTo(4 * time.Second)
}
