package coordinator

import (
	"fmt"
	"time"

	"parley/internal/param"
)

// moveRanges evens ranges out over the servers, one range at a time, and empties
// those that drain. A range moves in the middle of a round, with all that it has
// gathered: there is no rollback. Moves and fences do not overlap, so that a fence
// finds every range where it looks for it.
func (m *Machine) moveRanges() {
	committing := m.checkpoints.running != nil && m.checkpoints.running.committing
	if m.ranges.moving != nil || m.ranges.anyPromoting() || m.workers.any(fencing) || committing || m.stream != nil && m.stream.publish.holdsRanges() || !m.ranges.ready() || m.now.Before(m.ranges.pausedUntil) {
		return
	}
	if pool := m.serverPool(); len(pool) > 0 && m.ranges.balance(pool) {
		m.checkpoints.running = nil // it is due again at once
	}
}

// apply ends the move of a range.
func (y MoveRangeResponse) apply(m *Machine, from *member) {
	v := m.ranges.moving
	switch {
	case v == nil || v.there || v.from != from.Node || v.id != y.Range:
		if y.Err == nil && int(y.Range) < len(m.ranges.servers) && m.ranges.servers[y.Range] == from.Node {
			m.loseServer(from.Node, "it handed over a range at the request of an earlier coordinator")
		}
	case param.KindOf(y.Err) == param.NotOwner:
		m.loseServer(v.from, y.Err.Error())
	case y.Err != nil:
		m.ranges.abortMove(v, y.Err)
	case m.members.find(v.to) == nil: // it has taken the range with it
		m.ranges.moving = nil
		if why := "it had just received a range"; !m.promoteReplicas(v.to, []param.RangeID{v.id}, why) {
			m.loseServer(v.to, why)
		}
	default:
		m.ranges.arrived(v, m.serverPool())
	}
}

// moves returns the range that is on its way, nil if there is none.
func (r *rangeSet) moves() *RangeMoveState {
	if r.moving == nil {
		return nil
	}
	return &RangeMoveState{Range: r.moving.id, To: r.moving.to, There: r.moving.there}
}

// DrainDelayed reports whether a node has work that cannot move yet, because a move or a fence waits for a computation.
func (m *Machine) DrainDelayed(node param.NodeID) bool {
	const heartbeats = 2 * time.Second // several of them
	return m.Busy(node) && (m.ranges.moving != nil || m.workers.any(fencing)) && !m.idleFor(heartbeats)
}

// checkMove gives up a server that does not hand a range over: its state may be
// anywhere.
func (m *Machine) checkMove() {
	v := m.ranges.moving
	if v == nil || m.now.Sub(v.began) <= m.limits.Move || !m.idleFor(m.limits.Move) {
		return
	}
	if why := fmt.Errorf("its replica did not reach node %s within %v", v.replica.node, m.limits.Move); v.there {
		m.ranges.finish(v, why)
	} else {
		m.loseServer(v.from, fmt.Sprintf("range %d did not reach node %s within %v", v.id, v.to, m.limits.Move))
	}
}
