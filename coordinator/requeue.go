package coordinator

// This file has what the driver needs to keep jobs from harming each other (docs/adr/0063-jobs-that-share-nodes.md): it
// can ask why a job has failed and how much work it would lose, and then fail it or return it to the queue. The driver
// makes these decisions, since a Machine knows only one job.

import (
	"slices"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// Shortage returns where the job has lacked memory, if it has failed for that and was not about to stop anyway. A job
// with a stopReason was to end with its next checkpoint.
func (m *Machine) Shortage() *param.Shortage {
	if m.phase != Failed || m.checkpoints.stopReason != "" {
		return nil
	}
	return param.ShortageOf(m.cause)
}

// Fail ends the job with an error of the driver. A job that has finished training first writes a checkpoint.
func (m *Machine) Fail(now time.Time, err error) {
	m.now = now
	if !m.over() {
		m.checkpoints.failAfterCheckpoint(err)
		m.advance()
	}
}

// Requeue returns the machine of the same job in the queue, from where it continues with its last checkpoint. m may be
// running or have just failed, and is of no use afterwards. The new machine has no members yet. Its output has m's
// pending events, one with the reason, and the orders that end the work on m's members.
func (m *Machine) Requeue(now time.Time, reason string) *Machine {
	m.phase = Queued // the state of an ended job would lack what is needed to continue
	s := m.State()
	m.phase = Stopped // so that its background tasks have no effect
	s.Started = time.Time{}
	s.Times = map[Phase]time.Time{Queued: now}
	// Resume makes the job begin with the last checkpoint at its location, and From records that one's version.
	s.Resume = s.Resume || len(s.Checkpoints) > 0 && !m.job.IsStream() // a stream always continues
	// Only the user's limits on the nodes stay. The job's own choice to run on a single node is made anew.
	s.Bounds = s.Bounds.ungathered()
	if c := m.Newest(); c != nil {
		s.From = c.Version
	}
	// The new machine is made from the stored state, as after a restart of the coordinator, but without manifests.
	next := Recover(m.id, m.submitted, m.hooks, m.limits, now, s, nil, nil)
	next.events = slices.DeleteFunc(m.events, func(e Event) bool { return e.Kind == "end" })
	next.logf("failure", "", "the job returns to the queue: %s", reason)
	// Again tells the nodes that the job will start over, so they keep the file that probes its checkpoint location.
	for _, x := range m.members {
		next.send(x.Node, &parleyv1.End{Reason: "it returns to the queue", Again: true})
	}
	return next
}

// Position returns the last round that the job has reached, and the one from which it would continue if it were
// interrupted now. During a takeover, in which a new coordinator waits for the nodes' reports, the former is an
// estimate.
func (m *Machine) Position() (reached, saved param.Version) {
	if c := m.checkpoints.newest(); c != nil {
		saved = c.Version
	}
	if m.takeover != nil {
		return m.takeover.estimateVersion(), saved
	}
	return m.recovery.furthestVersion(), saved
}

// AwaitsRows reports whether the job is a stream that has learned from all rows that have arrived. No step is then in
// progress, and no segment of its log is pending.
func (m *Machine) AwaitsRows() bool {
	s, ok := m.flow.(*streamWorkflow)
	return ok && m.phase == Training && m.takeover == nil && s.step == nil && len(s.pending()) == 0
}
