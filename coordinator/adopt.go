package coordinator

// This file is the second half of a takeover, in which a restarted or newly elected coordinator continues a job.
// Recover (takeover.go) has rebuilt the Machine from its stored state. The machine now collects an inventory from each
// node, and Machine.reconcile decides from these whether the work goes on in place, rolls back, or starts over.
//
// An inventory (parleyv1.Holding) lists what a node still has of the job: its ranges and replicas with their era, its
// workers, and whether it has opened the data (Prepared). It is nil if the node has nothing at all. The stored state
// says where the last coordinator had put things, and may be out of date:
//   - rangeSet.servers has the server of each range, and rangeSet.moving the one range that was moving, if any.
//   - rangeSet.replicas has the replica of each range. Its view is a serial number that tells it from earlier
//     replicas. A server lists a replica under the ID id.Copy(view), from which Original and View return the two
//     parts.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// takeoverMode says how a new coordinator continues a job.
type takeoverMode int

const (
	adoptWork takeoverMode = iota // workers and ranges stay where they are
	startOver                     // the job has nothing worth keeping
	replayLog                     // a stream job starts from its checkpoint, and repeats its logged segments
)

// coordinatorTakeover is the state of a restarted or newly elected coordinator while it waits for the nodes
// to reconnect.
type coordinatorTakeover struct {
	// jobParts are the Machine's components, such as its ranges, workers, checkpoints and members (the live nodes).
	jobParts

	// deadline is the deadline of the wait (Limits.Takeover).
	deadline time.Time
	// earlyDeadline is when the wait ends early, provided that replicas can replace the ranges of all absent nodes
	// (Limits.Return).
	earlyDeadline time.Time
	// nodes are waited for: the stored servers, trainers and holders of replicas. A node may occur twice. The list is
	// empty unless mode is adoptWork.
	nodes []param.NodeID
	// mode is what the workflow has chosen, given the stored state.
	mode takeoverMode
	// leftIn is the phase in which the last coordinator left the job.
	leftIn Phase
	// inventories has a copy of the inventory of each node that has reconnected. It is nil for a node that is known to
	// be dead.
	inventories map[param.NodeID]*parleyv1.Holding
	// deferred has one function for each other response that has arrived during the takeover, which applies it
	// afterwards.
	deferred []func()
}

// applyHolding records the inventory of a node. One that arrives after the takeover is ignored.
func applyHolding(m *Machine, from *member, h *parleyv1.Holding) {
	if m.takeover != nil {
		m.takeover.inventories[from.Node] = proto.CloneOf(h)
	}
}

// anyHasState reports whether any node still has state of the job.
func (t *coordinatorTakeover) anyHasState() bool {
	for _, h := range t.inventories {
		if h != nil {
			return true
		}
	}
	return false
}

// absent returns the nodes that have not reconnected.
func (t *coordinatorTakeover) absent() (nodes []param.NodeID) {
	seen := map[param.NodeID]bool{}
	for _, node := range t.nodes {
		if _, ok := t.inventories[node]; !ok && !seen[node] {
			nodes = append(nodes, node)
			seen[node] = true
		}
	}
	return nodes
}

// reconcile ends a takeover when all nodes have reconnected, or at its deadline, and then applies the deferred
// responses. If no node has any state of the job, the whole cluster was restarted.
func (m *Machine) reconcile() {
	t := m.takeover
	// A job that does not adopt its work has no list of nodes, so it waits for any node that knows it.
	waits := len(t.absent()) > 0 || t.mode != adoptWork && !t.anyHasState()
	if waits && m.now.Before(t.deadline) && !(m.now.After(t.earlyDeadline) && m.ranges.canFailOverAbsent(t)) {
		return
	}
	m.takeover = nil
	switch {
	// A user has asked the job to stop after a last checkpoint, but there is nothing left to save.
	case !t.anyHasState() && m.checkpoints.stopReason != "":
		m.stop(m.checkpoints.stopReason)
	case !t.anyHasState() && m.job.Run.Resume == "never":
		m.fail(fmt.Errorf("the cluster was restarted, and run.resume is never: continue with parley job resume %s",
			m.id))
	case !t.anyHasState() && !m.recovery.survivesRestart():
		m.fail(fmt.Errorf("the cluster was restarted %d times, and the job has written no new checkpoint since: "+
			"unless the job itself crashes its nodes, continue with parley job resume %s", m.recovery.clusterRestarts,
			m.id))
	// countTakeover counts this takeover. It fails the job itself, and returns true, if there have been too many at the
	// same version, that is without progress in between.
	case m.recovery.countTakeover(t, t.estimateVersion()):
	case t.mode != adoptWork:
		t.startOver()
	default:
		t.adopt()
	}
	for _, take := range t.deferred {
		take()
	}
}

// canFailOverAbsent reports whether the nodes that have reconnected can replace the absent ones. They cannot if an
// absent node may have the only copy of a range, be it the range itself or the replica of a server that has died.
func (r *rangeSet) canFailOverAbsent(t *coordinatorTakeover) bool {
	if t.mode != adoptWork || !t.anyHasState() {
		return false
	}
	absent := t.absent()
	for i, node := range r.servers {
		id := param.RangeID(i)
		c := r.replicas[id]
		if t.has(node, id) || t.hasReplica(id, c) {
			continue
		}
		if slices.Contains(absent, node) || slices.Contains(absent, c.node) {
			return false
		}
	}
	return true
}

// has reports whether a node has the range or replica with this ID.
func (t *coordinatorTakeover) has(node param.NodeID, id param.RangeID) bool {
	return slices.Contains(t.inventories[node].GetRanges(), id)
}

// hasReplica reports whether a stored replica of a range was ready for failover, and its node still has it.
func (t *coordinatorTakeover) hasReplica(id param.RangeID, c replica) bool {
	return c.ready && t.has(c.node, id.Copy(c.view))
}

// maxClusterRestarts is how many restarts of the whole cluster a job resumes from automatically, unless it writes a new
// checkpoint in between. A higher limit would survive more unrelated outages, but let a job that crashes the cluster do
// so more often.
const maxClusterRestarts = 3

// survivesRestart counts a restart of the whole cluster, and reports whether the job resumes automatically. The limit
// keeps a job that crashes its nodes from doing so forever.
func (c *recovery) survivesRestart() bool {
	// checkpointAtRestart is the version of the checkpoint at which the count began. A newer one shows progress.
	if last := c.checkpoints.newest(); last != nil && last.Version > c.checkpointAtRestart {
		c.checkpointAtRestart = last.Version
		c.clusterRestarts = 0
	}
	c.clusterRestarts++
	return c.clusterRestarts <= maxClusterRestarts
}

// adopt continues with the workers and ranges that the nodes report. The server of a missing range counts as lost. Its
// ranges fail over to their replicas if they have any, and otherwise the job rolls back.
func (t *coordinatorTakeover) adopt() {
	for _, x := range t.members {
		h := t.inventories[x.Node]
		// If the ranges have to be created anew, hadState marks the node as one that may still hold old ones.
		x.hadState = h != nil
		// The newest era that any node reports is the current one, since each rollback raises it.
		t.ranges.era = max(t.ranges.era, h.GetEra())
		if len(h.GetRanges()) > 0 {
			// The node was given ranges, so its access to the checkpoints need not be probed again.
			x.storage = storageVisible
		}
		if h.GetPrepared() {
			x.trainer = prepared
			t.workers.adopt(x.Node, h.Workers)
		}
	}
	t.emit(Event{Kind: "recovery", Message: "the coordinator was away, and has taken the job over"})
	r := t.ranges
	// The ranges exist already, so the Machine must not have them created. Missing ones are handled as failures.
	r.createSent = true
	r.created = map[param.NodeID]bool{}
	t.dropStaleRanges(r.era)
	r.settleMove(t)
	r.settleReplicas(t)
	missing := map[param.NodeID][]param.RangeID{}
	for i, node := range r.servers {
		id := param.RangeID(i)
		r.created[node] = true
		if !t.has(node, id) && (r.moving == nil || r.moving.id != id) {
			missing[node] = append(missing[node], id)
		}
	}
	const why = "it was missing or had different ranges when the coordinator returned"
	lose := func(node param.NodeID) {
		// loseServer rolls all ranges back to the newest checkpoint, so one call covers all missing servers.
		// rolledBackFrom is the version before that, from which the job counts its repeated rounds.
		t.recovery.rolledBackFrom = t.estimateVersion()
		t.recovery.loseServer(node, why)
	}
	// The interrupted rollback is done again. Any server will do as the lost one, which only the messages name.
	if t.phase == Recovering {
		lose(r.servers[0])
		return
	}
	for _, node := range slices.Sorted(maps.Keys(missing)) {
		// promoteReplicas fails these ranges over to their replicas, and returns false if it cannot.
		if !t.recovery.promoteReplicas(node, missing[node], why) {
			lose(node)
			return
		}
	}
	t.startTraining()
	// This tells all trainers which server has each range now.
	t.ranges.route()
}

// estimateVersion estimates the job's version during a takeover: the round of the slowest worker, or else the end of
// the last logged epoch. For a job that does not adopt its work, it is the version of the newest checkpoint.
func (t *coordinatorTakeover) estimateVersion() param.Version {
	if t.mode != adoptWork {
		if c := t.checkpoints.newest(); c != nil {
			return c.Version
		}
		return 0
	}
	var rounds []param.Round
	for _, h := range t.inventories {
		for _, w := range h.GetWorkers() {
			rounds = append(rounds, w.Round)
		}
	}
	if len(rounds) == 0 {
		// PerEpoch is the number of rounds in an epoch, and loggedEpochs counts the epochs whose end is in the events.
		return param.Version(t.data.plan.PerEpoch) * param.Version(t.ranges.loggedEpochs)
	}
	return param.Version(slices.Min(rounds))
}

// startOver has all nodes drop the job, and returns to Waiting.
func (t *coordinatorTakeover) startOver() {
	text := "the coordinator was away before training had begun: the job starts over"
	if t.mode == replayLog {
		text = "the coordinator was away: the job repeats its segments since the last checkpoint"
		t.recovery.restarts++
	} else if t.checkpoints.resume {
		text = "the coordinator was away: the job reads its data again, and continues from its last checkpoint"
	}
	t.emit(Event{Kind: "recovery", Message: text})
	for _, x := range t.members {
		// Again tells the node that the job is not over, but will begin anew.
		t.send(x.Node, &parleyv1.End{Reason: "the coordinator was away", Again: true})
	}
	t.enter(Waiting)
}

// dropStaleRanges removes the ranges of eras other than the given one from the nodes' inventories, since they are
// stale.
func (t *coordinatorTakeover) dropStaleRanges(era int64) {
	for _, h := range t.inventories {
		if h != nil && h.Era != era {
			h.Ranges = nil
		}
	}
}

// settleMove determines the outcome of a move that an earlier coordinator began. If neither server has the range in
// service, the move is still in progress. A move takes the range id from one server to another. Its field arrived says
// that the range has reached the new server, and is being replicated there before the workers are sent to it.
func (r *rangeSet) settleMove(t *coordinatorTakeover) {
	v := r.moving
	if v == nil {
		return
	}
	switch {
	case !v.arrived && t.has(v.from, v.id): // the range has not left
		r.moving = nil
	case t.has(v.to, v.id): // the move has invalidated the old replica
		r.moving = nil
		r.relocate(v.id, v.to)
		r.replicas[v.id] = replica{}
	// The range was lost after its arrival, or with one of the two servers. adopt then treats it as missing.
	case v.arrived || r.members.find(v.from) == nil || r.members.find(v.to) == nil:
		r.moving = nil
	}
}

// settleReplicas keeps the persisted replicas that still exist, and has the servers drop all others.
func (r *rangeSet) settleReplicas(t *coordinatorTakeover) {
	for _, id := range r.ids() {
		if t.hasReplica(id, r.replicas[id]) {
			continue
		}
		r.replicas[id] = replica{}
		if r.job.Run.Replicas > 1 && t.has(r.servers[id], id) {
			// An order without a destination has the server stop replicating the range.
			r.send(r.servers[id], &parleyv1.CopyOrder{Range: id})
		}
	}
	for _, x := range r.members {
		for _, id := range t.inventories[x.Node].GetRanges() {
			if !id.IsCopy() || int(id.Original()) >= len(r.replicas) {
				continue
			}
			// This is not the replica that the stored state names, so the order with Forget has the node delete it.
			if c := r.replicas[id.Original()]; c.node != x.Node || id != id.Original().Copy(c.view) {
				r.send(x.Node, &parleyv1.CopyOrder{Range: id.Original(), View: uint32(id.View()), Forget: true})
			}
		}
	}
}
