package sim

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"parley/coordinator"
	"parley/internal/param"
)

// office is a coordinator at work. One leads at a time, but one that was replaced may not know it for a while.
// Several coordinators remember what the one that leads has decided, and the next one goes on with that.
type office struct {
	world    *World
	member   int // of the council
	machine  *coordinator.Machine
	open     bool // its process lives, and takes itself for the leader
	sessions map[param.NodeID]*session
	orders   []coordinator.Order // not sent yet: they may wait until what has led to them is written down
	writing  bool
	bound    bool   // orders wait for what is being written
	wrote    []byte // what it has written last
}

// Council is several coordinators that remember the same. It says by Lead which of them leads.
type Council interface {
	// Commit has them remember what the member that leads has decided, and calls done when a majority does.
	Commit(member int, state []byte, done func())
}

// Lead says that a member of the council begins to lead, with what it remembers, or that it ends.
func (w *World) Lead(member int, leads bool, state []byte) {
	if leads {
		w.written = state
		w.openOffice(member)
		return
	}
	if o := w.office; o != nil && o.member == member {
		o.open = false
	}
}

// openOffice has a coordinator begin, with a new job or with what is written down.
func (w *World) openOffice(member int) {
	o := &office{world: w, member: member, open: true, sessions: map[param.NodeID]*session{}}
	if w.written == nil {
		o.machine = coordinator.New("job", w.config.Job, limits, w.clock())
	} else {
		var s coordinator.State
		if err := json.Unmarshal(w.written, &s); err != nil {
			panic(err)
		}
		o.machine = coordinator.Recover("job", w.config.Job, limits, w.clock(), s, w.manifest, nil)
	}
	w.office = o
	for _, n := range w.nodes {
		w.After(w.UpTo(detection), n.register)
	}
	o.tick()
}

// replaceOffice ends the coordinator that leads, or only lets another one take its place.
func (w *World) replaceOffice(dies bool) {
	o := w.office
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
		w.openOffice(0)
	})
}

// tick tells the machine the time, and which of the nodes are dead that it waits for.
func (o *office) tick() {
	if !o.open {
		return
	}
	w := o.world
	o.machine.Tick(w.clock())
	for _, name := range o.machine.Absent() {
		if n := w.find(name); !n.alive {
			o.machine.Gone(w.clock(), name)
		}
	}
	o.route()
	w.After(100*time.Millisecond, o.tick)
}

// step gives the machine the answer of a node.
func (o *office) step(from param.NodeID, a coordinator.Answer) {
	if scanned, ok := a.(coordinator.Scanned); ok {
		o.world.manifest = scanned.Train
	}
	o.machine.Step(o.world.clock(), from, a)
	o.route()
}

// leave ends the session of a node that is lost, if there is one.
func (o *office) leave(n *node, reason string) {
	if o.open && o.sessions[n.name] != nil {
		delete(o.sessions, n.name)
		o.machine.Leave(o.world.clock(), n.name, reason)
		o.route()
	}
}

// route takes what comes out of the machine.
func (o *office) route() {
	if w := o.world; w.planned == nil { // an order may arrive when a coordinator leads that has no plan yet
		w.planned = o.machine.Plan()
	}
	orders, events := o.machine.Take()
	if o.world.office == o {
		for _, e := range events {
			o.world.hear(e)
		}
	}
	o.orders = append(o.orders, orders...)
	if o.world.config.successors() {
		o.write()
	}
	if !o.binds() {
		o.send(len(o.orders))
	}
}

// binds reports whether the orders wait until it is written down what has led to them.
func (o *office) binds() bool {
	return o.world.config.successors() && (o.bound || slices.ContainsFunc(o.orders, coordinator.Order.Binding))
}

// write has the other coordinators remember what the machine has decided, and then sends the orders that wait for it.
func (o *office) write() {
	if o.writing {
		return
	}
	state, err := json.Marshal(o.machine.State())
	if err != nil {
		panic(err)
	}
	if bytes.Equal(state, o.wrote) {
		o.send(len(o.orders))
		return
	}
	w, orders := o.world, 0
	if o.writing, o.bound = true, o.binds(); o.bound {
		orders = len(o.orders)
	}
	w.remember(o, state, func() {
		o.writing, o.bound = false, false
		if o.wrote = state; o.open {
			o.send(orders)
			o.route()
		}
	})
}

// remember has the other coordinators know a state, and then calls done.
func (w *World) remember(o *office, state []byte, done func()) {
	if w.council != nil {
		w.council.Commit(o.member, state, done)
		return
	}
	w.After(w.UpTo(20*time.Millisecond), func() {
		if w.office == o && (o.open || w.Chance(0.5)) { // nobody takes it from a coordinator that was replaced
			w.written = state
			done()
		}
	})
}

// send sends the first orders of those that wait.
func (o *office) send(n int) {
	orders := o.orders[:n]
	o.orders = slices.Clone(o.orders[n:])
	for _, x := range orders {
		if s := o.sessions[x.To]; s != nil {
			s.order(x)
		}
		if w := o.world; x.Promote != nil && w.doomed {
			w.doomed = false
			w.After(w.UpTo(10*time.Millisecond), func() { w.replaceOffice(true) })
		}
		if x.Yield != nil && o.world.config.KillCopied { // in the middle of the move, or when it has just ended
			o.world.After(o.world.UpTo(300*time.Millisecond), o.world.killCopied)
		}
	}
}

// hear takes note of what the coordinator tells people.
func (w *World) hear(e coordinator.Event) {
	switch {
	case e.Kind == "restore":
		w.Faults.Rewinds++
	case e.Kind == "checkpoint":
		w.Faults.Checkpoints++
	case strings.Contains(e.Message, "moved from node"):
		w.Faults.Moves++
	case strings.Contains(e.Message, "goes on without a copy"):
		w.copied = horizon
	case strings.Contains(e.Message, "each range has a copy"):
		if w.copied = min(w.copied, w.Now()+100*time.Millisecond); w.config.KillCopied { // by then it is written down
			w.After(100*time.Millisecond+w.UpTo(3*time.Second), w.killCopied)
		}
	}
}
