package coordinator

// This file assembles the Status of a job from the components of its Machine. The driver sends it to commands and to
// the web UI, and stores the last one of a job that has ended.
//
// The progressive loss is the mean loss of rows as they are trained on, each computed before the update that it causes.
// A takeover is the time in which a new coordinator waits for the nodes to report. The Machine's wait (waits.go) says
// whom the job waits for, and the embedded Outlook (outlook.go) has the job's progress and the time left.

import (
	"encoding/json"
	"math"
	"time"

	"parley/internal/param"
)

// Status is the state and progress of a job, as shown to users.
type Status struct {
	Outlook
	// Activity says what the job is doing, and how far that has come. It is nil unless the job is at work.
	Activity *JobActivity `json:"-"`
	// Method is the optimizer or training method, once it is chosen.
	Method string `json:",omitempty"`
	// Phase is the current one. For a job that is over it is Done, Failed or Stopped.
	Phase Phase
	// Owner says whom the job waits for: usually the names of nodes, or "cluster" if it lacks a node.
	Owner string
	// Why says what it waits for, mostly as a phrase whose subject is Owner.
	Why string
	// Store says why the owner is blocked on a data store, or is "".
	Store string `json:",omitempty"`
	// InRound says that the job only waits for its nodes to train or restore a round.
	InRound bool `json:",omitempty"`
	// Since is how long this wait has lasted.
	Since time.Duration
	// Version is the number of rounds that all ranges have applied.
	Version param.Version
	// Rounds is the number of rounds in the plan. It is 0 for a stream, as are Epoch and Epochs.
	Rounds param.Round
	// Epoch is the current one, counting from 1, or the last one when the job is over.
	Epoch int
	// Epochs is run.epochs.
	Epochs int
	// Rows counts the rows learned from so far, over all epochs.
	Rows int64
	// Loss is the progressive loss of this epoch, or a full-batch method's loss at its last accepted point, which is
	// NaN during its first pass.
	Loss float64 `json:"-"`
	// Pushed counts the bytes of values that workers have pushed so far.
	Pushed int64
	// Pulled counts those that they have pulled.
	Pulled int64
	// Elapsed is the time since the job began, up to its end.
	Elapsed time.Duration
	// Restarts counts the losses of nodes with work, and of stalled workers.
	Restarts int
	// Cause says why the job has failed or was stopped, or is "".
	Cause string
	// Warning names a current risk, such as a lack of checkpoints, or is "".
	Warning string
	// Unsaved is the training time that no checkpoint covers. It is 0 outside of training and without checkpoints.
	Unsaved time.Duration
	// Interval is the time between checkpoints.
	Interval time.Duration
	// Validation is that of the last epoch that was validated, or nil.
	Validation *Validation `json:",omitempty"`
	// Quarantined counts the bad rows that are left out.
	Quarantined int64
	// Stream is nil except for a stream job. It is an artifact.Stream with only its last window, and without offsets,
	// bad rows and rollbacks.
	Stream json.RawMessage `json:",omitempty"`
}

// Status returns the job's current status.
func (m *Machine) Status(now time.Time) Status {
	// A job whose data has been released, or that had ended before a restart, has only its last status left.
	if m.finished.status != nil {
		return *m.finished.status
	}
	if m.over() { // the clock stops at the end
		now = m.times[m.phase]
	}
	m.wait.update(m.takeover) // heartbeats of an idle job do not update it
	s := Status{
		Phase:    m.phase,
		Owner:    m.wait.owner,
		Why:      m.wait.why,
		Since:    elapsed(m.wait.since, now),
		Epochs:   m.job.Run.Epochs,
		Elapsed:  elapsed(m.begun(), now),
		Restarts: m.recovery.restarts,
		Warning:  m.placement.riskWarning(),
		Interval: m.checkpoints.interval(),
	}
	// A store is a place from which nodes read the data. A node says in its heartbeats that it waits for one.
	s.Store = m.members.busyStore(s.Owner)
	if s.Store != "" {
		s.Why += ", and waits for the store: " + s.Store
	}
	if (m.phase == Training || m.phase == Recovering) && m.takeover == nil && s.Owner != clusterOwner {
		// A workflow gives no reason of its own while the job only waits for rounds.
		_, why := m.flow.waitsFor()
		s.InRound = why == "" && m.ranges.moving == nil
	}
	if m.cause != nil {
		s.Cause = m.cause.Error()
	}
	if m.data.plan != nil {
		m.describeRounds(&s, now)
	}
	m.flow.describe(&s, now)
	if m.checkpoints.stopReason != "" && !m.over() {
		s.Stage = StageStopping
	}
	if m.takeover == nil {
		s.Activity = m.activity.describe(&s, now)
	}
	if m.phase == Done || m.phase == Saving {
		s.Progress = new(1.0)
	}
	return s
}

// describeRounds adds what the ranges have reported to the status of a job that has a plan.
func (m *Machine) describeRounds(s *Status, now time.Time) {
	p := m.data.plan
	if m.phase == Training && s.Interval > 0 {
		// savedUntil is the time after which work is in no checkpoint.
		s.Unsaved = now.Sub(m.checkpoints.savedUntil)
	}
	s.Quarantined = m.data.quarantined()
	s.Version = m.ranges.version()
	s.Rounds = p.Rounds
	s.Epoch = min(int(param.Round(s.Version)/p.PerEpoch)+1, s.Epochs)
	// The job ended at an epoch boundary, so no epoch is in progress.
	if m.over() && param.Round(s.Version)%p.PerEpoch == 0 {
		s.Epoch = int(param.Round(s.Version) / p.PerEpoch)
	}
	// All ranges count the same rows and losses. Their Tallies have an entry for each finished epoch. runningLoss is
	// the progressive loss of the current epoch, and lastLoss the loss of the last finished one.
	first := m.ranges.status[0]
	s.Rows = first.Rows
	s.Loss = first.runningLoss()
	// These methods show the last completed epoch. With LossAtEnd the loss is known only then, and a full-batch
	// Optimizer knows only then whether it accepts its step.
	if method := m.job.Method(); method.LossAtEnd || method.Optimizer {
		s.Loss = first.lastLoss()
		if len(first.Tallies) == 0 {
			s.Loss = math.NaN()
		}
	}
	s.Validation = m.ranges.validation
	s.Method = m.job.Method().Title(m.job.Optimizer.Kind)
	s.Pushed, s.Pulled = m.ranges.transferred()
}

// riskWarning returns the warning in the status of a running job, or "".
func (p *Placement) riskWarning() string {
	b := p.checkpoints
	switch {
	case p.over() || p.data.plan == nil:
		return ""
	// offReason says why there are no checkpoints. That is no risk to warn of if the job has asked for none.
	case b.offReason != "" && p.job.Run.Checkpoint.Interval() > 0:
		return "no checkpoints: " + b.offReason
	case b.lastError != "":
		return "the last checkpoint failed: " + b.lastError
	// run.replicas asks for replicas, and there is no second server for them.
	case p.phase == Training && p.lacksServers():
		return noReplicasWarning
	}
	return ""
}

// FailedOnInput reports whether the job failed before training because of its job file or data.
func (m *Machine) FailedOnInput() bool {
	_, trained := m.times[Training]
	// An error is not transient if a retry would meet it again: it is Invalid, Corrupt, Diverged or Full.
	return m.phase == Failed && !trained && !isTransient(m.cause)
}
