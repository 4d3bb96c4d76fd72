package coordserver

// This file confines a panic to the job that has caused it. A bug that one job runs into must not end the process: the
// next coordinator would load the same job and end too. So all work on a job, except for reading a field, runs inside
// guardLocked, or inside environment.catch if the lock is not held.
//
// To abort a job is to fail it from outside its machine, whose state may be broken. A job that is over has an outcome,
// which is its report or its fault, and may still have a delivery pending: the copying of its results to its output.

import (
	"cmp"
	"fmt"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// guardLocked calls f. If that panics, it aborts the job and returns false.
func (jd *jobDriver) guardLocked(r *jobRecord, f func()) bool {
	err := jd.catch(r.id, f)
	if err != nil {
		jd.abortLocked(r, err)
	}
	return err == nil
}

// anyJobLocked reports whether a condition holds for the machine of an active job.
func (jd *jobDriver) anyJobLocked(holds func(*coordinator.Machine) bool) (found bool) {
	for _, r := range jd.jobs.active {
		jd.guardLocked(r, func() { found = found || holds(r.machine) })
	}
	return found
}

// abortLocked fails a job without relying on its machine, which it replaces. A job that has an outcome keeps it, and
// gets a warning. No other job is touched, because the caller may be in the middle of one.
func (jd *jobDriver) abortLocked(r *jobRecord, cause error) {
	last := coordinator.Status{Elapsed: time.Since(r.submitted)}
	_ = jd.catch(r.id, func() { // the machine may still know how far it has come
		x := r.machine.Status(jd.nowLocked())
		last = coordinator.Status{Elapsed: x.Elapsed, Rows: x.Rows, Restarts: x.Restarts, Stream: x.Stream}
	})
	if r.over {
		last.Warning = cause.Error()
		if r.delivery.pending() {
			// The delivery counts as failed, and undeliveredLocked records the reason.
			r.delivery.Failed = true
			jd.undeliveredLocked(r, cause.Error())
		}
	} else {
		// NoCheckpoint would say that the job was to resume, and has found no usable checkpoint.
		r.end(&parleyv1.Outcome{Fault: &parleyv1.Fault{Message: cause.Error()}, NoCheckpoint: new(false)})
		r.appendEvents([]coordinator.Event{{Kind: "end", Code: artifact.CodeFailed, Message: cause.Error()}})
		jd.noteEndLocked(r) // has the job archived later
		jd.config.Logger.Error("job ended", "job", r.id, "phase", coordinator.Failed, "cause", cause)
	}
	r.machine = r.endedMachine(last)
	// The old machine cannot be trusted to know which nodes have work, so all are told of the end. The orders that
	// still wait for a write are canceled, and the new ones wait until the end is stored, if there is a store.
	r.blankOrders()
	for node := range jd.nodes.byNode {
		end := parleyv1.ToAgent(&parleyv1.End{Reason: cause.Error()})
		r.orders = append(r.orders, coordinator.Order{To: node, Message: end})
	}
	if !jd.mustPersistFirstLocked(r) {
		jd.releaseOrdersLocked(r, len(r.orders))
	}
	jd.markDirtyLocked(r) // has the job persisted
}

// endedMachine returns a machine that only reports the job's outcome. last has whatever else is still known of the
// job's status.
func (r *jobRecord) endedMachine(last coordinator.Status) *coordinator.Machine {
	last.Phase = coordinator.Done
	if fault := r.outcome.GetFault(); fault != nil {
		last.Phase = coordinator.Failed
		last.Cause = fault.GetMessage()
	}
	if r.outcome.GetStopped() {
		last.Phase = coordinator.Stopped
	}
	state := coordinator.PersistentState{Phase: last.Phase, Last: &last}
	return coordinator.Ended(r.id, placeholderJob(r.id), coordinator.Limits{}, state)
}

// placeholderJob stands for a job file that is unknown or not needed.
func placeholderJob(id param.JobID) *job.Job {
	return &job.Job{Name: string(id), Run: job.Run{Checkpoint: &job.Checkpoint{Every: "off"}}}
}

// setAsideLocked fails a job whose stored state cannot be used. Each coordinator moves its own copy of that state away
// before it writes the failure, so that it can still be examined.
func (jd *jobDriver) setAsideLocked(r *jobRecord, cause error) {
	// This is the new name of the job's directory. Nothing counts as written any more, and even a job that was over
	// gets a new outcome.
	r.setAside = string(r.id) + time.Now().UTC().Format(".20060102T150405")
	r.written = writtenState{}
	r.over = false
	jd.abortLocked(r, fmt.Errorf("the job's stored state cannot be loaded: %w. It was moved to %s%s/%s; "+
		"parley resume %s continues from the last checkpoint",
		cause, jd.store.dir, BrokenSuffix, r.setAside, cmp.Or(r.job.Output, "OUTPUT")))
}
