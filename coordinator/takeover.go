package coordinator

import (
	"math"
	"slices"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
)

// State is what a coordinator remembers of a job, so that it can continue the job after a
// restart. The nodes tell everything else when they register again
// (docs/adr/0015-coordinator-state.md).
type State struct {
	Phase    Phase
	Era      int
	Servers  []param.NodeID // by range
	Trainers []param.NodeID
	// Copies of the ranges that could take over. A coordinator that does not write down a copy's end before
	// anybody acts on it leaves them out.
	Copies             []Standby `json:",omitempty"`
	Moving             *Moving   `json:",omitempty"`
	Checkpoints        []Checkpoint
	Off                string // why there are no checkpoints
	Stop               string `json:",omitempty"` // why the job ends with its next checkpoint
	Resume             bool
	From               param.Version `json:",omitempty"` // of the checkpoint that it was resumed from
	Bounds             Bounds
	Epochs             int // for how many epochs there was an event
	Scores             []Score
	Trial              bool `json:",omitempty"` // the job is in a trial of its search
	Restarts           int
	Repeated           param.Version `json:",omitempty"` // rounds
	Incarnation        int           // how many coordinators the job has had before
	Outlived           param.Version `json:",omitempty"` // of the newest checkpoint when the whole cluster was restarted last
	Again              int           `json:",omitempty"` // how often that was since there was a newer one
	Rewinds, Takeovers Repeats       `json:",omitzero"`
	// Times says when the phases of the job began.
	Times  map[Phase]time.Time
	Timing *Timing `json:",omitempty"` // where the time went, of a job that is over
	Last   *Status `json:",omitempty"` // the status of a job that is over
	Loss   uint64  `json:",omitempty"` // the bits of the loss in Last: it may be infinite, and JSON knows no such number
}

// Moving is a range on its way to another server.
type Moving struct {
	Range param.RangeID
	To    param.NodeID
	There bool `json:",omitempty"` // it has arrived, and no worker has heard of that
}

// past is what a restarted coordinator knows of a job that was over before.
type past struct {
	timing *Timing
	status *Status
}

// Held is what a node has of a job when it registers: work of an earlier session. Nodes
// tell it to a coordinator that takes the job over.
type Held struct {
	Any      bool // it has something
	Era      int
	Ranges   []param.RangeID // that are in service here, and copies, by their numbers
	Prepared bool
	Workers  []WorkerStatus
}

// State returns what is to be remembered.
func (m *Machine) State() State {
	s := State{Phase: m.phase, Era: m.ranges.era, Servers: m.ranges.servers, Trainers: m.trainers(), Copies: m.ranges.standbys(), Moving: m.ranges.moves(), Checkpoints: m.backup.done, Off: m.backup.off, Stop: m.backup.stop, Resume: m.backup.resume, From: m.backup.from,
		Bounds: m.bounds, Epochs: m.ranges.epochs, Scores: m.scores(), Trial: m.inTrial(), Restarts: m.recovery.restarts, Repeated: m.recovery.repeated, Incarnation: m.incarnation, Outlived: m.recovery.outlived, Again: m.recovery.again, Rewinds: m.recovery.rewinds, Takeovers: m.recovery.takeovers, Times: m.times}
	if m.over() { // while it runs they change all the time
		timing, last := m.Timing(), m.Status(m.now)
		s.Timing, s.Last, s.Loss = &timing, &last, math.Float64bits(last.Loss)
	}
	return s
}

// termBits is the number of the lower bits of a term, which the coordinator counts. The upper
// bits have its incarnation. So after a restart all new terms are above the old ones, although
// nobody has written those down.
const termBits = 32

// Recover returns the machine of a job whose coordinator was restarted. The machine waits
// for the nodes to tell what they have of the job, and continues with that. If training
// had not begun, or was that of a trial, the job starts over. If no node has anything of it, the whole cluster
// was restarted, and the job goes back to its last checkpoint. A job in the queue stays there.
func Recover(id param.JobID, j *job.Job, limits Limits, now time.Time, s State, train, test *plan.Manifest) *Machine {
	m := New(id, j, limits, now)
	m.bounds, m.incarnation = s.Bounds, s.Incarnation+1
	m.backup.resume, m.backup.from, m.backup.stop, m.backup.asked = s.Resume, s.From, s.Stop, now
	m.recovery.restarts, m.recovery.repeated, m.recovery.outlived, m.recovery.again = s.Restarts, s.Repeated, s.Outlived, s.Again
	m.recovery.rewinds, m.recovery.takeovers = s.Rewinds, s.Takeovers
	if s.Phase == Queued { // nobody has anything of it
		m.enter(Queued)
		m.times = s.Times
		return m
	}
	m.takeover = &takeover{until: now.Add(limits.Takeover), soon: now.Add(limits.Return), phase: s.Phase, held: map[param.NodeID]Held{}}
	if train == nil || s.Trial || !slices.Contains([]Phase{Training, Recovering, Evaluating, Saving}, s.Phase) {
		m.takeover.early = true
		return m
	}
	m.takeover.nodes = slices.Concat(s.Servers, s.Trainers)
	for _, c := range s.Copies {
		if c.Node != "" {
			m.takeover.nodes = append(m.takeover.nodes, c.Node)
		}
	}
	m.enter(s.Phase)
	m.times = s.Times
	m.data = data{train: train, test: test, plan: m.complete(m.shape(train))}
	m.searchFrom(s.Scores)
	m.divide(len(m.data.plan.Ranges), m.job.Run.Workers, param.Term(m.incarnation)<<termBits)
	m.ranges.servers, m.ranges.era, m.ranges.epochs = s.Servers, s.Era, s.Epochs
	m.ranges.view = param.View(m.incarnation * copiesEach) // copies of before may still be there
	if v := s.Moving; v != nil {
		m.ranges.moving = &move{id: v.Range, from: s.Servers[v.Range], to: v.To, began: now, there: v.There}
		m.takeover.nodes = append(m.takeover.nodes, v.To)
	}
	for i, c := range s.Copies {
		m.ranges.copies[i] = copied{node: c.Node, view: c.View, ready: c.Node != ""}
	}
	m.backup.done, m.backup.off, m.backup.token, m.backup.kept = s.Checkpoints, s.Off, true, now
	m.backup.stale = true
	m.judge.restore(s.Scores, param.Version(m.data.plan.Rounds))
	m.recovery.lose(now)
	return m
}

// Return returns the machine of the same job under a coordinator that was away for a while.
func (m *Machine) Return(now time.Time) *Machine {
	j := m.job
	if m.trials.open != nil {
		j = m.trials.open.Job
	}
	next := Recover(m.id, j, m.limits, now, m.State(), m.data.train, m.data.test)
	next.chosen = m.chosen
	if t := m.takeover; t != nil && next.repeatTakeover(t, next.recovery.takeovers.Version) { // the last one never ended
		next.takeover = nil
	}
	return next
}

// TakingOver reports whether the machine wants to hear what nodes have of the job.
func (m *Machine) TakingOver() bool { return m.takeover != nil }

// Absent returns the nodes that the machine waits for while it takes the job over.
func (m *Machine) Absent() []param.NodeID {
	if m.takeover == nil {
		return nil
	}
	return m.takeover.absent()
}

// Gone says that one of them has died.
func (m *Machine) Gone(now time.Time, node param.NodeID) {
	if slices.Contains(m.Absent(), node) {
		m.now = now
		m.takeover.held[node] = Held{}
		m.advance()
	}
}

// Ended returns the machine of a job that was over when the coordinator was
// restarted. It is for its status alone.
func Ended(id param.JobID, j *job.Job, limits Limits, s State) *Machine {
	m := New(id, j, limits, s.Times[s.Phase])
	m.enter(s.Phase)
	m.times, m.recovery.restarts, m.past = s.Times, s.Restarts, past{s.Timing, s.Last}
	if s.Last != nil {
		s.Last.Loss = math.Float64frombits(s.Loss)
	}
	return m
}
