package coordserver

// This file steps the machines of jobs, and acts on their output. A machine has three kinds of output: orders for
// nodes, events for the job's log, and background tasks, which are computations too slow to run under the Server's
// lock. A jobRecord holds a machine and all else that is known of its job. The record is dirty while it may have
// changes that are not stored, and over once the job has ended and has its outcome.

import (
	"slices"

	"parley/coordinator"
	"parley/internal/param"
)

// jobDriver drives the coordinator.Machine of each job. The Server and its other parts call stepLocked to give a
// machine an input. The driver then takes the machine's output: it records the events, sends the orders, runs the
// background tasks, and starts a queued job when another one has ended. A panic in any of this fails only that job.
//
// Its other methods are in the files of their subjects, which the package comment lists.
type jobDriver struct {
	*environment
	jobs  *jobTable     // shared with the Server
	nodes *sessionTable // where orders go
	store *jobStore     // is woken when a job has changed

	loads     *loadTracker // the load that the active jobs put on each node
	unwritten []*jobRecord // the jobs that are dirty, each once; the storeWriter takes them
	ended     []*jobRecord // the jobs that are over, and not archived yet
}

// resetLocked drops all jobs without ending them, since another coordinator now leads and continues them.
func (jd *jobDriver) resetLocked() {
	*jd.jobs = newJobTable()
	jd.loads = newLoadTracker()
	jd.unwritten = nil
	jd.ended = nil
}

// stepLocked gives a job's machine an input, and persists and dispatches what follows from it. guardLocked calls a
// function, and fails the job if that panics.
func (jd *jobDriver) stepLocked(r *jobRecord, input func()) {
	jd.guardLocked(r, input)
	jd.markDirtyLocked(r)
	jd.dispatchLocked(r)
}

// markDirtyLocked notes that a job may have changed, so that it is persisted and its load on the nodes is counted
// again.
func (jd *jobDriver) markDirtyLocked(r *jobRecord) {
	jd.loads.changed[r] = true
	// A coordinator without a data directory persists nothing, so its jobs are never dirty.
	if jd.persists() && !r.dirty {
		r.dirty = true
		jd.unwritten = append(jd.unwritten, r)
	}
	jd.store.wake()
}

// setMachineLocked gives a job its first machine, or another one. It drops the pending background tasks of the former
// machine.
func (jd *jobDriver) setMachineLocked(r *jobRecord, m *coordinator.Machine) {
	r.machine = m
	r.tasks = nil
	// The machine asks what other jobs have on a node in order to prefer the less loaded nodes. With CheckSaver it
	// refuses, before training, a model that the coordinator's node could never save.
	m.SetOtherLoad(func(node param.NodeID) coordinator.NodeLoad { return jd.loadExcludingLocked(r, node) })
	m.SetSaverCheck(jd.config.CheckSaver)
	jd.markDirtyLocked(r)
}

// dispatchLocked acts on the output of a job's machine. It must follow every input that may lead to orders or events.
func (jd *jobDriver) dispatchLocked(r *jobRecord) {
	jd.guardLocked(r, func() { jd.takeOutputLocked(r) })
}

// takeOutputLocked is dispatchLocked without the guard against panics. It records the events, sends or holds back the
// orders, finishes a job that has ended, and starts the background tasks.
func (jd *jobDriver) takeOutputLocked(r *jobRecord) {
	// A job that has just failed for lack of memory may return to the queue with a new machine, and then does not end.
	if shortage := r.machine.Shortage(); shortage != nil && !r.over {
		jd.retryShortageLocked(r, shortage)
	}
	orders, events := r.machine.TakeOutput()
	r.appendEvents(events)
	// With data.refit a job trains twice: with a holdout, and then on all rows. When the first fit ends, its plan is
	// gone, so the orders that still wait for a write are canceled.
	if slices.ContainsFunc(orders, coordinator.Order.EndsFirstFit) {
		r.blankOrders()
	}
	r.orders = append(r.orders, orders...)
	// Orders that the next coordinator would have to know of stay in r.orders, until the storeWriter has stored the
	// state.
	if !jd.mustPersistFirstLocked(r) {
		jd.releaseOrdersLocked(r, len(r.orders))
	}
	if len(orders)+len(events) > 0 {
		jd.markDirtyLocked(r)
	}
	if over, _ := r.machine.Ended(); over && !r.over {
		r.finish(jd.config)
		jd.noteEndLocked(r)
		jd.startQueuedLocked(jd.nowLocked())
	}
	// packDue says that the job has new manifests, from which the model's files can be prepared ahead of saving. That
	// must not compete with the phase preparing, in which the nodes wait for the coordinator.
	if r.packDue && !r.over && r.machine.Phase() != coordinator.Preparing {
		r.packDue = false
		jd.packAheadLocked(r)
	}
	r.tasks = append(r.tasks, r.machine.TakeTasks()...)
	// stopped says that the Server is shutting down, and may start no more goroutines.
	if len(r.tasks) > 0 && !r.runningTasks && !jd.stopped {
		r.runningTasks = true
		jd.tasks.Go(func() { jd.runTasks(r) })
	}
}

// runTasks runs a job's background tasks in order, in a goroutine of its own. It releases the lock for each Do, since
// merging large dictionaries outlasts a lease, and holds it for Then, which gives the machine the result.
func (jd *jobDriver) runTasks(r *jobRecord) {
	jd.mu.Lock()
	defer jd.mu.Unlock()
	for len(r.tasks) > 0 && !r.over && !jd.stopped {
		task := r.tasks[0]
		r.tasks = r.tasks[1:]
		jd.mu.Unlock()
		var err error
		panicked := jd.catch(r.id, func() { err = task.Do() })
		jd.mu.Lock()
		if panicked != nil {
			jd.abortLocked(r, panicked)
		}
		if !r.over {
			jd.guardLocked(r, func() { task.Then(jd.nowLocked(), err) })
		}
		jd.dispatchLocked(r)
	}
	r.tasks = nil
	r.runningTasks = false
}
