package coordinator

import (
	"fmt"

	"parley/internal/param"
)

// prepareServers has servers tell whether they see the location of checkpoints, and make
// the ranges when all have.
func (m *Machine) prepareServers() {
	if m.reopen.backsOff() {
		return
	}
	if m.checkpoints.off == "" {
		m.checkpoints.renew()
		m.checkpoints.probe(m.placement.wantedServers())
	}
	if m.ranges.asked || !m.checkpoints.probesDone() {
		return
	}
	if nodes := m.placement.serverPool(); len(nodes) > 0 { // else checkServers has the deadline
		m.ranges.begin(nodes, m.checkpoints.newest(), func(x *member) bool { return m.checkpoints.off != "" || x.storage != storageUnknown || x.held })
	}
}

// prepareTrainers has the trainers open the data, as soon as they can be told where the
// ranges are.
func (m *Machine) prepareTrainers() {
	if !m.ranges.asked || m.reopen.backsOff() {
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
	for _, x := range m.placement.wantedTrainers() {
		ask(x)
	}
}

// train begins the rounds when the ranges exist and every trainer that was asked has answered.
func (m *Machine) train() {
	waits := m.members.any(func(x *member) bool { return x.trainer == asked })
	if m.ranges.ready() && !waits && len(m.placement.trainers()) > 0 {
		if m.placement.lacksServers() {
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
	if param.IsUnavailable(p.Err) && m.reopen.retries(from.Node, p.Err) {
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

// checkStart ends a job for which no server or no trainer has come. It waits longer while nodes are being upgraded
// or restarted.
func (m *Machine) checkStart() {
	if m.phase != Waiting {
		return
	}
	if m.placement.upgradeHint() != "" {
		m.upgrading = true
	}
	limit := m.limits.Start
	_, begun := m.times[Scanning]
	restarted := m.incarnation > 0
	if m.isEndless() && (begun || restarted) {
		return
	}
	if m.upgrading || restarted {
		limit = m.limits.Trainer
	}
	if m.now.Sub(m.times[Waiting]) > limit {
		_, why := m.waitsFor()
		m.fail(fmt.Errorf("gave up after %v: %s", limit, why))
	}
}
