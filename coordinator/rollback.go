package coordinator

import (
	"fmt"
	"time"

	"parley/internal/param"
)

// loseServer handles the loss of a server whose ranges cannot fail over.
func (m *Machine) loseServer(node param.NodeID, reason string) {
	m.recovery.restarts++
	m.recovery.lose(m.now)
	to := "the start"
	if c := m.checkpoints.newest(); c != nil {
		to = fmt.Sprintf("the checkpoint of round %d", c.Version)
	}
	cause := fmt.Sprintf("parameter server %s was lost (%s)", node, reason)
	if m.countRollback(to, cause) {
		return
	}
	m.emit(Event{Kind: "failure", Node: node, Round: param.Round(m.ranges.version()), Message: cause + ": the job rolls back to " + to})
	m.rollback()
}

// rollback restores every range from the last complete checkpoint, or from the start, on the remaining
// servers. All workers restart under terms above all earlier ones, so that older messages are rejected.
func (m *Machine) rollback() {
	m.recovery.needs(m.ranges.version() + 1)
	m.recovery.from = max(m.recovery.from, m.ranges.version())
	m.ranges.newEra(m.workers.restart())
	m.checkpoints.running = nil
	m.units.reset()
	m.result.sums = nil
	if m.stream != nil {
		m.rewindStream()
	}
	if m.phase != Preparing && !m.over() {
		m.enter(Recovering)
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
	case isTransient(c.Err) && m.retriesReopening(from.Node, c.Err):
	case isTransient(c.Err) && m.checkpoints.retries < m.limits.Tries:
		m.checkpoints.retries++
		m.emit(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("checkpoint of round %d: %v; retrying", checkpoint.Version, m.errorAt(from.Node, c.Err))})
	default:
		m.emit(Event{Kind: "failure", Node: from.Node, Message: fmt.Sprintf("the checkpoint of round %d cannot be used: %v; falling back to the previous one", checkpoint.Version, m.errorAt(from.Node, c.Err))})
		m.checkpoints.drop(checkpoint.Version - 1)
		m.checkpoints.retries = 0
		if m.checkpoints.newest() == nil && m.recovery.outlived > 0 && m.stream == nil { // what the coordinator remembers may be old, if it is from a backup
			m.fail(fmt.Errorf("the cluster was restarted, and its earlier checkpoints are missing: parley job resume %s looks for others", m.id))
			return
		}
	}
	m.rollback()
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

// checkServers ends a job that no server has come to go on with.
func (m *Machine) checkServers() {
	needed := m.jobData.plan != nil && !m.ranges.asked && len(m.serverPool()) == 0
	needed = needed && (!m.isEndless() || m.members.any(isServer))
	if since(&m.serverless, needed, m.now) > m.limits.Trainer {
		m.fail(fmt.Errorf("no parameter server has been available for %v", m.limits.Trainer))
	}
}

// since returns for how long something has lasted that is told each time whether it still
// does, and keeps in began when that was.
func since(began *time.Time, lasts bool, now time.Time) time.Duration {
	switch {
	case !lasts:
		*began = time.Time{}
		return 0
	case began.IsZero():
		*began = now
	}
	return now.Sub(*began)
}
