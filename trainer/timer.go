package trainer

import (
	"sync/atomic"
	"time"

	"parley/internal/param"
)

// This file measures where a worker's time goes. The code that runs the worker calls lap at the end of each activity,
// such as loading rows or waiting for a reply. The host reports the totals to the coordinator, in WorkerStatus and in
// Outcome. The phases here are parts of a round, and not those of a job.

// timePhase is a category of a worker's time: see param.WorkerTime.
type timePhase int

const (
	reading   timePhase = iota // loading rows, or waiting until a batch is built
	computing                  // computing the contribution
	pushing                    // until all ranges have acknowledged it
	waiting                    // for the other workers: until the first range responds, or memory for a batch is free
	pulling                    // from the first response until the last
	phases                     // is the number of phases
)

// phaseTimer accumulates a worker's time by phase. Only the goroutine that runs the worker calls start and lap. Any
// goroutine may call total.
type phaseTimer struct {
	// now is the clock. If it is nil, no time is measured.
	now func() time.Time
	// last is when the current lap began.
	last time.Time
	// spent has the nanoseconds of each phase.
	spent [phases]atomic.Int64
	// rounds counts the rounds that the worker has completed. The code that runs the worker adds to it.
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

// total returns the times so far, without the current lap.
func (c *phaseTimer) total() param.WorkerTime {
	of := func(p timePhase) time.Duration { return time.Duration(c.spent[p].Load()) }
	return param.WorkerTime{
		Rounds:  c.rounds.Load(),
		Read:    of(reading),
		Compute: of(computing),
		Push:    of(pushing),
		Wait:    of(waiting),
		Pull:    of(pulling),
	}
}
