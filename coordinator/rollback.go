package coordinator

import (
	"fmt"

	"parley/internal/param"
)

// loseServer handles the loss of a server whose ranges cannot fail over.
func (c *recovery) loseServer(node param.NodeID, reason string) {
	c.restarts++
	c.lose(c.now)
	to := "the start"
	if last := c.checkpoints.newest(); last != nil {
		to = fmt.Sprintf("the checkpoint of round %d", last.Version)
	}
	cause := fmt.Sprintf("parameter server %s was lost (%s)", node, reason)
	if c.countRollback(to, cause) {
		return
	}
	c.emit(Event{Kind: "failure", Node: node, Round: param.Round(c.ranges.version()), Message: cause + ": the job rolls back to " + to})
	c.rollback()
}

// rollback restores every range from the last complete checkpoint, or from the start, on the remaining
// servers. All workers restart under terms above all earlier ones, so that older messages are rejected.
func (c *recovery) rollback() {
	c.needs(c.ranges.version() + 1)
	c.from = max(c.from, c.ranges.version())
	c.ranges.newEra(c.workers.restart())
	c.checkpoints.running = nil
	c.units.reset()
	c.flow.rewind()
	if c.phase != Preparing && !c.over() {
		c.enter(Recovering)
	}
}

// apply notes that a server has made its ranges. When its part of the checkpoint is damaged
// or gone, all ranges go back to the checkpoint before.
func (c CreateRangesResponse) apply(m *Machine, from *member) {
	if !m.ranges.asked || c.Era != m.ranges.era || m.phase != Preparing && m.phase != Recovering {
		return
	}
	checkpoint := m.checkpoints.newest()
	switch {
	case c.Err == nil:
		m.ranges.made[from.Node] = true
		return
	case checkpoint == nil, param.KindOf(c.Err) == param.Full: // an older checkpoint would not fit either
		m.fail(m.errorAt(from.Node, fmt.Errorf("create the parameter ranges: %w", c.Err)))
		return
	case isTransient(c.Err) && m.reopen.retries(from.Node, c.Err):
	case isTransient(c.Err) && m.checkpoints.retries < m.limits.Tries:
		m.checkpoints.retries++
		m.emit(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("checkpoint of round %d: %v; retrying", checkpoint.Version, m.errorAt(from.Node, c.Err))})
	default:
		m.emit(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("the checkpoint of round %d cannot be used: %v; falling back to the previous one", checkpoint.Version, m.errorAt(from.Node, c.Err))})
		m.checkpoints.drop(checkpoint.Version - 1)
		m.checkpoints.retries = 0
		if m.checkpoints.newest() == nil && m.recovery.outlived > 0 && !m.checkpoints.required { // what the coordinator remembers may be old, if it is from a backup
			m.fail(fmt.Errorf("the cluster was restarted, and its earlier checkpoints are missing: parley job resume %s looks for others", m.id))
			return
		}
	}
	m.recovery.rollback()
}

// restored goes on to training when all ranges are there again.
func (m *Machine) restored() {
	if m.ranges.ready() {
		m.recovery.back(m.ranges.version())
		m.emit(Event{Kind: "restore", Round: param.Round(m.ranges.version()), Message: fmt.Sprintf("the ranges are restored to round %d", m.ranges.version())})
		m.startTraining()
	}
}

// startTraining begins the rounds, for the first time or again: the ranges are there.
func (m *Machine) startTraining() {
	m.enter(Training)
	m.checkpoints.start()
	if m.ranges.era > 0 {
		m.ranges.route()
	}
}
