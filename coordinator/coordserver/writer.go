package coordserver

// This file writes changes to the job store. A job is dirty while it may have changes that no write has captured, and
// jobRecord.written says what has been handed to the store. The roster is the list of the current and the lost nodes.
//
// Some things wait for a write, because the next coordinator must know of them: certain orders, such as those that end
// a job on its nodes, and in a Raft group the events and the outcome that clients may see (jobRecord.committed).
// leadership.term changes with each election, and is unrelated to the terms of workers. "The lock" is environment.mu,
// which guards all job records and sessions, and is never held during I/O.

import (
	"sync"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// storeWriter persists the jobs that have changed, the removals of jobs, and the roster. It captures the changes under
// the lock, writes them to the jobStore without it, and then sends the orders that have waited for the write.
//
// Server.Run runs it in the background. Calls that must not return before their change is stored, such as Submit, also
// call writeAll themselves. Most writes hold up nothing, because state that is lost in a crash is reported again by the
// nodes or recomputed. But a job's orders wait in jobRecord.orders if the job has ended, if one of them is a step of a
// stream or ends the first fit of data.refit, or, in a Raft group, if one creates, moves, replicates or promotes
// ranges. Later orders wait behind them. jobDriver.mustPersistFirstLocked tests for these cases.
type storeWriter struct {
	*environment
	jobs      *jobTable     // tells whether a job still exists after its write
	nodes     *sessionTable // the members, for the roster
	lead      *leadership   // has the function that commits to the Raft log
	store     *jobStore     // where changes go
	driver    *jobDriver    // lists the changed jobs
	retention *retention    // lists the removed jobs
	members   *membership   // has the roster

	// flushing serializes writeAll, so that earlier changes are stored when it returns. It is taken before the lock.
	flushing sync.Mutex
}

// run persists changes as they occur, until done is closed. It then writes what is left. It returns at once if the
// coordinator has no data directory.
func (w *storeWriter) run(done <-chan struct{}) {
	if !w.persists() {
		return
	}
	for {
		select {
		case <-w.store.changed:
			w.writeAll(false)
			w.writeRoster()
		case <-done:
			w.writeAll(true)
			w.writeRoster()
			return
		}
	}
}

// writeAll persists the changes of all jobs, and returns the last error. Unless urgent, it skips jobs that are backing
// off after a failed write. The caller must not hold the lock.
func (w *storeWriter) writeAll(urgent bool) (failed error) {
	w.flushing.Lock()
	defer w.flushing.Unlock()
	w.mu.Lock()
	list := w.takeWritesLocked(urgent)
	commit := w.lead.commit
	term := w.lead.term
	w.mu.Unlock()
	for _, p := range list {
		w.store.writing.Lock()
		// Under the lock the write was only captured. change returns the files to write.
		c, err := p.change()
		// The parts of large dictionaries go first, so that a stored manifest of data never names one that is missing.
		if err == nil {
			err = w.store.commitParts(p.job, p.parts, commit)
		}
		if err == nil {
			err = w.store.commit(c, commit)
		}
		w.store.writing.Unlock()
		if err != nil {
			failed = err
			w.config.Logger.Error("cannot persist the state of a job, will retry: "+
				"a coordinator restart before then loses it", "error", err)
		}
		if p.removal == nil {
			w.finishWrite(p, err)
		} else {
			w.finishRemoval(p.removal, term, err)
		}
	}
	return failed
}

// takeWritesLocked captures the changes for writeAll. A dirty job that turns out to be unchanged needs no write, so its
// waiting orders are sent at once.
func (w *storeWriter) takeWritesLocked(urgent bool) (list []pendingWrite) {
	unwritten := w.driver.unwritten
	w.driver.unwritten = nil
	for _, r := range unwritten {
		if !urgent && time.Now().Before(r.written.retryAt) {
			w.driver.unwritten = append(w.driver.unwritten, r)
			continue
		}
		var p pendingWrite
		var ordersWait, changed bool
		capture := func() {
			// nextWrite returns the changes and marks them as written. replicated says that the coordinator is in a
			// Raft group, and only then does the stored state list the replicas of ranges.
			ordersWait = w.driver.mustPersistFirstLocked(r)
			p, changed = r.nextWrite(w.replicated())
		}
		ok := w.driver.guardLocked(r, capture)
		if !ok {
			w.driver.guardLocked(r, capture) // the failure is written instead
		}
		r.dirty = false
		switch {
		case !w.jobs.has(r): // it was removed
		case !changed:
			w.driver.releaseOrdersLocked(r, len(r.orders))
		default:
			if ordersWait {
				// The write releases the orders that wait now. ordersAwaitWrite keeps later ones from overtaking them.
				p.orders = len(r.orders)
				r.ordersAwaitWrite = true
			}
			r.writesInFlight++
			list = append(list, p)
		}
	}
	for _, forget := range w.retention.takeRemovalsLocked(urgent) {
		list = append(list, pendingWrite{job: param.JobID(forget.GetJob()), removal: forget})
	}
	return list
}

// rewriteAfter is the backoff after a failed write. The retry writes all files of the job again, and the cause, such as
// a full disk, rarely passes at once.
const rewriteAfter = 10 * time.Second

// finishWrite sends the orders that have waited for a write, or schedules its retry. An ended job releases its nodes
// even after a failure, unless another coordinator might continue it.
func (w *storeWriter) finishWrite(p pendingWrite, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := p.record
	r.ordersAwaitWrite = false
	r.writesInFlight--
	if !w.jobs.has(r) { // it was removed, or another coordinator leads by now
		return
	}
	if err == nil && w.replicated() && r.committed != p.committed {
		r.committed = p.committed
		r.wakeWatchers()
	}
	if err != nil {
		// Nothing counts as written any more, except the outcome of an archived job, which is no longer in memory.
		r.written = writtenState{outcome: r.archived, retryAt: time.Now().Add(rewriteAfter), failed: true}
		w.driver.markDirtyLocked(r)
		time.AfterFunc(rewriteAfter, w.store.wake)
	}
	// The written state says that the job's results are in its output. So the claim file there, by which the next
	// coordinator would find that output and deliver again, may go.
	if p.delivered && (err == nil || !w.replicated()) {
		r.delivery.removeClaim(r)
	}
	// p.outcome is set in the write that stores the job's end.
	if err == nil || p.outcome != nil && !w.replicated() {
		w.driver.releaseOrdersLocked(r, p.orders)
	} else if !w.driver.mustPersistFirstLocked(r) {
		w.driver.releaseOrdersLocked(r, len(r.orders))
	}
}

// finishRemoval schedules the retry of a removal that has failed. In a Raft group it has the nodes drop the job's files
// once the removal is committed. Before that, the next leader might still have the job. term is that of the write.
func (w *storeWriter) finishRemoval(forget *parleyv1.Forget, term int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case err == nil && w.replicated():
		w.retention.dropFilesLocked(forget)
	case err != nil && w.lead.term == term:
		if len(w.retention.failedRemovals) == 0 { // otherwise it joins a retry that is scheduled already
			w.retention.retryAt = time.Now().Add(rewriteAfter)
			time.AfterFunc(rewriteAfter, w.store.wake)
		}
		w.retention.failedRemovals = append(w.retention.failedRemovals, forget)
	}
}
