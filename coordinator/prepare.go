package coordinator

import (
	"fmt"

	"parley/internal/param"
)

// prepareServers has servers tell whether they see the location of checkpoints, and make
// the ranges when all have.
func (m *Machine) prepareServers() {
	if m.backsOff() {
		return
	}
	if m.checkpoints.off == "" {
		m.checkpoints.renew()
		m.checkpoints.probe(m.wantedServers())
	}
	if m.ranges.asked || !m.checkpoints.probesDone() {
		return
	}
	if nodes := m.serverPool(); len(nodes) > 0 { // else checkServers has the deadline
		m.ranges.begin(nodes, m.checkpoints.newest(), func(x *member) bool { return m.checkpoints.off != "" || x.storage != storageUnknown || x.held })
	}
}

// serverPool returns the nodes that may hold ranges.
func (m *Machine) serverPool() []param.NodeID {
	nodes := m.members.filter(func(x *member) bool {
		return x.Server && !x.draining && (m.checkpoints.off != "" || x.storage == storageVisible)
	})
	return limitNodes(m.bounds.Servers, nodes, count(m.ranges.servers), m.otherRanges)
}

// prepareTrainers has the trainers open the data, as soon as they can be told where the
// ranges are.
func (m *Machine) prepareTrainers() {
	if !m.ranges.asked || m.backsOff() {
		return
	}
	ask := func(x *member) {
		x.trainer, x.outdated = asked, false
		m.send(x.Node, Order{Prepare: &PrepareOrder{Servers: m.ranges.addresses()}})
	}
	for _, x := range m.members { // wanted or not: none may keep the job of an earlier trial
		if x.outdated && x.trainer == unasked {
			ask(x)
		}
	}
	for _, x := range m.wantedTrainers() {
		ask(x)
	}
}

// train begins the rounds when the ranges exist and every trainer that was asked has answered.
func (m *Machine) train() {
	waits := m.members.any(func(x *member) bool { return x.trainer == asked })
	if m.ranges.ready() && !waits && len(m.trainers()) > 0 {
		if m.lacksServers() {
			m.emit(Event{Kind: "checkpoint", Message: noReplicasWarning})
		}
		m.startTraining()
	}
}

// apply notes that a trainer has opened the data. One that cannot ends the job before
// training; if it joins later it gets no workers.
func (p PrepareResponse) apply(m *Machine, from *member) {
	if from.trainer != asked {
		return
	}
	if from.outdated {
		from.trainer = unasked
		return
	}
	from.trainer = prepared
	if p.Err == nil {
		return
	}
	if param.IsUnavailable(p.Err) && m.retriesReopening(from.Node, p.Err) {
		from.trainer = unasked
		return
	}
	err := m.errorAt(from.Node, p.Err)
	from.trainer = excluded
	if m.phase == Preparing {
		m.fail(err)
		return
	}
	m.emit(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("%v; it gets no workers", err)})
}

// trainers returns the nodes that can host workers now. When all want to leave, they work until
// there is a last checkpoint.
func (m *Machine) trainers() []param.NodeID {
	nodes := m.members.filter(func(x *member) bool { return x.trainer == prepared && !x.draining })
	if len(nodes) == 0 && m.CheckpointPending() {
		nodes = m.members.filter(func(x *member) bool { return x.trainer == prepared })
	}
	return limitNodes(m.bounds.Trainers, nodes, m.loads(), m.otherWorkers)
}
