package coordinator

// This file repairs a job after the loss of a node. Machine.handleNodeLoss calls it, as do the responses and timeouts
// that reveal a broken server. Workers and units go to other trainers. Ranges fail over to their replicas, or else all
// roll back to the last checkpoint. retries.go bounds how often that may happen.
//
// Units are the pieces of work on the data outside of rounds, such as scanning and evaluating. A stall lasts from a
// failure until the ranges have reached a version that shows that training goes on. A takeover is a new coordinator's
// continuing the job. The ranges are ready once all servers have created them, and a replica once it is complete.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// recovery replaces lost nodes: it reassigns their work, promotes replicas, or rolls the job back. It fails a job whose
// work is interrupted again and again at the same point.
type recovery struct {
	*jobContext
	recoveryStats
	// ranges fail over or roll back when a server is lost.
	ranges *rangeSet
	// workers are fenced or restarted.
	workers *workerSet
	// units of a lost trainer are distributed again.
	units *workUnitSet
	// checkpoints has the one to roll back to.
	checkpoints *checkpointer
	// flow is rewound in a rollback.
	flow workflow
}

// recoveryStats counts a job's failures and repeated rounds, and measures how long training stalls after a
// failure.
type recoveryStats struct {
	// repeated counts the rounds that were repeated because of rollbacks.
	repeated param.Version
	// rolledBackFrom is the version before the current rollback. It is 0 once that is added to repeated.
	rolledBackFrom param.Version
	// restarts counts the losses of nodes with work, and of workers that made no progress.
	restarts int
	// stalledSince is when a failure stalled training, and zero while it runs.
	stalledSince time.Time
	// resumedVersion is the version whose existence shows that training has resumed.
	resumedVersion param.Version
	// checkpointAtRestart is the version of the newest checkpoint at the last restart of the whole cluster.
	checkpointAtRestart param.Version
	// clusterRestarts counts the restarts of the whole cluster without a newer checkpoint.
	clusterRestarts int
	// rejectedFences counts the fences that servers have rejected since training last resumed.
	rejectedFences int

	// stalled is the time that failures have cost training. It counts from the last progress before each, since a
	// silent node is only noticed after its lease.
	stalled time.Duration
	// lastProgress is when the version last changed.
	lastProgress time.Time
	// lastVersion is the version that it changed to.
	lastVersion param.Version
	// stallPhases has the beginnings and ends of the stalls, for the Timeline.
	stallPhases []PhaseStart

	// A RetryCounter counts interruptions at one point of the job, and starts again when the job has moved on. Those
	// within a second count as one. At maxRetries (10) the job fails, since it may itself be crashing its nodes.

	// rollbacks counts the rollbacks to the same checkpoint.
	rollbacks RetryCounter
	// takeovers counts the takeovers at the same version.
	takeovers RetryCounter
	// steps counts the interruptions of each piece of work, such as one worker or unit, by a name for it, such as
	// "writing the model".
	steps map[string]RetryCounter
}

// beginStall records the start of a stall.
func (r *recoveryStats) beginStall(now time.Time) {
	if r.stalledSince.IsZero() {
		r.stalledSince = now
	}
}

// countRepeated counts the rounds that a rollback to version v repeats.
func (r *recoveryStats) countRepeated(v param.Version) {
	r.repeated = r.repeated + max(r.rolledBackFrom, v) - v
	r.rolledBackFrom = 0
}

// extendStall records that the stall lasts at least until version v exists.
func (r *recoveryStats) extendStall(v param.Version) { r.resumedVersion = max(r.resumedVersion, v) }

// endStall is called with the ranges' version after each heartbeat. It reports whether a stall has just ended, and its
// duration. last is the final version.
func (r *recoveryStats) endStall(now time.Time, version, last param.Version) (took time.Duration, ended bool) {
	if r.stalledSince.IsZero() && version != r.lastVersion {
		r.lastVersion = version
		r.lastProgress = now
	}
	if r.stalledSince.IsZero() || version < min(r.resumedVersion, last) {
		return 0, false
	}
	took = now.Sub(r.stalledSince)
	r.stalled += now.Sub(cmp.Or(r.lastProgress, r.stalledSince))
	r.lastVersion = version
	r.lastProgress = now
	r.stalledSince = time.Time{}
	r.resumedVersion = 0
	r.rejectedFences = 0
	return took, true
}

// resetRetries resets the failure counters of a stream job that has caught up with its source. Such a job makes no
// progress for lack of rows, so unrelated failures would otherwise add up until they fail it.
func (r *recoveryStats) resetRetries() {
	r.clusterRestarts = 0
	r.rollbacks = RetryCounter{}
	r.takeovers = RetryCounter{}
	r.steps = nil
}

// furthestVersion returns the highest version that a range has now, or had before the rollback that is in progress.
func (c *recovery) furthestVersion() param.Version { return max(c.ranges.newest(), c.rolledBackFrom) }

// reassign releases the workers and units of a lost trainer, and reports whether it had any.
func (c *recovery) reassign(x *member, reason string) bool {
	node := x.Node
	// Between two epochs a trainer runs no worker, but those that wait on it must move all the same.
	var waiting []param.Worker
	if !x.draining && (c.phase == Training || c.phase == Evaluating) {
		waiting = c.workers.waitingOn(node)
	}
	workers := append(c.workers.lose(node), waiting...)
	slices.Sort(workers)
	units := c.units.lose(node)
	if len(workers) == 0 && units == 0 {
		return false
	}
	// The job is still reading its data, so there is no training that could stall.
	if c.data.plan == nil {
		c.logf("failure", node, "node %s was lost (%s): its %d units of data are reassigned", node, reason, units)
		return true
	}
	what := fmt.Sprintf("%d evaluations", units)
	if len(workers) > 0 {
		what = formatIDs("worker", workers)
	}
	c.beginStall(c.now)
	c.emit(Event{
		Kind:    "failure",
		Node:    node,
		Workers: workers,
		Round:   param.Round(c.ranges.version()),
		Message: fmt.Sprintf("node %s was lost (%s), and with it %s", node, reason, what),
	})
	return true
}

// failOver promotes the replicas of a lost server's ranges, and reports whether that was possible. No round
// is repeated: workers resend their unacknowledged requests to the replicas.
func (c *recovery) failOver(node param.NodeID, reason string) bool {
	r := c.ranges
	ids := r.of(node)
	if !r.ready() || !c.promoteReplicas(node, ids, reason) {
		return false
	}
	// moving is the move of a range to another server that is in progress. It ends if its range was lost.
	if v := r.moving; v != nil && slices.Contains(ids, v.id) { // the replica has taken its place
		r.moving = nil
	}
	return true
}

// promoteReplicas promotes the replicas of the given ranges. It does nothing and returns false unless each of them has
// a ready replica. A server holds a replica under an ID of its own, which is made of the range's ID and the replica's
// serial number, its view.
func (c *recovery) promoteReplicas(node param.NodeID, ids []param.RangeID, reason string) bool {
	r := c.ranges
	if len(ids) == 0 || slices.ContainsFunc(ids, func(id param.RangeID) bool { return !r.replicas[id].ready }) {
		return false
	}
	// The servers get the workers' current terms, so that the promoted ranges reject former owners too.
	terms := buffer.Map(c.workers.all, func(w *worker) param.Term { return w.term })
	promoted := map[param.NodeID][]param.RangeID{} // the ranges that each server takes over
	copies := map[param.NodeID][]param.RangeID{}   // the IDs that their replicas have there
	for _, id := range ids {
		to := r.replicas[id].node
		promoted[to] = append(promoted[to], id)
		copies[to] = append(copies[to], id.Copy(r.replicas[id].view))
		r.relocate(id, to)
		r.created[to] = true
	}
	for _, to := range r.nodes() {
		if len(promoted[to]) > 0 {
			c.send(to, &parleyv1.Promote{Copies: copies[to], Terms: terms})
			c.emit(Event{
				Kind:  "failure",
				Node:  node,
				Round: param.Round(r.version()),
				Message: fmt.Sprintf("parameter server %s was lost (%s): failover to node %s, "+
					"which has the replicas of %s",
					node, reason, to, formatIDs("range", promoted[to])),
			})
		}
	}
	c.restarts++
	c.beginStall(c.now)
	c.extendStall(r.version() + 1)
	// The checkpoint that is being written, if any, has lost a part.
	c.checkpoints.running = nil
	// Pending fences would wait forever for the answer of the lost server.
	c.workers.fenceAgain()
	return true
}

// loseServer handles the loss of a server whose ranges cannot fail over.
func (c *recovery) loseServer(node param.NodeID, reason string) {
	c.restarts++
	c.beginStall(c.now)
	to, version := "the start", param.Version(0)
	if last := c.checkpoints.newest(); last != nil {
		to = fmt.Sprintf("the checkpoint of round %d", last.Version)
		version = last.Version
	}
	cause := fmt.Sprintf("parameter server %s was lost (%s)", node, reason)
	// countRetry fails the job, and returns true, if it has rolled back to this version too often.
	if c.countRetry(&c.rollbacks, version, "the job had to roll back to "+to, cause) {
		return
	}
	c.emit(Event{
		Kind:    "failure",
		Node:    node,
		Round:   param.Round(c.ranges.version()),
		Message: cause + ": the job rolls back to " + to,
	})
	c.rollback()
}

// rollback restores every range from the last complete checkpoint, or from the start, on the remaining
// servers. All workers restart under terms above all earlier ones, so that older messages are rejected.
func (c *recovery) rollback() {
	c.extendStall(c.ranges.version() + 1)
	c.rolledBackFrom = max(c.rolledBackFrom, c.ranges.version())
	// restart unassigns all workers and returns their new term. newEra only marks the ranges as not created, and
	// Machine.prepareServers then has the servers create them from the checkpoint.
	c.ranges.newEra(c.workers.restart())
	c.checkpoints.running = nil
	c.units.reset()
	// The workflow drops what it has derived from the lost parameters, such as an evaluation.
	c.flow.rewind()
	if c.phase != Preparing && !c.over() {
		c.enter(Recovering)
	}
}
