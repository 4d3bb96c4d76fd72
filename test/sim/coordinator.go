package sim

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"parley/coordinator"
	"parley/coordinator/reachability"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/process/panics"
)

// coordinatorNode is a simulated coordinator. There is one leader at a time, but a deposed leader may not
// notice for a while. The next leader continues from the state that the last one persisted.
type coordinatorNode struct {
	world    *World
	member   int // of the Raft group
	machine  *coordinator.Machine
	open     bool // its process is alive, and it believes that it is the leader
	sessions map[param.NodeID]*session
	links    *reachability.Table
	orders   []coordinator.Order // not sent yet: they may wait until what has led to them is persisted
	writing  bool
	bound    bool   // orders wait for what is being written
	wrote    []byte // what it has written last
}

// CoordinatorGroup is a group of coordinators that replicate the job's state. It announces its leader with
// World.Lead.
type CoordinatorGroup interface {
	// Commit replicates the state of the leading member, and calls done once a majority has stored it.
	Commit(member int, state []byte, done func())
}

// Lead announces that a member of the Raft group becomes the leader with the given state, or steps down.
func (w *World) Lead(member int, leads bool, state []byte) {
	if leads {
		w.written = state
		w.startCoordinator(member)
		return
	}
	if o := w.leader; o != nil && o.member == member {
		o.open = false
	}
}

// startCoordinator has a coordinator begin, with a new job or with what is persisted.
func (w *World) startCoordinator(member int) {
	o := &coordinatorNode{world: w, member: member, open: true, sessions: map[param.NodeID]*session{}}
	o.links = reachability.New("coordinator")
	if w.written == nil {
		o.machine = coordinator.New("job", w.config.Job, nil, limits, w.clock())
		if w.config.Force {
			o.machine.RestartStream()
		}
	} else {
		var s coordinator.PersistentState
		if err := json.Unmarshal(w.written, &s); err != nil {
			panic(err)
		}
		o.machine = coordinator.Recover("job", w.config.Job, nil, limits, w.clock(), s, w.manifest, nil)
	}
	w.leader = o
	for _, n := range w.nodes {
		w.After(w.UpTo(detection), n.register)
	}
	o.tick()
}

// replaceCoordinator ends the coordinator that leads, or only lets another one take its place.
func (w *World) replaceCoordinator(dies bool) {
	o := w.leader
	if !o.open || w.replacing {
		return
	}
	w.Faults.Coordinators++
	w.replacing = true
	if dies {
		w.Tell("the coordinator dies")
		o.open = false
	} else {
		w.After(w.UpTo(2*time.Second), func() { o.open = false })
		w.Tell("the coordinator is replaced, and does not know it")
	}
	w.After(detection+w.UpTo(time.Second), func() {
		w.replacing = false
		w.startCoordinator(0)
	})
}

// tick tells the machine the time, and which of the nodes are dead that it waits for.
func (o *coordinatorNode) tick() {
	if !o.open {
		return
	}
	w := o.world
	o.reviewLinks()
	o.machine.Tick(w.clock())
	for _, name := range o.machine.Absent() {
		if n := w.find(name); !n.alive {
			o.machine.Gone(w.clock(), name)
		}
	}
	if w.result != nil && w.config.Job.Run.Until == job.UntilForever && o.machine.State().Stop == "" {
		o.machine.Stop(w.clock(), "all rows are published")
	}
	o.route()
	w.After(w.period(100*time.Millisecond), o.tick)
}

// step gives the machine the answer of a node.
func (o *coordinatorNode) step(from param.NodeID, a coordinator.Response) {
	if scanned, ok := a.(coordinator.ScanResponse); ok {
		o.world.manifest = scanned.Train
	}
	o.machine.Step(o.world.clock(), from, a)
	o.route()
}

// leave ends the session of a node that is lost, if there is one.
func (o *coordinatorNode) leave(n *node, reason string) {
	if o.open && o.sessions[n.name] != nil {
		delete(o.sessions, n.name)
		o.links.Leave(n.name)
		o.machine.Leave(o.world.clock(), n.name, reason)
		o.route()
	}
}

// route takes the machine's orders and events.
func (o *coordinatorNode) route() {
	// Keep the plan for the nodes: an order may reach one after a new leader, which has no plan yet, took over.
	if w := o.world; w.planned == nil {
		w.planned = o.machine.Plan()
	}
	if o.world.config.Observed {
		o.observe()
	}
	orders, events := o.machine.TakeOutput()
	if o.world.leader == o {
		for _, e := range events {
			o.world.countEvent(e)
		}
	}
	o.orders = append(o.orders, orders...)
	if o.world.config.successors() {
		o.write()
	}
	if !o.mustPersistFirst() {
		o.send(len(o.orders))
	}
}

// observe asks the machine all that the status routes ask.
func (o *coordinatorNode) observe() {
	m, now := o.machine, o.world.clock()
	s := m.Status(now)
	if over, _ := m.Ended(); !over && s.Why == "" {
		panic("the status does not say what the job waits for in the phase " + s.Phase)
	}
	m.StreamDetails()
	m.Placement().Holdings()
	m.Timeline(now)
	m.Timing()
}

// mustPersistFirst reports whether the orders wait until the state that led to them is persisted.
func (o *coordinatorNode) mustPersistFirst() bool {
	waits := func(x coordinator.Order) bool { return x.Binding() || x.Durable() || x.AfterScores }
	return o.world.config.successors() && (o.bound || slices.ContainsFunc(o.orders, waits))
}

// write persists the machine's state, and then sends the orders that wait for that.
func (o *coordinatorNode) write() {
	if o.writing {
		return
	}
	state := panics.Must(json.Marshal(o.machine.State()))
	if bytes.Equal(state, o.wrote) {
		o.send(len(o.orders))
		return
	}
	w, orders := o.world, 0
	o.writing = true
	o.bound = o.mustPersistFirst()
	if o.bound {
		orders = len(o.orders)
	}
	w.persist(o, state, func() {
		o.writing, o.bound = false, false
		o.wrote = state
		if o.open {
			o.send(orders)
			o.route()
		}
	})
}

// persist replicates a state to the other coordinators, and then calls done.
func (w *World) persist(o *coordinatorNode, state []byte, done func()) {
	if w.group != nil {
		w.group.Commit(o.member, state, done)
		return
	}
	w.After(w.UpTo(20*time.Millisecond), func() {
		// A replaced coordinator's write is lost, and a dead one's may be.
		if w.leader == o && (o.open || w.Chance(0.5)) {
			w.written = state
			done()
		}
	})
}

// send sends the first orders of those that wait.
func (o *coordinatorNode) send(n int) {
	orders := o.orders[:n]
	o.orders = slices.Clone(o.orders[n:])
	for _, x := range orders {
		if s := o.sessions[x.To]; s != nil {
			s.order(x)
		}
		if w := o.world; x.Message.GetPromote() != nil && w.doomed {
			w.doomed = false
			w.After(w.UpTo(10*time.Millisecond), func() { w.replaceCoordinator(true) })
		}
		// The kill comes in the middle of the move, or when it has just ended.
		if x.Message.GetYield() != nil && o.world.config.KillCopied {
			o.world.After(o.world.UpTo(300*time.Millisecond), o.world.killReplicated)
		}
	}
}

// countEvent counts the effects of faults that an event reports.
func (w *World) countEvent(e coordinator.Event) {
	switch {
	case e.Kind == "restore":
		w.Faults.Rewinds++
	case e.Kind == "checkpoint":
		w.Faults.Checkpoints++
	case e.Code == artifact.CodeWorkersMoved:
		w.Faults.Reshared++
	case e.Code == artifact.CodeEpoch:
		w.Faults.Pauses++
	case e.Code == artifact.CodeRangeMoved:
		w.Faults.Moves++
	case e.Code == artifact.CodeReplicaLost:
		w.copied = horizon
	case e.Code == artifact.CodeReplicated:
		w.copied = min(w.copied, w.Now()+100*time.Millisecond)
		if w.config.KillCopied { // after 100 ms the coordinator has stored that the replicas exist
			w.After(100*time.Millisecond+w.UpTo(3*time.Second), w.killReplicated)
		}
	}
}
