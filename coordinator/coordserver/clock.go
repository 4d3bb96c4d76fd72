package coordserver

import (
	"time"

	"parley/internal/protocol"
)

// pausableClock is a clock that excludes the time during which the coordinator's process was suspended or
// starved of CPU. No heartbeat could be received then, so that time does not count against any timeout.
type pausableClock struct {
	last  time.Time     // when it was asked
	stood time.Duration // in all
	woke  time.Time     // by this clock, after it had stood so long that nodes may have ended their sessions
}

// at returns the clock's time at the system's. It is asked once a tick at least. It never runs
// backwards, although a caller may have read the system's time before it waited for the lock.
func (c *pausableClock) at(now time.Time) time.Time {
	if now.Before(c.last) {
		now = c.last
	}
	gap := now.Sub(c.last)
	stood := gap > 4*tickEvery && !c.last.IsZero()
	if stood {
		c.stood += gap
	}
	c.last = now
	now = now.Add(-c.stood)
	if stood && gap > silentFor && gap < protocol.OrphanAge {
		c.woke = now
	}
	return now
}

// Nodes give up a coordinator that has been silent for longer than silentFor, keep their work
// for protocol.OrphanAge, and find the coordinator again soon after it woke.
const (
	silentFor       = 3 * time.Second
	reconnectWindow = 2 * time.Second
	// refusedFor is how long a node waits for a rejection. Old builds ask again at once.
	refusedFor = 5 * time.Second
)

// nowLocked is the time by which members and jobs are judged.
func (s *Server) nowLocked() time.Time { return s.mu.clock.at(time.Now()) }

// justResumed reports whether the end of a session may be due to the coordinator, which
// did not answer.
func (c *pausableClock) justResumed(now time.Time) bool {
	return !c.woke.IsZero() && now.Sub(c.woke) < reconnectWindow
}

// resumeAfterPauseLocked takes the jobs over anew, as a coordinator that was started again: rounds
// went on while it stood still, and the nodes tell what they have when they come back.
func (s *Server) resumeAfterPauseLocked(now time.Time) {
	s.mu.clock.woke = time.Time{}
	s.config.Logger.Warn("the coordinator's process was paused and its sessions timed out: waiting for the nodes to reconnect")
	s.mu.nodes.disconnect("the coordinator was paused: register again")
	for _, r := range s.mu.jobs.active {
		if !r.over {
			s.guardLocked(r, func() { r.machine = r.machine.Restart(now) })
			r.machine.SetOtherLoad(s.otherLoadLocked(r))
			r.tasks = nil
			s.markDirtyLocked(r)
		}
	}
}
