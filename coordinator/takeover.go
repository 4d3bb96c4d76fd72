package coordinator

import (
	"cmp"
	"math"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/job/kind"
	"parley/internal/param"
	"parley/internal/plan"
)

// PersistentState is what the coordinator stores about a job so that it can continue after a restart. The
// nodes report everything else when they reconnect (docs/adr/0015-coordinator-state.md).
type PersistentState struct {
	Phase    Phase
	Rules    int `json:",omitempty"` // the training rules of a training job's plan; releases up to 0.3.0 have none
	Era      int
	Servers  []param.NodeID // by range
	Trainers []param.NodeID
	// Copies are the replicas that are ready for failover, by range. They may be stored only by a coordinator that
	// persists the loss of a replica before it sends any order that follows from it, since a stale replica could
	// otherwise be promoted.
	Copies             []ReplicaState  `json:",omitempty"`
	Moving             *RangeMoveState `json:",omitempty"`
	Checkpoints        []Checkpoint
	Off                string // why there are no checkpoints
	Stop               string `json:",omitempty"` // why the job ends with its next checkpoint
	Resume             bool
	From               param.Version `json:",omitempty"` // of the checkpoint that it was resumed from
	Bounds             NodeLimits
	Epochs             int // the number of epochs that have been logged
	Scores             []Score
	Trial              bool            `json:",omitempty"` // the job is in a trial of its search
	FirstFit           *FirstFit       `json:",omitempty"` // the job is in the second fit of data.refit
	Quarantined        bool            `json:",omitempty"` // the bad rows have been logged
	NodeWarnings       []param.Warning `json:",omitempty"`
	Restarts           int
	Repeated           param.Version `json:",omitempty"` // rounds
	Incarnation        int           // how many coordinators the job has had before
	Outlived           param.Version `json:",omitempty"` // the newest checkpoint at the last cluster restart
	Again              int           `json:",omitempty"` // cluster restarts since that checkpoint
	Rewinds, Takeovers RetryCounter  `json:",omitzero"`
	Stream             *StreamState  `json:",omitempty"`
	Started            time.Time     `json:",omitzero"` // as in lifecycle; 0.2.1 has only Times
	// Times says when the phases of the job began.
	Times  map[Phase]time.Time
	Timing *Timing      `json:",omitempty"` // set once the job is over, like the fields below
	Slices []TimeSlice  `json:",omitempty"`
	Lanes  Lanes        `json:",omitzero"`
	Stalls []PhaseStart `json:",omitempty"` // recoveryStats.phases
	Last   *Status      `json:",omitempty"`
	Loss   uint64       `json:",omitempty"` // the bits of Last.Loss, since JSON has no infinity
}

// RangeMoveState is the persisted form of a range move in progress.
type RangeMoveState struct {
	Range param.RangeID
	To    param.NodeID
	There bool `json:",omitempty"` // it has arrived, but workers have not been rerouted
}

// finishedJob is the stored status of a job that had ended before the coordinator restarted.
type finishedJob struct {
	timing *Timing
	status *Status
	slices []TimeSlice
	lanes  Lanes
}

// NodeInventory lists the ranges and workers that a node still has from an earlier session. Nodes report it
// to a coordinator that takes the job over.
type NodeInventory struct {
	Any      bool // the node has state of the job
	Era      int
	Ranges   []param.RangeID // the IDs of its ranges and replicas
	Prepared bool
	Workers  []WorkerStatus
}

// State returns the state to persist.
func (m *Machine) State() PersistentState {
	r, b, c := m.ranges, m.checkpoints, m.recovery
	s := PersistentState{
		Phase: m.phase, Incarnation: m.incarnation, Quarantined: m.quarantineLogged, Started: m.started, Times: m.times,
		NodeWarnings: m.nodeWarnings,
		Trainers:     m.placement.trainers(), Bounds: m.placement.bounds,
		Era: r.era, Servers: r.servers, Copies: r.replicaStates(), Epochs: r.epochs,
		Checkpoints: b.done, Off: b.off, Stop: b.stopReason, Resume: b.resume, From: b.from,
		Restarts: c.restarts, Repeated: c.repeated, Outlived: c.outlived, Again: c.again, Rewinds: c.rollbacks, Takeovers: c.takeovers,
	}
	if v := r.moving; v != nil {
		s.Moving = &RangeMoveState{Range: v.id, To: v.to, There: v.there}
	}
	m.flow.persist(&s)
	if m.over() { // while the job runs, these change too often to persist
		timing, last := m.Timing(), m.Status(m.now)
		s.Timing, s.Last, s.Loss = &timing, &last, math.Float64bits(last.Loss)
		timeline := m.Timeline(m.now)
		s.Slices, s.Lanes, s.Stalls = timeline.Slices, timeline.Lanes, c.phases
	}
	return s
}

// termBits is the width of the counter in a term. The upper bits hold the coordinator's incarnation, so that terms
// increase across restarts without being persisted.
const termBits = 32

// Recover returns the machine of a job whose coordinator was restarted. The machine waits
// for the nodes to tell what they have of the job, and continues with that. If training
// had not begun, or was that of a trial, the job starts over. If no node has anything of it, the whole cluster
// was restarted, and the job goes back to its last checkpoint. A job in the queue stays there.
func Recover(id param.JobID, j *job.Job, hooks kind.Hooks, limits Limits, now time.Time, s PersistentState, train, test *plan.Manifest) *Machine {
	return recoverWith(id, j, hooks, limits, now, s, jobData{train: train, test: test})
}

// recoverWith is Recover for data that may have a plan already.
func recoverWith(id param.JobID, j *job.Job, hooks kind.Hooks, limits Limits, now time.Time, s PersistentState, data jobData) *Machine {
	m := New(id, j, hooks, limits, now)
	m.started = cmp.Or(s.Started, s.Times[Waiting])
	m.placement.bounds = s.Bounds
	m.incarnation, m.quarantineLogged = s.Incarnation+1, s.Quarantined
	m.nodeWarnings = s.NodeWarnings
	b := m.checkpoints
	b.resume, b.from = s.Resume, s.From
	b.stopReason, b.asked = s.Stop, now
	m.recovery.recoveryStats = recoveryStats{restarts: s.Restarts, repeated: s.Repeated, outlived: s.Outlived, again: s.Again,
		rollbacks: s.Rewinds, takeovers: s.Takeovers}
	mode := m.flow.reload(s, data)
	if s.Phase == Queued { // no node has any of its state
		m.enter(Queued)
		m.times = s.Times
		return m
	}
	m.takeover = &coordinatorTakeover{jobParts: m.jobParts, mode: mode, until: now.Add(limits.Takeover), soon: now.Add(limits.Return), leftIn: s.Phase,
		held: map[param.NodeID]NodeInventory{}}
	if mode != adoptWork {
		return m
	}
	m.enter(s.Phase)
	m.times = s.Times
	m.planner.partition(param.Term(m.incarnation) << termBits)
	others := m.ranges.reload(s)
	m.takeover.nodes = slices.Concat(s.Servers, s.Trainers, others)
	b.done, b.off, b.kept = s.Checkpoints, s.Off, now
	b.probeWritten, b.stale = true, true
	m.recovery.lose(now)
	return m
}

// Restart returns a new machine for the same job, as if the coordinator had been restarted.
func (m *Machine) Restart(now time.Time) *Machine {
	j := cmp.Or(m.restartJob, m.job)
	if m.submitted.Data.Refits() { // the second fit must not inherit the settings that were chosen for the first
		j = m.submitted
	}
	next := recoverWith(m.id, j, m.hooks, m.limits, now, m.State(), m.data)
	next.planner.chosen = m.planner.chosen
	// The previous takeover never finished, so it counts as a failed attempt.
	if t := m.takeover; t != nil && next.recovery.countTakeover(t, next.recovery.takeovers.Version) {
		next.takeover = nil
	}
	return next
}

// TakingOver reports whether the machine expects a NodeInventory from each node.
func (m *Machine) TakingOver() bool { return m.takeover != nil }

// Absent returns the nodes that the machine waits for while it takes the job over.
func (m *Machine) Absent() []param.NodeID {
	if m.takeover == nil {
		return nil
	}
	return m.takeover.absent()
}

// Gone tells the machine that one of the Absent nodes is dead.
func (m *Machine) Gone(now time.Time, node param.NodeID) {
	if slices.Contains(m.Absent(), node) {
		m.now = now
		m.takeover.held[node] = NodeInventory{}
		m.advance()
	}
}

// Ended returns a machine that only reports the status of a job that had ended before the restart.
func Ended(id param.JobID, j *job.Job, limits Limits, s PersistentState) *Machine {
	m := New(id, j, nil, limits, s.Times[s.Phase])
	m.enter(s.Phase)
	m.times = s.Times
	m.recovery.restarts, m.recovery.phases = s.Restarts, s.Stalls
	m.finished = finishedJob{s.Timing, s.Last, s.Slices, s.Lanes}
	m.started = cmp.Or(s.Started, s.Times[Waiting])
	if s.Last != nil {
		s.Last.Loss = math.Float64frombits(s.Loss)
	}
	return m
}

// reload restores the stored placement, and returns the nodes that have replicas or are receiving a range.
func (r *rangeSet) reload(s PersistentState) (others []param.NodeID) {
	r.servers, r.era, r.epochs = s.Servers, s.Era, s.Epochs
	for i, c := range s.Copies {
		r.replicas[i] = replica{node: c.Node, view: c.View, ready: c.Node != ""}
		if c.Node != "" {
			others = append(others, c.Node)
		}
	}
	if v := s.Moving; v != nil {
		r.moving = &rangeMove{id: v.Range, from: s.Servers[v.Range], to: v.To, began: r.now, there: v.There}
		others = append(others, v.To)
	}
	return others
}
