package coordinator

// This file lets a job outlive its coordinator. The driver stores Machine.State, and a restarted or newly elected
// coordinator passes it to Recover. The new machine then waits for the nodes, and adopt.go continues from what they
// report.
//
// This is called a takeover. The workflow chooses its mode: with adoptWork the workers and ranges stay where they are,
// with startOver the job begins again, and with replayLog a stream job continues from its checkpoints. The manifests,
// which describe the datasets, are stored apart from the state. A trial is one training run of the job's search for
// hyperparameters (trials.go). The Timeline, with its slices of time and a lane for each node, is for the charts of the
// job's web page.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// PersistentState is what the coordinator stores about a job so that it can continue after a restart. The nodes report
// everything else when they reconnect (docs/adr/0015-coordinator-state.md). It is stored as JSON, so the names of the
// fields must not change.
type PersistentState struct {
	// Phase is the one that the job was in.
	Phase Phase
	// Rules is the version of the training rules under which a training job's plan was made. Releases up
	// to 0.3.0 have stored none.
	Rules int `json:",omitempty"`
	// Era counts how often the ranges have been made anew.
	Era int64
	// Servers has the server of each range.
	Servers []param.NodeID
	// Trainers are those that could host workers. The next coordinator waits for them.
	Trainers []param.NodeID
	// Copies are the replicas that are ready for failover, by range. They may be stored only by a coordinator that
	// persists the loss of a replica before it sends any order that follows from it, since a stale replica could
	// otherwise be promoted.
	Copies []ReplicaState `json:",omitempty"`
	// Moving is nil unless a range was moving.
	Moving *RangeMoveState `json:",omitempty"`
	// Checkpoints are the complete ones, oldest first.
	Checkpoints []Checkpoint
	// Off says why there are no checkpoints, or is "".
	Off string
	// Stop says why the job ends with its next checkpoint, or is "".
	Stop string `json:",omitempty"`
	// Resume says that the job begins with the last checkpoint at its location.
	Resume bool
	// From is the version of the checkpoint that it was resumed from.
	From param.Version `json:",omitempty"`
	// Bounds limits its nodes.
	Bounds NodeLimits
	// Epochs is the number of epochs that have been logged.
	Epochs int
	// Scores are the validation scores so far, of its epochs or of its trials.
	Scores []Score
	// Trial says that the job is in a trial of its search.
	Trial bool `json:",omitempty"`
	// FirstFit is nil unless the job is in the second fit of data.refit, which trains again on all rows. It has the
	// results of the first.
	FirstFit *FirstFit `json:",omitempty"`
	// Quarantined says that the bad rows have been logged.
	Quarantined bool `json:",omitempty"`
	// NodeWarnings are those that nodes have sent in a parleyv1.Remark.
	NodeWarnings []param.Warning `json:",omitempty"`
	// Restarts counts the losses of nodes with work, and of stalled workers.
	Restarts int
	// Repeated counts the rounds that rollbacks have repeated.
	Repeated param.Version `json:",omitempty"`
	// Incarnation is the number of coordinators that the job has had before.
	Incarnation int
	// Outlived is the version of the newest checkpoint at the last restart of the whole cluster. A newer checkpoint
	// shows that the job has made progress since.
	Outlived param.Version `json:",omitempty"`
	// Again counts such restarts since that checkpoint. The job may be their cause, so it fails after more than
	// maxClusterRestarts (3).
	Again int `json:",omitempty"`
	// Rewinds counts the rollbacks to the same checkpoint. A RetryCounter has a point of the job and the number of
	// interruptions there. It starts again at any other point, and the job fails when it reaches maxRetries (10).
	Rewinds RetryCounter `json:",omitzero"`
	// Takeovers counts the takeovers at the same version.
	Takeovers RetryCounter `json:",omitzero"`
	// Stream is nil except for a stream job that has not ended.
	Stream *StreamState `json:",omitempty"`
	// Started is when the job first left the queue. Release 0.2.1 has stored only Times.
	Started time.Time `json:",omitzero"`
	// Times says when the phases of the job began.
	Times map[Phase]time.Time
	// Timing is set once the job is over, like all fields below.
	Timing *Timing `json:",omitempty"`
	// Slices are those of its Timeline.
	Slices []TimeSlice `json:",omitempty"`
	// Lanes are those of its Timeline.
	Lanes Lanes `json:",omitzero"`
	// Stalls are the beginnings and ends of its recoveries, for the Timeline.
	Stalls []PhaseStart `json:",omitempty"`
	// Last is its final status.
	Last *Status `json:",omitempty"`
	// Loss has the bits of Last.Loss, since JSON has no infinity.
	Loss uint64 `json:",omitempty"`
}

// RangeMoveState is the persisted form of a range move in progress.
type RangeMoveState struct {
	// Range is the one that moves.
	Range param.RangeID
	// To is its new server.
	To param.NodeID
	// There says that it has arrived, but workers have not been rerouted.
	There bool `json:",omitempty"`
}

// finishedJob has the final figures of a job that had ended before the coordinator restarted, or whose data is
// released. The Machine returns those that are set instead of computing them.
type finishedJob struct {
	// timing is the result of Machine.Timing. Only Ended sets it.
	timing *Timing
	// status is the result of Machine.Status.
	status *Status
	// slices are those of the Timeline.
	slices []TimeSlice
	// lanes are those of the Timeline.
	lanes Lanes
}

// State returns the state to persist.
func (m *Machine) State() PersistentState {
	r := m.ranges
	b := m.checkpoints
	c := m.recovery
	s := PersistentState{
		Phase:        m.phase,
		Incarnation:  m.incarnation,
		Quarantined:  m.quarantineLogged,
		Started:      m.started,
		Times:        m.times,
		NodeWarnings: m.nodeWarnings,
		Trainers:     m.placement.trainers(),
		Bounds:       m.placement.bounds,
		Era:          r.era,
		Servers:      r.servers,
		Copies:       r.replicaStates(),
		Epochs:       r.loggedEpochs,
		Checkpoints:  b.complete,
		Off:          b.offReason,
		Stop:         b.stopReason,
		Resume:       b.resume,
		From:         b.resumedFrom,
		Restarts:     c.restarts,
		Repeated:     c.repeated,
		Outlived:     c.checkpointAtRestart,
		Again:        c.clusterRestarts,
		Rewinds:      c.rollbacks,
		Takeovers:    c.takeovers,
	}
	if v := r.moving; v != nil {
		s.Moving = &RangeMoveState{Range: v.id, To: v.to, There: v.arrived}
	}
	m.flow.persist(&s)
	if m.over() { // while the job runs, these change too often to persist
		timing := m.Timing()
		last := m.Status(m.now)
		s.Timing = &timing
		s.Last = &last
		s.Loss = math.Float64bits(last.Loss)
		timeline := m.Timeline(m.now)
		s.Slices = timeline.Slices
		s.Lanes = timeline.Lanes
		s.Stalls = c.stallPhases
	}
	return s
}

// termBits is the width of the counter in a term. The upper bits hold the coordinator's incarnation, so that terms
// increase across restarts without being persisted.
const termBits = 32

// Recover returns the machine of a job whose coordinator was restarted. The machine waits for the nodes to tell what
// they have of the job, and continues with that. If training had not begun, or was that of a trial, the job starts
// over. If no node has anything of it, the whole cluster was restarted, and the job goes back to its last checkpoint. A
// job in the queue stays there. It waits for limits.Takeover (by default 6 s) at most, or for limits.Return (1 s) if
// replicas can stand in for all absent nodes.
func Recover(id param.JobID, j *job.Job, hooks kind.Hooks, limits Limits, now time.Time, s PersistentState,
	train, test *plan.Manifest) *Machine {
	return recoverWith(id, j, hooks, limits, now, s, jobData{train: train, test: test})
}

// recoverWith is Recover for data that may have a plan already.
func recoverWith(id param.JobID, j *job.Job, hooks kind.Hooks, limits Limits, now time.Time, s PersistentState,
	data jobData) *Machine {
	m := New(id, j, hooks, limits, now)
	m.started = cmp.Or(s.Started, s.Times[Waiting])
	m.placement.bounds = s.Bounds
	m.incarnation = s.Incarnation + 1
	m.quarantineLogged = s.Quarantined
	m.nodeWarnings = s.NodeWarnings
	b := m.checkpoints
	b.resume = s.Resume
	b.resumedFrom = s.From
	b.stopReason = s.Stop
	b.stopAskedAt = now
	m.recovery.recoveryStats = recoveryStats{
		restarts:            s.Restarts,
		repeated:            s.Repeated,
		checkpointAtRestart: s.Outlived,
		clusterRestarts:     s.Again,
		rollbacks:           s.Rewinds,
		takeovers:           s.Takeovers,
	}
	// The workflow restores its own part of the state, and chooses the mode of the takeover.
	mode := m.flow.reload(s, data)
	if s.Phase == Queued { // no node has any of its state
		m.enter(Queued)
		m.times = s.Times
		return m
	}
	m.takeover = &coordinatorTakeover{
		jobParts:      m.jobParts,
		mode:          mode,
		deadline:      now.Add(limits.Takeover),
		earlyDeadline: now.Add(limits.Return),
		leftIn:        s.Phase,
		inventories:   map[param.NodeID]*parleyv1.Holding{},
	}
	if mode != adoptWork {
		return m
	}
	m.enter(s.Phase)
	m.times = s.Times
	// This creates the coordinator's view of the ranges and the workers, with the lowest term that it may give out.
	m.planner.partition(param.Term(m.incarnation) << termBits)
	others := m.ranges.reload(s)
	m.takeover.nodes = slices.Concat(s.Servers, s.Trainers, others)
	b.complete = s.Checkpoints
	b.offReason = s.Off
	// Work after savedUntil is in no checkpoint. That time is not stored, so it is counted from the takeover.
	b.savedUntil = now
	// The probe file, by which servers verify that they share the checkpoint location, is that of an earlier
	// coordinator, and may be gone.
	b.probeWritten = true
	b.probeInherited = true
	// The job counts as stalled from now on, as in the recovery from any other failure.
	m.recovery.beginStall(now)
	return m
}

// Restart returns a new machine for the same job, as if the coordinator had been restarted.
func (m *Machine) Restart(now time.Time) *Machine {
	// restartJob is the job from before the settings were chosen that must be derived again, or nil.
	j := cmp.Or(m.restartJob, m.job)
	if m.submitted.Data.Refits() { // the second fit must not inherit the settings that were chosen for the first
		j = m.submitted
	}
	next := recoverWith(m.id, j, m.hooks, m.limits, now, m.State(), m.data)
	// chosen lists the settings that were chosen automatically. It is not part of the PersistentState.
	next.planner.chosen = m.planner.chosen
	// The previous takeover never finished, so it counts as a failed attempt. countTakeover fails the job after too
	// many attempts at one version and then returns true, which leaves nothing to take over.
	if t := m.takeover; t != nil && next.recovery.countTakeover(t, next.recovery.takeovers.Version) {
		next.takeover = nil
	}
	return next
}

// TakingOver reports whether the machine expects a parleyv1.Holding from each node, which is nil for one that has
// nothing of the job.
func (m *Machine) TakingOver() bool { return m.takeover != nil }

// Absent returns the nodes that the machine waits for while it takes the job over.
func (m *Machine) Absent() []param.NodeID {
	if m.takeover == nil {
		return nil
	}
	return m.takeover.absent()
}

// Gone tells the machine that one of the Absent nodes is dead. It counts as having reported that it holds nothing, so
// the takeover need not wait for it.
func (m *Machine) Gone(now time.Time, node param.NodeID) {
	if slices.Contains(m.Absent(), node) {
		m.now = now
		m.takeover.inventories[node] = nil
		m.advance()
	}
}

// Ended returns a machine that only reports the status of a job that had ended before the restart.
func Ended(id param.JobID, j *job.Job, limits Limits, s PersistentState) *Machine {
	m := New(id, j, nil, limits, s.Times[s.Phase])
	m.enter(s.Phase)
	m.times = s.Times
	m.recovery.restarts = s.Restarts
	m.recovery.stallPhases = s.Stalls
	m.finished = finishedJob{s.Timing, s.Last, s.Slices, s.Lanes}
	m.started = cmp.Or(s.Started, s.Times[Waiting])
	if s.Last != nil {
		s.Last.Loss = math.Float64frombits(s.Loss)
	}
	return m
}

// reload restores the stored placement, and returns the nodes that have replicas or are receiving a range.
func (r *rangeSet) reload(s PersistentState) (others []param.NodeID) {
	r.servers = s.Servers
	r.era = s.Era
	r.loggedEpochs = s.Epochs
	for i, c := range s.Copies {
		// Node is empty for a range without a ready replica. View numbers the successive replicas of a range, so that
		// late responses of an earlier one are ignored.
		r.replicas[i] = replica{node: c.Node, view: c.View, ready: c.Node != ""}
		if c.Node != "" {
			others = append(others, c.Node)
		}
	}
	if v := s.Moving; v != nil {
		r.moving = &rangeMove{id: v.Range, from: s.Servers[v.Range], to: v.To, began: r.now, arrived: v.There}
		others = append(others, v.To)
	}
	return others
}
