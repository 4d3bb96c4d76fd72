package coordserver

import (
	"time"

	"parley/internal/net/protocol"
)

// pausableClock is a clock that excludes the time during which the coordinator's process was suspended or starved of
// CPU. No heartbeat could be received then, so that time does not count against any timeout. All parts of the Server
// read it under the lock, through environment.nowLocked.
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
	wasPaused := gap > minPause && !c.last.IsZero()
	// The whole gap is left out, so this clock resumes where it stood at the last call.
	if wasPaused {
		c.paused += gap
	}
	c.last = now
	now = now.Add(-c.paused)
	// Agents stay connected through a shorter pause. After one of protocol.OrphanAge, which is 2 minutes, they have
	// dropped their work, so there is nothing to take over and their sessions end as failures.
	if wasPaused && gap > safeSilence && gap < protocol.OrphanAge {
		c.resumedAt = now
	}
	return now
}

const (
	// minPause is the gap between two calls from which the process counts as paused. Ticks call the clock every
	// tickEvery, which is 100 ms, and one that is merely late is no pause.
	minPause = 4 * tickEvery
	// safeSilence is how long the coordinator may be silent without losing its nodes. It is a little less than the 4 s
	// for which an agent waits for an acknowledgement. After that, agents disconnect, but keep their work for
	// protocol.OrphanAge.
	safeSilence = 3 * time.Second
	// reconnectWindow is the time after a longer pause in which the end of a session is attributed to the pause, and
	// not to a failure of the node. It must suffice to notice the streams that were closed meanwhile.
	reconnectWindow = 2 * time.Second
)

// justResumed reports whether a pause of the coordinator may explain the end of a session. If so,
// membership.endSessionLocked has all nodes register again, and counts none as lost. now is by this clock.
func (c *pausableClock) justResumed(now time.Time) bool {
	return !c.resumedAt.IsZero() && now.Sub(c.resumedAt) < reconnectWindow
}
