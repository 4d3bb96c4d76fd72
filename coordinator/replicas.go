package coordinator

// This file keeps a replica of each range on another server, if run.replicas is 2 (docs/adr/0030-replicas.md). The
// Machine runs maintainReplicas as one of its steps. The coordinator only chooses the servers and learns when a replica
// is ready: the range's server keeps it up to date. recovery.go promotes replicas when a server is lost.
//
// A view is the serial number of a replica. A range that moves to another server (rangeSet.moving) gets a new replica
// after it has arrived there, and before the workers are told its new address. Its old replica stays valid until the
// new one is ready. A server holds back its responses to workers while they wait for the replica, so a slow replica
// slows training. The pool is the list of servers that the job may use.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// replica is the location and state of a range's replica.
type replica struct {
	// node holds the replica. It is "" if there is none.
	node param.NodeID
	// view tells it from earlier replicas of the same range, whose late responses are ignored.
	view param.ReplicaView
	// ready says that it is complete, and can take over from the range.
	ready bool
}

// ReplicaState is a replica that is ready for failover, as persisted for the next coordinator.
type ReplicaState struct {
	// Node holds the replica. It is "" if the range has none.
	Node param.NodeID
	// View tells it from earlier replicas of the same range.
	View param.ReplicaView
}

// replicaStates returns the replicas that are ready for failover, by range; nil without any.
func (r *rangeSet) replicaStates() (all []ReplicaState) {
	for i, c := range r.replicas {
		if c.ready && all == nil {
			all = make([]ReplicaState, len(r.replicas))
		}
		if c.ready {
			all[i] = ReplicaState{c.node, c.view}
		}
	}
	return all
}

// viewsPerIncarnation is the size of the block of replica view numbers that each successive coordinator of a job uses.
// It exceeds the number of replicas that one usually creates, so new replicas are not confused with leftover ones.
const viewsPerIncarnation = 1 << 10

// A replica is dropped if it delays responses by more than replicaWaitRounds rounds, within these bounds.
const (
	// minReplicaWait is the least delay that is tolerated, so that a brief pause does not cost a replica when rounds
	// are short.
	minReplicaWait = time.Second
	// replicaWaitRounds is the tolerated delay in rounds, since long rounds have long transfers.
	replicaWaitRounds = 4
	// maxReplicaWait bounds how long a stuck replica can hold up training.
	maxReplicaWait = 10 * time.Second
)

// maintainReplicas replicates each range to another server if run.replicas asks for it, and replaces lost
// replicas. One on the machine of its range is replaced once there is another machine. New replicas start only while no
// range is moving.
func (p *Placement) maintainReplicas() {
	r := p.ranges
	// The ranges are ready when every server has created or restored those that it is to hold.
	if p.job.Run.Replicas < 2 || !r.ready() {
		return
	}
	// patience is the tolerated delay. rate is the mean number of rounds a second since training last started.
	patience := minReplicaWait
	if rate := p.checkpoints.rate.perSecond(p.now, r.version()); rate != 0 {
		rounds := time.Duration(replicaWaitRounds / rate * float64(time.Second))
		patience = min(max(minReplicaWait, rounds), maxReplicaWait)
	}
	for _, id := range r.ids() {
		moves := r.moving != nil && r.moving.id == id
		// Waited is how long the range's server has held back a response for its replica. A replica repeats the
		// computation of its range, which may be long. So it is late only if no node has reported a computation for as
		// long (idleFor).
		late := r.status[id].Waited > patience && p.idleFor(patience)
		if c := r.replicas[id]; c.node != "" && late && !r.promoting(id) && !moves {
			r.abandonReplica(id, fmt.Sprintf("the replica on node %s is not keeping up", c.node))
		}
	}
	pool := p.serverPool()
	// A range that has just moved lacks its new replica. handleArrival orders one if there is a server for it.
	if v := r.moving; v != nil && v.arrived && v.replica.node == "" {
		r.handleArrival(v, pool)
	}
	// pausedUntil is the end of the backoff after a failed move or replication.
	if r.moving != nil || p.now.Before(r.pausedUntil) {
		return
	}
	for _, id := range r.ids() {
		placed := slices.Contains(pool, r.replicas[id].node)
		// A replica stays if it is on a usable server of another machine.
		if r.promoting(id) || placed && !r.onMachineOf(id, r.replicas[id].node) {
			continue
		}
		if to := r.placeReplica(id, pool); to != "" && !(placed && r.onMachineOf(id, to)) {
			r.dropReplica(id)
			r.replicas[id] = r.replicateTo(id, to, false)
		}
	}
}

// noReplicasWarning is the warning for a job that asks for replicas but has only one server.
const noReplicasWarning = "run.replicas is 2, but there is only one parameter server: if it fails, " +
	"the job rolls back to its last checkpoint"

// replicateTo starts replicating a range to a node. whole says that the range has just moved to its server, and has
// served no worker there yet. The replica then gets the previous version too, so that it can take over at once, and not
// only after the next update.
func (r *rangeSet) replicateTo(id param.RangeID, to param.NodeID, whole bool) replica {
	r.view++
	x := r.members.find(to)
	r.send(r.servers[id], &parleyv1.CopyOrder{Range: id, To: x.Bind, View: uint32(r.view), Whole: whole})
	return replica{node: to, view: r.view}
}

// promoting reports whether a range's replica is being promoted: a failover has made its node the range's server, and
// that node has not responded yet.
func (r *rangeSet) promoting(id param.RangeID) bool {
	return r.replicas[id].node == r.servers[id] && r.replicas[id].ready
}

// anyPromoting reports whether a failover is in progress.
func (r *rangeSet) anyPromoting() bool {
	return slices.ContainsFunc(r.ids(), r.promoting)
}

// placeReplica returns the server with the fewest replicas that does not have the range, "" if there is none. It takes
// one on the range's own machine only if there is no other.
func (r *rangeSet) placeReplica(id param.RangeID, pool []param.NodeID) (best param.NodeID) {
	elsewhere := slices.DeleteFunc(slices.Clone(pool), func(node param.NodeID) bool { return r.onMachineOf(id, node) })
	if len(elsewhere) > 0 {
		pool = elsewhere
	}
	copies := map[param.NodeID]int{}
	for _, c := range r.replicas {
		copies[c.node]++
	}
	for _, node := range pool {
		if node != r.servers[id] && (best == "" || copies[node] < copies[best]) {
			best = node
		}
	}
	return best
}

// onMachineOf reports whether a node is on the same machine as a range.
func (r *rangeSet) onMachineOf(id param.RangeID, node param.NodeID) bool {
	a, b := r.members.find(r.servers[id]), r.members.find(node)
	return a != nil && b != nil && param.MachineOf(a.Bind) == param.MachineOf(b.Bind)
}

// dropReplica discards the replica of a range and tells its node to delete it.
func (r *rangeSet) dropReplica(id param.RangeID) {
	if c := r.replicas[id]; c.node != "" && r.members.find(c.node) != nil {
		r.send(c.node, &parleyv1.CopyOrder{Range: id, View: uint32(c.view), Forget: true})
	}
	r.replicas[id] = replica{}
}

// stopReplication ends the replica of a range, on both servers. A CopyOrder without To has the range's server stop
// replicating.
func (r *rangeSet) stopReplication(id param.RangeID) {
	r.dropReplica(id)
	r.send(r.servers[id], &parleyv1.CopyOrder{Range: id})
}

// abandonReplica lets a range continue without its replica. It gets a new one after moveBackoff, one second, so
// that a lasting error is not retried with each input.
func (r *rangeSet) abandonReplica(id param.RangeID, why string) {
	r.stopReplication(id)
	r.status[id].Waited = 0
	r.pausedUntil = r.now.Add(moveBackoff)
	r.emit(Event{
		Kind:    "failure",
		Code:    artifact.CodeReplicaLost,
		Node:    r.servers[id],
		Message: fmt.Sprintf("range %d continues without a replica for now: %s", id, why),
	})
}

// applyCopied records that a replica is ready, or gives it up after an error. The replica of a range that has just
// moved completes that move.
func applyCopied(m *Machine, from *member, c *parleyv1.Copied) {
	err := c.Fault.Err()
	r := m.ranges
	view := param.ReplicaView(c.View)
	if int(c.Range) >= len(r.replicas) || r.servers[c.Range] != from.Node {
		return
	}
	if v := r.moving; v != nil && v.arrived && v.id == c.Range && v.replica.view == view {
		r.finishMoveWithReplica(v, err)
		return
	}
	x := &r.replicas[c.Range]
	if x.node == "" || x.view != view {
		return // it was given up meanwhile
	}
	// The range and its replica differ, and nobody knows which of the two is right.
	if param.KindOf(err) == param.Corrupt {
		m.fail(fmt.Errorf("node %s or node %s has a faulty processor or memory: %w. Test both, "+
			"remove the faulty one, and continue with parley job resume %s", from.Node, x.node, err, m.id))
		return
	}
	if err != nil {
		r.abandonReplica(c.Range, err.Error())
		return
	}
	x.ready = true
	if !slices.ContainsFunc(r.replicas, func(c replica) bool { return !c.ready }) {
		m.emit(Event{
			Kind:    "assignment",
			Code:    artifact.CodeReplicated,
			Round:   param.Round(r.version()),
			Message: "each range has a replica on another server",
		})
	}
}

// loseReplicas lets the ranges continue without the replicas of a lost node.
func (r *rangeSet) loseReplicas(node param.NodeID) {
	moved := r.moving
	if moved != nil && !moved.arrived {
		moved = nil
	}
	for _, id := range r.ids() {
		if r.replicas[id].node != node {
			continue
		}
		r.replicas[id] = replica{}
		if moved == nil || moved.id != id { // else the range does not use that replica any more
			r.send(r.servers[id], &parleyv1.CopyOrder{Range: id})
		}
	}
	if moved != nil && moved.replica.node == node {
		moved.replica = replica{} // it gets another one, if there is a server for that
		r.send(moved.to, &parleyv1.CopyOrder{Range: moved.id})
	}
}

// applyPromoted completes a failover by rerouting the trainers.
func applyPromoted(m *Machine, from *member, p *parleyv1.Promoted) {
	err := p.Fault.Err()
	replaced := slices.DeleteFunc(m.ranges.of(from.Node), func(id param.RangeID) bool {
		return !m.ranges.promoting(id)
	})
	if len(replaced) == 0 { // the job has rolled back meanwhile
		return
	}
	if err != nil {
		m.recovery.loseServer(from.Node, err.Error())
		return
	}
	for _, id := range replaced {
		m.ranges.replicas[id] = replica{}
	}
	m.ranges.route()
	if m.phase == Saving {
		// The node that writes the model got the servers' addresses with its order, so it needs the new ones.
		m.repeatSaveOrder()
	}
}
