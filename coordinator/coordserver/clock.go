package coordserver

import (
	"time"

	"parley/internal/net/protocol"
)

// pausableClock is a clock that excludes the time during which the coordinator's process was suspended or
// starved of CPU. No heartbeat could be received then, so that time does not count against any timeout.
type pausableClock struct {
	last      time.Time     // the system time of the last call
	paused    time.Duration // the total duration of the pauses
	resumedAt time.Time     // the end of the last pause that may have made nodes disconnect, by this clock
}

// at converts a system time, and must be called at least once per tick. The result never decreases, although a caller
// may have read the time before waiting for the lock.
func (c *pausableClock) at(now time.Time) time.Time {
	if now.Before(c.last) {
		now = c.last
	}
	gap := now.Sub(c.last)
	stood := gap > 4*tickEvery && !c.last.IsZero()
	if stood {
		c.paused += gap
	}
	c.last = now
	now = now.Add(-c.paused)
	if stood && gap > agentTimeout && gap < protocol.OrphanAge {
		c.resumedAt = now
	}
	return now
}

// Nodes disconnect from a coordinator that has been silent for longer than silentFor, but keep their work for
// protocol.OrphanAge. For reconnectWindow after such a pause, the end of a session is therefore attributed to the
// pause, not to a failure of the node.
const (
	agentTimeout    = 3 * time.Second
	reconnectWindow = 2 * time.Second
	// refusedFor is how long the rejection of a node is delayed, because old builds retry without a backoff.
	rejectionDelay = 5 * time.Second
)

// justResumed reports whether a pause of the coordinator may explain the end of a session.
func (c *pausableClock) justResumed(now time.Time) bool {
	return !c.resumedAt.IsZero() && now.Sub(c.resumedAt) < reconnectWindow
}
