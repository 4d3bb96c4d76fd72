package coordinator

// This file moves a range from one server to another, while the job trains (docs/adr/0013-moving-ranges.md). The old
// server gets an order Yield, and hands the range over itself. If the range is replicated, the new server then makes
// a new replica. Finally the trainers are told the new address. The Machine calls moveRanges as one of its steps, and
// checkMove with each Tick.
//
// The pool is the list of servers that may hold ranges, which leaves out draining ones: those that are about to leave.
// rangeSet.servers has the server of each range, and rangeSet.replicas its replica, which is ready once it could
// replace the range. A failover that is still in progress is called promoting. A placer (place.go) divides the ranges
// by each server's capacity, which is its cores and their relative speed.

import (
	"fmt"
	"math/bits"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// moveRanges balances the ranges over the servers, one at a time, and empties draining servers. A range moves in
// mid-round with its partial sums, without a rollback. Moves never overlap with fences, which must reach every range.
// held says that the workflow forbids moves at the moment.
func (p *Placement) moveRanges(held bool) {
	// A checkpoint is committing when all its parts are written, and only its manifest is still to be.
	committing := p.checkpoints.running != nil && p.checkpoints.running.committing
	// A worker is in the state fencing while the servers raise its term.
	busy := p.ranges.moving != nil || p.ranges.anyPromoting() || p.workers.any(fencing) || committing
	// The ranges are ready once all servers have created them. After a failed move (abortMove), nothing moves until
	// pausedUntil. Until balanceAfter, moves begin only if some range is on a server outside the pool.
	if busy || held || !p.ranges.ready() || p.now.Before(p.ranges.pausedUntil) {
		return
	}
	pool := p.serverPool()
	mustMove := slices.ContainsFunc(p.ranges.servers, func(node param.NodeID) bool {
		return !slices.Contains(pool, node)
	})
	if len(pool) > 0 && (mustMove || !p.now.Before(p.ranges.balanceAfter)) && p.ranges.balance(pool) {
		p.checkpoints.running = nil // the checkpoint is retried after the move
	}
}

// applyYielded ends the move of a range.
func applyYielded(m *Machine, from *member, y *parleyv1.Yielded) {
	err := y.Fault.Err()
	v := m.ranges.moving
	switch {
	// This coordinator has not asked for the move. If the range has left all the same, nobody knows where it is.
	case v == nil || v.arrived || v.from != from.Node || v.id != y.Range:
		// loseServer treats the server's ranges as lost, so that the job rolls back.
		if err == nil && int(y.Range) < len(m.ranges.servers) && m.ranges.servers[y.Range] == from.Node {
			m.recovery.loseServer(from.Node, "it handed over a range at the request of an earlier coordinator")
		}
	// The old server does not have the range.
	case param.KindOf(err) == param.NotOwner:
		m.recovery.loseServer(v.from, err.Error())
	case err != nil:
		m.ranges.abortMove(v, err)
	case m.members.find(v.to) == nil: // the new server was lost with the range
		m.ranges.moving = nil
		// promoteReplicas has the range's replica take over, and returns false if there is none that can.
		if why := "it had just received a range"; !m.recovery.promoteReplicas(v.to, []param.RangeID{v.id}, why) {
			m.recovery.loseServer(v.to, why)
		}
	default:
		m.ranges.handleArrival(v, m.placement.serverPool())
	}
}

// checkMove treats a server as lost if its handover times out, since the range's location is then unknown. If only the
// new replica is late, the move ends without one. The timeout expires only if no node has reported a computation or a
// transfer for as long (idleFor).
func (c *recovery) checkMove() {
	v := c.ranges.moving
	if v == nil || c.now.Sub(v.began) <= c.limits.Move || !c.idleFor(c.limits.Move) {
		return
	}
	if why := fmt.Errorf("its replica did not reach node %s within %v", v.replica.node, c.limits.Move); v.arrived {
		c.ranges.finishMoveWithReplica(v, why)
	} else {
		c.loseServer(v.from, fmt.Sprintf("range %d did not reach node %s within %v", v.id, v.to, c.limits.Move))
	}
}

// rangeMove is a range that is being moved from one server to another.
type rangeMove struct {
	// id is the range that moves.
	id param.RangeID
	// from is its old server.
	from param.NodeID
	// to is its new server.
	to param.NodeID
	// began is when the move was ordered, or when this coordinator took it over.
	began time.Time
	// arrived says that the range has arrived, and is being replicated before the workers are rerouted.
	arrived bool
	// replica is the new replica, once it is ordered. The old one stays valid until the new one is ready.
	replica replica
}

// balance starts a move if that spreads the ranges more evenly over the given servers, and reports whether it did.
func (r *rangeSet) balance(over []param.NodeID) bool {
	for i, to := range r.placeOn(over) {
		if from := r.servers[i]; to != from {
			id := param.RangeID(i)
			// A replica that is still being copied from the old server is abandoned. A ready one stays during the move.
			if r.replicas[id].node != "" && !r.replicas[id].ready {
				r.stopReplication(id)
			}
			r.moving = &rangeMove{id: id, from: from, to: to, began: r.now}
			r.send(from, &parleyv1.Yield{Range: id, To: r.members.find(to).Bind})
			return true
		}
	}
	return false
}

// maxUnevenKeys is the largest number of parameters, including replicas, for which faster servers get more ranges.
// Larger models are spread in proportion to the memory of the servers, because they may need all of it.
const maxUnevenKeys = 1 << 23

// placeOn returns the server of each range, among the given ones. Ranges stay where they are as far as balance allows.
// For a large model, all servers count as equal unless the memory of each is known.
func (r *rangeSet) placeOn(servers []param.NodeID) []param.NodeID {
	// Where servers would do equally well, the placer prefers those with the fewest ranges of other jobs. Without a
	// capacity, it takes all servers to be equal.
	by := placer{job: r.id, others: r.otherRanges}
	if p := r.data.plan; p != nil && p.Keys*param.Key(r.job.Run.Replicas) <= maxUnevenKeys {
		by.capacity = r.capacities(servers)
	} else if !slices.ContainsFunc(servers, func(node param.NodeID) bool { return r.members.find(node).Memory == 0 }) {
		// The memory takes the place of the speed. It is rounded to the nearest power of two, since machines of one
		// type differ a little: 7/10 is about 1/√2, and the shift rounds up.
		by.capacity = func(node param.NodeID) capacity {
			return capacity{cores: 1, speed: float64(uint64(1) << bits.Len64(uint64(r.members.find(node).Memory/10*7)))}
		}
	}
	return by.place(servers, r.servers)
}

// slowServer is the relative speed below which a server gets fewer ranges. Speeds are measured on workers, and a range
// that moves adds to the link of its new server, so a smaller difference is not worth it.
const slowServer = 1.0 / 3

// capacities returns the capacity of each server for ranges. Serving ranges slows a node's workers down, and would slow
// any other node as much. So a server is compared only with those that have at least as many ranges.
func (r *rangeSet) capacities(servers []param.NodeID) func(param.NodeID) capacity {
	held := countByNode(r.servers)
	fastest := map[int]float64{} // the highest speed, by the number of ranges
	for _, node := range servers {
		fastest[held[node]] = max(fastest[held[node]], r.members.capacityOf(node).speed)
	}
	return func(node param.NodeID) capacity {
		c := r.members.capacityOf(node)
		peer := 0.0
		for ranges, speed := range fastest {
			if ranges >= held[node] {
				peer = max(peer, speed)
			}
		}
		c.speed /= peer
		if c.speed >= slowServer {
			c.speed = 1
		}
		return c
	}
}

const (
	// moveBackoff is the pause after a move or a replication that failed, so that a lasting error is not retried with
	// each input.
	moveBackoff = time.Second
	// failedMoveFactor is how many times as long as a failed move took the moves pause that only even out the load.
	// Rounds wait while a range moves, so moves that fail again and again take at most a tenth of the job's time.
	failedMoveFactor = 9
)

// abortMove ends a move that failed: the range is where it was.
func (r *rangeSet) abortMove(v *rangeMove, why error) {
	r.moving = nil
	r.pausedUntil = r.now.Add(moveBackoff)
	r.balanceAfter = r.now.Add(failedMoveFactor * r.now.Sub(v.began))
	r.logf("failure", v.to, "range %d stays on node %s: %v", v.id, v.from, why)
}

// handleArrival records that a range is on its new server. A replicated range gets a new replica before workers are
// rerouted, so it is never without one.
func (r *rangeSet) handleArrival(v *rangeMove, pool []param.NodeID) {
	v.arrived = true
	r.relocate(v.id, v.to)
	// created marks the servers that have their ranges, without which the ranges would not count as ready.
	r.created[v.to] = true
	if !r.replicas[v.id].ready {
		r.completeMove(v)
		return
	}
	// placeReplica returns "" if the pool has no other server. The argument true tells the new server that the range
	// has just arrived, and has served no worker there yet.
	if to := r.placeReplica(v.id, pool); to != "" {
		v.replica = r.replicateTo(v.id, to, true)
		return
	}
	r.dropReplica(v.id)
	r.completeMove(v)
}

// finishMoveWithReplica ends a move when the range has a replica, or cannot have one.
func (r *rangeSet) finishMoveWithReplica(v *rangeMove, err error) {
	if err != nil {
		r.stopReplication(v.id)
	} else {
		r.dropReplica(v.id)
		r.replicas[v.id] = v.replica
		r.replicas[v.id].ready = true
	}
	r.completeMove(v)
}

// completeMove ends a move, and reroutes the workers.
func (r *rangeSet) completeMove(v *rangeMove) {
	r.moving = nil
	r.emit(Event{
		Kind:  "assignment",
		Code:  artifact.CodeRangeMoved,
		Node:  v.to,
		Round: param.Round(r.version()),
		Message: fmt.Sprintf("range %d moved from node %s to node %s in %.0f ms",
			v.id, v.from, v.to, float64(r.now.Sub(v.began).Microseconds())/1000),
	})
	r.route()
}
