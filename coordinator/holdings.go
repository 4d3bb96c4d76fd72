package coordinator

// This file answers questions about the work that a job has on each node. The driver asks them to show assignments, to
// balance several jobs, and to know when a draining node may exit. Nothing here changes the placement.
//
// A draining node is one that is about to leave, and hands its work over first. A node can have these kinds of work:
//   - Workers. One is hosted while a trainer runs it, and fencing while the servers raise its term for a move.
//   - Ranges, and replicas of other servers' ranges. A replica is ready once it could replace its range, and promoting
//     from the order to do so until its server has confirmed that.
//   - Work units, which are the pieces of work on the data outside of rounds, such as evaluating some shards.
//   - The listing of the data, or the assembly of its manifests, on the one trainer that scan.active returns.

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
)

// NodeAssignment lists the workers, ranges and replicas of a job that are on one node.
type NodeAssignment struct {
	// Workers are those that the node runs now.
	Workers []param.Worker
	// Ranges are those that it serves.
	Ranges []param.RangeID
	// Copies are the replicas of other nodes' ranges that are ready for failover.
	Copies []param.RangeID
}

// Holdings returns the assignment of each node that has one. It is empty when the job is over.
func (p *Placement) Holdings() map[param.NodeID]NodeAssignment {
	all := map[param.NodeID]NodeAssignment{}
	if p.over() {
		return all
	}
	for _, w := range p.workers.all {
		if h := all[w.node]; w.hosted() {
			h.Workers = append(h.Workers, w.id)
			all[w.node] = h
		}
	}
	r := p.ranges
	for _, id := range r.ids() {
		if h := all[r.servers[id]]; r.servers[id] != "" {
			h.Ranges = append(h.Ranges, id)
			all[r.servers[id]] = h
		}
		if h := all[r.replicas[id].node]; r.replicas[id].ready && !r.promoting(id) {
			h.Copies = append(h.Copies, id)
			all[r.replicas[id].node] = h
		}
	}
	return all
}

// Serves reports whether a node has a range of the job, and the job is not over.
func (p *Placement) Serves(node param.NodeID) bool {
	return !p.over() && slices.Contains(p.ranges.servers, node)
}

// CanFailOver reports whether the job could lose a node without a rollback.
func (p *Placement) CanFailOver(node param.NodeID) bool {
	r := p.ranges
	return p.over() || !slices.ContainsFunc(r.of(node), func(id param.RangeID) bool {
		// r.ready says that all servers have created their ranges, which they have not during a rollback.
		return !r.ready() || !r.replicas[id].ready || r.promoting(id)
	})
}

// Busy reports whether a node still has work that can be moved or will end soon.
func (p *Placement) Busy(node param.NodeID) bool {
	if p.over() {
		return false
	}
	// moving is the move of a range between two servers that is in progress, or nil.
	if v := p.ranges.moving; v != nil && (v.from == node || v.to == node) || p.scan.active() == node {
		return true
	}
	// A checkpoint was requested because nodes leave, and all of them stay until it has ended.
	if p.checkpoints.pending() {
		return true
	}
	// A node that is starting may soon be able to take the work. That is a trainer that was asked to open the data and
	// has not responded, or a server that is checking whether it can reach the checkpoint location.
	starting := p.members.any(func(x *member) bool {
		return !x.draining && (x.trainer == asked || x.storage == storageProbing)
	})
	// serverPool and trainers return the nodes that may get ranges and workers.
	if p.data.plan == nil || !starting && (len(p.serverPool()) == 0 || len(p.trainers()) == 0) {
		return false // no other node could take its work
	}
	// A worker is finished once it has run its last round. units.on counts the node's work units.
	works := slices.ContainsFunc(p.workers.all, func(w *worker) bool { return w.node == node && w.state != finished })
	return works || len(p.ranges.of(node)) > 0 || p.units.on(node) > 0
}

// DrainDelayed reports whether a node has work that cannot move yet, because a move or a fence waits for a computation.
func (p *Placement) DrainDelayed(node param.NodeID) bool {
	// idleFor says that no node has reported a computation for the job for that long. heartbeats spans several
	// heartbeats, so that one that is late does not end the delay.
	const heartbeats = 2 * time.Second
	return p.Busy(node) && (p.ranges.moving != nil || p.workers.any(fencing)) && !p.idleFor(heartbeats)
}

// NoteBusy says that a node is at work although its heartbeats do not arrive. If it has a part in the job, that pauses
// the timeouts within a round, as a long computation does.
func (m *Machine) NoteBusy(now time.Time, node param.NodeID) {
	if m.Placement().Busy(node) {
		m.lastComputing = now
	}
}

// NodeLoad is the amount of work on a node.
type NodeLoad struct {
	// Workers counts workers, work units and the listing of data.
	Workers int
	// Ranges counts parameter ranges, without replicas.
	Ranges int
	// GPUs counts the model processes that compute on its GPUs, or soon will.
	GPUs int
	// Reservations counts the jobs that have chosen the node as one of the limited number that they may use
	// (NodeLimits).
	Reservations int
}

// Loads returns what each node has to do for the job. It leaves out nodes that have nothing.
func (p *Placement) Loads() map[param.NodeID]NodeLoad {
	loads := map[param.NodeID]NodeLoad{}
	if p.over() {
		return loads
	}
	for node, n := range p.loads() {
		loads[node] = NodeLoad{Workers: n}
	}
	if p.scan.active() != "" {
		loads[p.scan.scanner] = NodeLoad{Workers: loads[p.scan.scanner].Workers + 1}
	}
	for node, n := range countByNode(p.ranges.servers) {
		loads[node] = NodeLoad{Workers: loads[node].Workers, Ranges: n}
	}
	for _, node := range slices.Concat(p.reserved.trainers, p.reserved.servers) {
		loads[node] = NodeLoad{Workers: loads[node].Workers, Ranges: loads[node].Ranges, Reservations: 1}
	}
	if needsGPU(p.job) {
		workers := countByNode(p.workers.homes())
		for _, node := range p.reserved.trainers {
			load := loads[node]
			load.GPUs = 1 // also while it reads the data
			if x := p.members.find(node); x != nil {
				load.GPUs = max(1, min(workers[node], x.GPUs))
			}
			loads[node] = load
		}
	}
	return loads
}

// loads returns how many workers and units are on each trainer, or on their way there.
func (p *Placement) loads() map[param.NodeID]int {
	// A worker's home is the trainer that has it or is to get it. units.reading counts the units in progress by node.
	loads := countByNode(p.workers.homes())
	for node, n := range p.units.reading {
		loads[node] += n
	}
	return loads
}

// stepOf names the first piece of work that a node is doing, or returns "" if it has none. The name is the key under
// which interruptions of that work are counted. Each worker and unit has its own name, so that a large cluster can lose
// many nodes in one long round without reaching maxRetries. saver is the node that writes the model.
func (p *Placement) stepOf(x *member, saver param.NodeID) string {
	switch {
	case p.scan.active() == x.Node:
		return "reading the data"
	case p.phase == Saving && saver == x.Node:
		return "writing the model"
	// The node has been asked to open the data, and the job waits for that.
	case x.trainer == asked && (p.phase == Preparing || len(p.trainers()) == 0):
		return "opening the data"
	}
	for _, u := range p.units.list {
		// A unit's Set names its rows, such as the test data. IsScan marks the units of the first reading of the files.
		if u.node == x.Node && !u.done && u.Set.IsScan() {
			return fmt.Sprintf("reading unit %d of the data (%s)", u.Number, u.Set)
		}
		if u.node == x.Node && !u.done {
			return fmt.Sprintf("%s unit %d of the %s data", p.phase, u.Number, u.Set)
		}
	}
	for _, w := range p.workers.all {
		if w.node == x.Node && w.hosted() {
			return fmt.Sprintf("worker %d", w.id)
		}
	}
	return ""
}

// countByNode returns how often each node occurs in a list, ignoring empty entries.
func countByNode(nodes []param.NodeID) map[param.NodeID]int {
	n := map[param.NodeID]int{}
	for _, node := range nodes {
		if node != "" {
			n[node]++
		}
	}
	return n
}
