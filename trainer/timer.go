package trainer

import (
	"sync/atomic"
	"time"

	"parley/internal/param"
)

// timePhase is a category of a worker's time: see param.WorkerTime.
type timePhase int

const (
	reading timePhase = iota
	computing
	pushing
	waiting
	pulling
	phases
)

// phaseTimer accumulates a worker's time by phase. Only the worker calls lap; any goroutine may call total.
type phaseTimer struct {
	now    func() time.Time // nil: nothing is measured
	last   time.Time
	spent  [phases]atomic.Int64 // nanoseconds
	rounds atomic.Uint64
}

// start begins the first lap.
func (c *phaseTimer) start() { c.last = c.read() }

// read returns the current time, or the zero time if nothing is measured.
func (c *phaseTimer) read() (now time.Time) {
	if c.now != nil {
		now = c.now()
	}
	return now
}

// lap adds the time since the last lap to a phase.
func (c *phaseTimer) lap(p timePhase) {
	if c.now == nil {
		return
	}
	now := c.now()
	c.spent[p].Add(int64(now.Sub(c.last)))
	c.last = now
}

func (c *phaseTimer) total() param.WorkerTime {
	of := func(p timePhase) time.Duration { return time.Duration(c.spent[p].Load()) }
	return param.WorkerTime{Rounds: c.rounds.Load(), Read: of(reading), Compute: of(computing), Push: of(pushing), Wait: of(waiting), Pull: of(pulling)}
}
