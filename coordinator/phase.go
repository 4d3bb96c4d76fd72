package coordinator

// This file has the phases of a job, and the ways in which it begins and ends. Every component changes the phase
// through jobContext.enter, and ends the job through fail, stop or end.
//
// The time in each phase is kept for the report and for estimates. phaseSeconds is an array with the seconds of each
// of workPhases, which are all phases but Queued, Waiting and the ends. A job with data.refit goes through the phases
// twice: a first fit holds rows out, and a second one trains on all rows. firstFit is nil except in the second.

import (
	"cmp"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Phase is the stage that a job is in.
type Phase string

// The phases of a job, in order. Done, Failed and Stopped are ends.
const (
	Queued     Phase = "queued"     // waits until other jobs have ended
	Waiting    Phase = "waiting"    // waits for a server and a trainer
	Scanning   Phase = "profiling"  // trainers list and count the rows
	Fitting    Phase = "fitting"    // trainers read all rows to fit the features
	Preparing  Phase = "preparing"  // servers make the ranges, trainers open the data
	Training   Phase = "training"   // workers run their rounds
	Recovering Phase = "recovering" // the ranges are restored from a checkpoint; Training follows
	Evaluating Phase = "evaluating" // trainers compute the metrics
	Scoring    Phase = "scoring"    // trainers apply models to the rows; in a scoring job, the only phase after Scanning
	Saving     Phase = "saving"     // one node writes the model
	Done       Phase = "done"
	Failed     Phase = "failed"
	Stopped    Phase = "stopped"
)

// IsEnd reports whether a job in this phase is over.
func (p Phase) IsEnd() bool { return p == Done || p == Failed || p == Stopped }

// lifecycle is the phase of a job and its history.
type lifecycle struct {
	// phase is the current one.
	phase Phase
	// entered says that the phase has changed during Machine.runSteps, which calls the functions (steps) that do the
	// work of a phase. It then skips the rest of them, since they were meant for the former phase.
	entered bool
	// cause says why the job has failed or was stopped. Otherwise it is nil.
	cause error
	// times has the latest start of each phase. For Training it is the first, since a job goes on after a recovery. The
	// second fit of data.refit counts as training from the time that it reads the data again.
	times map[Phase]time.Time
	// started is when the job first left the queue, under any coordinator. It is zero in the queue.
	started time.Time
	// annotate adds the workflow's position to the cause of a failure. It may be nil.
	annotate func(error) error
	// spent is the time in each phase under this coordinator, up to enteredAt.
	spent phaseSeconds
	// enteredAt is when the current phase was entered.
	enteredAt time.Time
}

// phaseClock returns the time that the job has spent in each phase under this coordinator.
func (l *lifecycle) phaseClock(now time.Time) phaseSeconds {
	clock := l.spent
	if i := slices.Index(workPhases[:], l.phase); i >= 0 {
		clock[i] += elapsed(l.enteredAt, now).Seconds()
	}
	return clock
}

// enter begins a phase. Only Requeue, which discards the machine, changes the phase in another way.
func (d *jobContext) enter(p Phase) {
	d.spent = d.phaseClock(d.now)
	d.enteredAt = d.now
	d.phase = p
	d.entered = true
	// See lifecycle.times. The second fit repeats the phases that read the data, but keeps their times from the first.
	keepsFirst := p == Training || d.firstFit != nil && (p == Scanning || p == Fitting || p == Preparing)
	if _, again := d.times[p]; !again || !keepsFirst {
		d.times[p] = d.now
	}
}

// fail ends the job with an error, unless it has ended already.
func (d *jobContext) fail(err error) {
	if d.over() {
		return
	}
	if d.annotate != nil {
		err = d.annotate(err)
	}
	d.cause = err
	d.end(Failed, err.Error(), "")
}

// StopError is the cause of the end of a job that was stopped on request.
type StopError struct {
	// Reason is the one that was given to Machine.Stop.
	Reason string
}

// Error returns the reason, as the status of the job shows it.
func (e StopError) Error() string { return "stopped: " + e.Reason }

// stop ends the job on request.
func (d *jobContext) stop(reason string) {
	d.cause = StopError{reason}
	d.end(Stopped, d.cause.Error(), "")
}

// end enters a final phase and tells all members. Unless marker is empty, that node is also told to mark the
// checkpoints with the hash of this plan as those of a finished job, which lets later jobs delete them. Nodes at broken
// links are no members, but are told too. Disowned has such a node drop its own part of the job, and leave the shared
// storage alone.
func (d *jobContext) end(p Phase, reason string, marker param.NodeID) {
	d.enter(p)
	for _, x := range d.members {
		end := &parleyv1.End{Reason: reason}
		if x.Node == marker {
			end.DonePlan = d.data.plan.Hash()
		}
		d.send(x.Node, end)
	}
	for _, node := range d.unreachableNodes() { // a range may have arrived there after the node was left out
		d.send(node, &parleyv1.End{Reason: reason, Disowned: true})
	}
	d.emit(Event{Kind: "end", Code: artifact.EventCode(p), Message: reason})
}

// over reports whether the job has ended.
func (d *jobContext) over() bool { return d.phase.IsEnd() }

// Phase returns the current phase.
func (d *jobContext) Phase() Phase { return d.phase }

// Ended reports whether the job is over. The error is the cause if it failed or was stopped.
func (d *jobContext) Ended() (bool, error) { return d.over(), d.cause }

// Started returns when the job started, and the zero time if it never left the queue.
func (d *jobContext) Started() time.Time { return d.started }

// begun returns when the job started, or when it was submitted if it is still queued.
func (d *jobContext) begun() time.Time {
	return cmp.Or(d.started, d.times[Queued])
}

// Enqueue puts the job into the driver's queue until Start. Meanwhile the job learns who its members
// are, but sends them no orders. Enqueue is called before anything else.
func (m *Machine) Enqueue() {
	// A new Machine begins in the phase Waiting, as if it had started. That is undone here.
	delete(m.times, Waiting)
	m.started = time.Time{}
	m.enter(Queued)
}

// Start takes the job out of the queue. Its time there counts against no limit.
func (m *Machine) Start(now time.Time) {
	m.now = now
	if m.phase != Queued {
		return
	}
	m.started = now
	m.enter(Waiting)
	m.logf("start", "", "the job leaves the queue after %.1f s", now.Sub(m.times[Queued]).Seconds())
	m.advance()
}
