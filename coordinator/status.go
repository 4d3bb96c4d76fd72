package coordinator

import (
	"encoding/json"
	"math"
	"time"

	"parley/internal/param"
)

// Status is the state and progress of a job, as shown to users.
type Status struct {
	Outlook
	Activity *JobActivity `json:"-"`          // nil unless the job is at work
	Method   string       `json:",omitempty"` // the optimizer or training method, once it is chosen
	Phase    Phase
	Owner    string // the node or nodes that are waited for
	Why      string
	Store    string `json:",omitempty"` // why the owner is blocked on a data store, if it is
	InRound  bool   `json:",omitempty"` // the job only waits for its nodes to train or restore a round
	Since    time.Duration
	Version  param.Version
	Rounds   param.Round
	Epoch    int // the current one, from 1; the last one when the job is over
	Epochs   int
	Rows     int64   // learned from so far
	Loss     float64 `json:"-"` // the progressive loss of this epoch, or a full-batch method's loss at its last accepted point
	Pushed   int64   // bytes of values so far
	Pulled   int64
	Elapsed  time.Duration // since it began, to its end
	Restarts int
	Cause    string
	Warning  string
	// Unsaved is the training time that no checkpoint covers. It is 0 outside of training and
	// without checkpoints. Interval is the time between checkpoints.
	Unsaved     time.Duration
	Interval    time.Duration
	Validation  *Validation     `json:",omitempty"` // of the last epoch that was validated, or nil
	Quarantined int64           // rows
	Stream      json.RawMessage `json:",omitempty"` // of a stream job: artifact.Stream, with its last window and without offsets and rows
}

// Status returns the job's current status.
func (m *Machine) Status(now time.Time) Status {
	if m.finished.status != nil {
		return *m.finished.status
	}
	if m.over() { // the clock stops at the end
		now = m.times[m.phase]
	}
	m.wait.update(m.takeover) // heartbeats of an idle job do not update it
	s := Status{Phase: m.phase, Owner: m.wait.owner, Why: m.wait.why, Since: elapsed(m.wait.since, now),
		Epochs: m.job.Run.Epochs, Elapsed: elapsed(m.begun(), now), Restarts: m.recovery.restarts, Warning: m.placement.riskWarning(), Interval: m.checkpoints.interval()}
	if s.Store = m.members.busyStore(s.Owner); s.Store != "" {
		s.Why += ", and waits for the store: " + s.Store
	}
	if (m.phase == Training || m.phase == Recovering) && m.takeover == nil && s.Owner != cluster {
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
		s.Unsaved = now.Sub(m.checkpoints.kept)
	}
	s.Quarantined = m.data.quarantined()
	s.Version, s.Rounds = m.ranges.version(), p.Rounds
	s.Epoch = min(int(param.Round(s.Version)/p.PerEpoch)+1, s.Epochs)
	// The job ended at an epoch boundary, so no epoch is in progress.
	if m.over() && param.Round(s.Version)%p.PerEpoch == 0 {
		s.Epoch = int(param.Round(s.Version) / p.PerEpoch)
	}
	first := m.ranges.status[0]
	s.Rows, s.Loss = first.Rows, first.runningLoss()
	// Report the last completed epoch: whether a step is accepted is known only at the end of its epoch.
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
	case b.off != "" && p.job.Run.Checkpoint.Interval() > 0: // else the job wants none, as the trials of a search
		return "no checkpoints: " + b.off
	case b.failed != "":
		return "the last checkpoint failed: " + b.failed
	case p.phase == Training && p.lacksServers():
		return noReplicasWarning
	}
	return ""
}

// FailedOnInput reports whether the job failed before training because of its job file or data.
func (m *Machine) FailedOnInput() bool {
	_, trained := m.times[Training]
	return m.phase == Failed && !trained && !isTransient(m.cause)
}
