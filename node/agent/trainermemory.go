package agent

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/ps/psserver"
)

// trainerMemory keeps a job's work on a trainer below the node's memory limit, since the system would otherwise kill
// the node with all its jobs. Large allocations ask first (Require). What grows gradually, such as dictionaries, is
// watched. It implements trainer.MemoryGuard, and is safe for concurrent use.
type trainerMemory struct {
	*jobScope
	watching sync.Once
	began    atomic.Int64 // when watching began, in Unix nanoseconds; 0 before
	required atomic.Int64 // the largest allocation passed to Require
}

const (
	// negligibleBytes is the size up to which allocations are not checked, so that a small job can continue on a node
	// that another job has filled.
	negligibleBytes = 1 << 20
	// The next memory check is due when the free memory would run out at fillRate bytes per second, but no sooner than
	// minWatchInterval and no later than maxWatchInterval.
	fillRate, minWatchInterval, maxWatchInterval = 4 << 30, 5 * time.Millisecond, time.Second
	// freeingTime is how long the memory of a failed job may take to be freed. No other job fails for it meanwhile.
	freeingTime = 3 * time.Second
)

const moreMemory = "give the node more memory, or "

// Limit implements trainer.MemoryGuard.
func (m *trainerMemory) Limit() int64 {
	_, limit := m.agent.config.Memory()
	return limit
}

// Require implements trainer.MemoryGuard.
func (m *trainerMemory) Require(bytes int64, purpose, advice string) error {
	if bytes <= negligibleBytes {
		return nil
	}
	m.required.Store(max(m.required.Load(), bytes))
	if u := m.agent.config.Ranges.UsageFor(bytes); u.Free() < bytes {
		what := fmt.Sprintf("it needs %.0f MB more for %s, and %v", float64(bytes)/1e6, purpose, u)
		return m.outOfMemory(what, moreMemory+advice)
	}
	return nil
}

// watch starts to watch the node's memory until the job ends, unless that has begun.
func (m *trainerMemory) watch() {
	m.watching.Do(func() {
		m.began.Store(time.Now().UnixNano())
		m.group.Go(func() {
			for wait := minWatchInterval; clock.Sleep(m.ctx, wait); {
				wait = m.check()
			}
		})
	})
}

// check fails the job if the node is full and the job is its largest. It returns when to check again.
func (m *trainerMemory) check() time.Duration {
	a := m.agent
	if time.Now().UnixNano() < a.freedBy.Load() {
		return freeingTime / 10
	}
	u := a.config.Ranges.UsageFor(0)
	if u.Free() < 0 && a.largestJob(u) == m.id {
		advice := moreMemory
		if u.Jobs[m.id] > u.Limit/10 {
			advice += "divide the parameters among more machines, or "
		}
		m.outOfMemory(u.String(), advice+"lower run.batch, or make the model smaller "+psserver.SizeKeys)
	}
	return min(max(time.Duration(min(u.Free(), fillRate))*time.Second/fillRate, minWatchInterval), maxWatchInterval)
}

// largestJob returns the job with the most memory that is known of, in its ranges and on this trainer. Among equals it is
// the one that began last.
func (a *Agent) largestJob(u psserver.MemoryUsage) (largest param.JobID) {
	var most, latest int64
	for _, w := range a.runners() {
		bytes, began := u.Jobs[w.id]+w.memory.required.Load(), w.memory.began.Load()
		if largest == "" || bytes > most || bytes == most && began > latest {
			largest, most, latest = w.id, bytes, began
		}
	}
	return largest
}

// outOfMemory ends the job's work on this node, and has the coordinator told at once.
func (m *trainerMemory) outOfMemory(what, advice string) error {
	a := m.agent
	where := "on trainer " + string(a.config.Node)
	if a.config.Embedded { // whose servers use the same memory
		where = "in this process"
	}
	err := param.Errorf(param.Full, "job %s is out of memory %s: %s: %s", m.id, where, what, advice)
	a.freedBy.Store(time.Now().Add(freeingTime).UnixNano())
	m.fail(err)
	return err
}
