package ps

import (
	"slices"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// ReplicationGate holds back the responses of a range until its replica has acknowledged the state that they reveal.
// So the replica can take over at any time, and workers notice only a delay. The range's driver (psserver, or the
// simulation) calls Send for each update that it sends to the replica, Acknowledge for each reply, and Pass or
// PassPush before each response to a worker. An update is what the replica needs to repeat one change of the range:
// the sum of a synchronous round, or else a single contribution. T is the driver's type for a response. The driver
// also does the locking.
//
// A replica is created while rounds continue, and responses do not wait during that time: the gate is open. It closes,
// which means that responses wait for the replica from then on, when the replica has caught up. Contributions to the
// round in progress may already have been acknowledged by then, so the replica can take over only after one more
// update.
type ReplicationGate[T any] struct {
	sent         int64             // the number of updates sent to the replica
	acked        int64             // how many of them it has acknowledged
	closed       bool              // the replica has caught up once, and responses wait for it from then on
	fresh        bool              // the range sends no response before the gate closes (see MarkFresh)
	sentAtClose  int64             // the value of sent when the gate closed
	held         []heldResponse[T] // the waiting responses, oldest first
	unackedSince []time.Time       // the send times of the unacknowledged updates, once the gate is closed
}

// heldResponse waits until the replica has acknowledged a number of updates.
type heldResponse[T any] struct {
	needs    int64 // the value that ReplicationGate.acked must reach
	response T
}

// MarkFresh declares that the range has just moved to this server and has sent no response from it yet. So the replica
// can take over as soon as it has caught up.
func (g *ReplicationGate[T]) MarkFresh() { g.fresh = true }

// BlocksRequests reports whether the range must reject requests, so that it stays fresh until the replica is
// ready.
func (g *ReplicationGate[T]) BlocksRequests() bool { return g.fresh && !g.closed }

// Sent returns how many updates were sent to the replica.
func (g *ReplicationGate[T]) Sent() int64 { return g.sent }

// Send counts an update that is sent to the replica, and returns its number, from 1.
func (g *ReplicationGate[T]) Send(now time.Time) int64 {
	if g.closed {
		g.unackedSince = append(g.unackedSince, now)
	}
	g.sent++
	return g.sent
}

// Pass reports whether a response about the current state may be sent now. Otherwise the gate holds it.
func (g *ReplicationGate[T]) Pass(answer T) bool { return g.after(g.sent, answer) }

// PassPush is Pass for the acknowledgement of a contribution that the range has taken. In synchronous rounds the
// replica gets only the sum of a whole round, so a contribution to an incomplete round waits for the next update.
func (g *ReplicationGate[T]) PassPush(r *Range, round param.Round, answer T) bool {
	if r.round != nil && round >= param.Round(r.version) { // rounds are synchronous, and this one is not complete
		return g.after(g.sent+1, answer)
	}
	return g.after(g.sent, answer)
}

// after reports whether a response that needs so many acknowledged updates may be sent now, and otherwise holds it.
func (g *ReplicationGate[T]) after(needs int64, answer T) bool {
	if !g.closed || needs <= g.acked {
		return true
	}
	g.held = append(g.held, heldResponse[T]{needs, answer})
	return false
}

// Acknowledge records that the replica has all updates up to a number, and returns the responses that may now
// be sent. It is called with 0 when the replica has been created.
func (g *ReplicationGate[T]) Acknowledge(number int64) (free []T) {
	g.acked = max(g.acked, number)
	if !g.closed && g.acked == g.sent {
		g.closed = true
		g.sentAtClose = g.sent
	}
	g.unackedSince = slices.Delete(g.unackedSince, 0, max(0, len(g.unackedSince)-int(g.sent-g.acked)))
	waiting := g.held[:0]
	for _, h := range g.held {
		if h.needs <= g.acked {
			free = append(free, h.response)
		} else {
			waiting = append(waiting, h)
		}
	}
	clear(g.held[len(waiting):])
	g.held = waiting
	return free
}

// Ready reports whether the replica could take over.
func (g *ReplicationGate[T]) Ready() bool { return g.closed && (g.fresh || g.acked > g.sentAtClose) }

// Waited returns the age of the oldest unacknowledged update. The time that a push waits for the rest of its
// round does not count, since a slow trainer is not the replica's fault.
func (g *ReplicationGate[T]) Waited(now time.Time) time.Duration {
	if len(g.unackedSince) == 0 {
		return 0
	}
	return now.Sub(g.unackedSince[0])
}

// Drop removes and returns the held responses, oldest first.
func (g *ReplicationGate[T]) Drop() []T {
	answers := buffer.Map(g.held, func(h heldResponse[T]) T { return h.response })
	g.held = nil
	return answers
}
