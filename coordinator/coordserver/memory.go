package coordserver

// This file connects the jobs to the memory.Guard, which watches the memory of the whole process and stops a job when
// that is nearly full. Go does not say who has allocated what, so the guard divides growth among the jobs that its
// holders list, preferring those that are Growing to those that are Steady.

import (
	"slices"
	"sync/atomic"

	"parley/coordinator"
	"parley/internal/param"
	"parley/internal/process/memory"
)

// memoryHolder lets Config.Memory stop a job that fills the coordinator's process, as its dictionaries may. Server.Run
// registers it with that guard, which calls Holdings and StopForMemory from a goroutine of its own.
type memoryHolder struct {
	*environment
	jobs   *jobTable  // the jobs that may be stopped
	driver *jobDriver // fails them

	holdings atomic.Value // the []memory.Holding for Holdings, which must not wait for the lock
}

// Holdings implements memory.Holder, with the jobs as of the last tick.
func (h *memoryHolder) Holdings() []memory.Holding {
	holdings, _ := h.holdings.Load().([]memory.Holding)
	return holdings
}

// updateLocked publishes the running jobs at each tick, and wakes the guard if they have changed. The guard attributes
// growth to the jobs that are not training, since the coordinator takes no part in rounds.
func (h *memoryHolder) updateLocked() {
	var holdings []memory.Holding
	for _, r := range h.jobs.active {
		if r.running() && r.machine.Phase() == coordinator.Training {
			holdings = append(holdings, memory.Holding{Job: r.id, Activity: memory.Steady})
		} else if r.running() {
			holdings = append(holdings, memory.Holding{Job: r.id, Activity: memory.Growing})
		}
	}
	if before := h.Holdings(); !slices.Equal(before, holdings) {
		h.holdings.Store(holdings)
		h.config.Memory.Wake()
	}
}

// StopForMemory implements memory.Holder. It fails the job with a shortage, an error that names the node and the other
// jobs without which this one might have fitted. jobDriver.retryShortageLocked may then return the job to the queue.
func (h *memoryHolder) StopForMemory(id param.JobID, u memory.Usage) {
	// u is the guard's measurement of the process, and u.Jobs has the memory that it attributes to each job.
	err := u.Errorf(h.config.Node, id, 0,
		"job %s is out of memory on the coordinator %s: it takes about %s, and %v: "+
			"give the coordinator more memory, or keep fewer columns "+
			"(data.hash.bits, data.min_count, data.text.max_terms)",
		id, h.config.Node, memory.Megabytes(u.Jobs[id].Bytes()), u)
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.jobs.byID[id]; r != nil && r.running() {
		// stepLocked runs an input of the job's machine, and then handles the orders and events that result from it.
		h.driver.stepLocked(r, func() { r.machine.Fail(h.nowLocked(), err) })
	}
}
