package coordinator

import (
	"fmt"
	"slices"
	"time"

	"parley/internal/param"
)

// recovery replaces lost nodes: it reassigns their work, promotes replicas, or rolls the job back. It fails a job that
// keeps losing the same step.
type recovery struct {
	*jobContext
	recoveryStats
	ranges      *rangeSet
	workers     *workerSet
	units       *workUnitSet
	checkpoints *checkpointer
	flow        workflow
}

// recoveryStats counts a job's failures and repeated rounds, and measures how long training stalls after a
// failure.
type recoveryStats struct {
	repeated    param.Version // rounds that were done again, since the ranges went back
	from        param.Version // where they went back from, 0 when that has been counted
	restarts    int           // losses of nodes with work, and of workers that made no progress
	lost        time.Time     // when the rounds may have stopped for a loss; zero while they go on
	until       param.Version // the rounds go on again when this version exists
	outOfMemory int           // nodes that were lost while they worked on the job and had no memory left
	outlived    param.Version // of the newest checkpoint when the whole cluster was restarted last
	again       int           // how often the whole cluster was restarted since there was a newer checkpoint
	refusals    int           // how often servers have rejected fences since the rounds went on last

	rollbacks, takeovers RetryCounter
	steps                map[string]RetryCounter // of nodes, by name
}

// lose notes that the rounds may stand still from now on.
func (r *recoveryStats) lose(now time.Time) {
	if r.lost.IsZero() {
		r.lost = now
	}
}

// back notes that the ranges are at a version again, and the rounds after it are done once more.
func (r *recoveryStats) back(v param.Version) {
	r.repeated, r.from = r.repeated+max(r.from, v)-v, 0
}

// needs notes a version that cannot exist before what was lost has been replaced.
func (r *recoveryStats) needs(v param.Version) { r.until = max(r.until, v) }

// ends reports whether the rounds go on again after a loss, and how long they stood
// still. last is the version that no round goes beyond.
func (r *recoveryStats) ends(now time.Time, version, last param.Version) (took time.Duration, ended bool) {
	if r.lost.IsZero() || version < min(r.until, last) {
		return 0, false
	}
	took = now.Sub(r.lost)
	r.lost, r.until, r.refusals = time.Time{}, 0, 0
	return took, true
}

// forgive forgets the failures of a stream job that has learned from all rows. It makes no progress, but failures
// are not the reason.
func (r *recoveryStats) forgive() {
	r.again, r.outOfMemory, r.rollbacks, r.takeovers, r.steps = 0, 0, RetryCounter{}, RetryCounter{}, nil
}

// reassign takes all work from a trainer that is lost, and tells whether it had any.
func (c *recovery) reassign(node param.NodeID, reason string) bool {
	workers := c.workers.lose(node)
	units := c.units.lose(node)
	if len(workers) == 0 && units == 0 {
		return false
	}
	if c.data.plan == nil {
		c.emit(Event{Kind: "failure", Node: node, Message: fmt.Sprintf("node %s was lost (%s): its %d units of data are reassigned", node, reason, units)})
		return true
	}
	what := fmt.Sprintf("%d evaluations", units)
	if len(workers) > 0 {
		what = formatIDs("worker", workers)
	}
	c.lose(c.now)
	c.emit(Event{Kind: "failure", Node: node, Workers: workers, Round: param.Round(c.ranges.version()),
		Message: fmt.Sprintf("node %s was lost (%s), and with it %s", node, reason, what)})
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
	if v := r.moving; v != nil && slices.Contains(ids, v.id) { // the replica has taken its place
		r.moving = nil
	}
	return true
}

// promoteReplicas promotes the replicas of the given ranges. It does nothing and returns false unless each
// of them has a ready replica.
func (c *recovery) promoteReplicas(node param.NodeID, ids []param.RangeID, reason string) bool {
	r := c.ranges
	if len(ids) == 0 || slices.ContainsFunc(ids, func(id param.RangeID) bool { return !r.replicas[id].ready }) {
		return false
	}
	terms := make([]param.Term, len(c.workers.all))
	for i, w := range c.workers.all {
		terms[i] = w.term
	}
	with, copies := map[param.NodeID][]param.RangeID{}, map[param.NodeID][]param.RangeID{}
	for _, id := range ids {
		to := r.replicas[id].node
		with[to], copies[to] = append(with[to], id), append(copies[to], id.Copy(r.replicas[id].view))
		r.servers[id], r.made[to] = to, true
	}
	for _, to := range slices.Compact(slices.Sorted(slices.Values(r.servers))) {
		if len(with[to]) > 0 {
			c.send(to, Order{Promote: &PromoteReplicaOrder{Copies: copies[to], Terms: terms}})
			c.emit(Event{Kind: "failure", Node: node, Round: param.Round(r.version()),
				Message: fmt.Sprintf("parameter server %s was lost (%s): failover to node %s, which has the replicas of %s", node, reason, to, formatRanges(with[to]))})
		}
	}
	c.restarts++
	c.lose(c.now)
	c.needs(r.version() + 1)
	c.checkpoints.running = nil // a part of it is lost
	c.workers.fenceAgain()
	return true
}
