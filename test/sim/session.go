package sim

import (
	"time"

	"parley/coordinator"
	"parley/coordinator/reachability"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// node is what servers and trainers have in common: a session with a coordinator.
type node struct {
	world   *World
	name    param.NodeID
	alive   bool
	cut     bool     // it is partitioned from the coordinator
	session *session // nil before the first
	role    nodeRole
	ended   int // how often it has dropped its work
	// suspects are the peers to which a message was lost on a closed link.
	suspects map[param.NodeID]bool
}

// nodeRole is the behavior of a simulated node as a trainer or a server.
type nodeRole interface {
	member() coordinator.Member
	execute(o coordinator.Order)
	// holds returns what the node has of the job, or nil, and disowned ends that.
	holds() *parleyv1.Holding
	disowned()
}

// session is a node's registration with a coordinator. What either side sends arrives in order.
type session struct {
	coordinator *coordinatorNode
	node        *node
	begins      time.Duration // when the coordinator hears of it
}

func (w *World) find(name param.NodeID) *node {
	if s := w.servers[name]; s != nil {
		return s.node
	}
	return w.trainers[name].node
}

// register begins a session with the coordinator that leads, unless there is one.
func (n *node) register() {
	w, o := n.world, n.world.leader
	if !n.alive || n.cut || o == nil || !o.open || n.session != nil && n.session.coordinator == o {
		return
	}
	s := &session{coordinator: o, node: n, begins: w.Now() + w.UpTo(20*time.Millisecond)}
	n.session = s
	held := n.role.holds()
	w.After(s.begins-w.Now(), func() { s.begin(held) })
}

// begin makes the node a member of the job. The coordinator goes on with what the node has only while it takes the job
// over.
func (s *session) begin(held *parleyv1.Holding) {
	o, n := s.coordinator, s.node
	if !o.open || n.session != s || !n.alive || n.cut { // the connection is broken
		return
	}
	o.leave(n, "it has connected anew")
	o.sessions[n.name] = s
	member := n.role.member()
	o.links.Join(reachability.Node{Name: n.name, Address: member.Bind, Trainer: member.Trainer, Server: member.Server})
	clear(n.suspects)
	takingOver := o.machine.TakingOver()
	if held != nil && !takingOver {
		s.deliver(n.endJob)
	}
	o.machine.Join(o.world.clock(), member)
	if takingOver {
		o.machine.Step(o.world.clock(), n.name, held)
	}
	o.route()
}

func (s *session) order(o coordinator.Order) {
	if o.Message.GetEnd() != nil {
		s.deliver(s.node.endJob)
		return
	}
	s.deliver(func() { s.node.role.execute(o) })
}

func (n *node) endJob() {
	n.ended++
	n.role.disowned()
}

// later finishes some work within a time, unless the node has dropped the job by then. The response may then go to
// another coordinator.
func (n *node) later(within time.Duration, finish func()) {
	ended := n.ended
	n.world.After(n.world.UpTo(within), func() {
		if n.alive && n.ended == ended {
			finish()
		}
	})
}

// deliver runs do on the node a moment later, unless the node has died, is partitioned or has another session by then.
func (s *session) deliver(do func()) {
	n := s.node
	n.world.arrive(n.name, time.Millisecond, func() {
		if n.alive && !n.cut && n.session == s {
			do()
		}
	})
}

// tell sends a response to the coordinator. It is dropped if the node is dead, partitioned or without a session.
func (n *node) tell(a coordinator.Response) {
	s := n.session
	if !n.alive || n.cut || s == nil {
		return
	}
	w := n.world
	w.After(max(0, s.begins-w.Now())+time.Millisecond, func() {
		if s.coordinator.open && s.coordinator.sessions[n.name] == s {
			s.coordinator.step(n.name, a)
		}
	})
}

// lose has the coordinators find out in a while that a node is gone.
func (w *World) lose(n *node, reason string) {
	s := n.session
	w.After(w.UpTo(detection), func() {
		if s != nil && s.coordinator.sessions[n.name] == s {
			s.coordinator.leave(n, reason)
		}
	})
}
