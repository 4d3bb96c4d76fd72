package coordinator

// This file moves workers between trainers (docs/adr/0003-fencing.md). A worker that is running is first released at
// the end of its round. It is then fenced: every server raises its term, and answers with the round that it needs next.
// When all have answered, the worker is assigned to its new trainer. Workers that fail or stall take the same way,
// without the release. workerset.go has their state.
//
// The states on this way are assigned, releasing, fencing and assigned again. An unassigned worker has no trainer. A
// worker's node is where it runs, its target where it is going, and its home the target if it has one, and otherwise
// the node. Its field avoid is where it last failed or stalled. The Placement calls place while the job trains, and
// rounds.go passes on the responses and the timeouts.

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// place gives every unassigned worker a trainer, and moves workers to even out the load. A
// worker that moves is fenced on every server before its new trainer hears of it, so
// nobody acts on an assignment it no longer holds.
func (c *workerSet) place(trainers []param.NodeID) {
	// The placer divides the workers by the number and speed of each trainer's cores. With teams it keeps consecutive
	// workers together: those of a full-batch method, because a trainer sends one sum for each aligned group of them,
	// which costs as much as computing teamCost workers, and those that read Consecutive shards. others counts the
	// workers of other jobs on a node.
	by := placer{
		job:      c.id,
		others:   c.otherWorkers,
		capacity: c.members.capacityOf,
		teams:    c.job.Method().FullBatch() || c.job.Run.Consecutive,
		teamCost: c.teamCost,
	}
	homes := c.homes()
	var fenced []*worker
	for i, node := range by.place(trainers, homes) {
		w := c.all[i]
		if node == w.avoid && w.home() != node {
			node = c.insteadOf(node, w, trainers)
		}
		if node == homes[i] && w.state != unassigned {
			continue
		}
		if c.move(w, node) {
			fenced = append(fenced, w)
		}
	}
	c.sendFences(fenced)
}

// insteadOf returns a trainer other than the node where a worker has failed, even at the cost of balance. A placed
// worker stays where it is, or it might move forever.
func (c *workerSet) insteadOf(node param.NodeID, w *worker, trainers []param.NodeID) param.NodeID {
	if slices.Contains(trainers, w.home()) {
		return w.home()
	}
	return cmp.Or(c.otherThan(node, trainers), node)
}

// otherThan returns the trainer with the fewest workers that is not the given one.
func (c *workerSet) otherThan(node param.NodeID, trainers []param.NodeID) param.NodeID {
	best := param.NodeID("")
	load := countByNode(c.homes())
	for _, n := range trainers {
		if n != node && (best == "" || load[n] < load[best]) {
			best = n
		}
	}
	return best
}

// move starts moving a worker to a node, and reports whether a fence must be sent.
func (c *workerSet) move(w *worker, node param.NodeID) (fence bool) {
	switch w.state {
	case unassigned:
		w.target = node
		c.fence(w)
		return true
	case assigned:
		w.state = releasing
		w.target = node
		w.releaseAskedAt = c.now
		c.send(w.node, &parleyv1.Release{Workers: []*parleyv1.Assignment{{Worker: w.id, Term: w.term}}})
	case fencing, releasing:
		w.target = node
	}
	return false
}

// fence begins a new term of a worker.
func (c *workerSet) fence(w *worker) {
	// No fence is sent while a range moves between servers. The worker is placed again after that move.
	if c.ranges.moving != nil {
		w.unassign()
		return
	}
	w.state = fencing
	w.node = ""
	// minTerm is above all terms of the job's earlier coordinators.
	w.term = max(w.term+1, c.minTerm)
	w.awaited = c.ranges.nodes()
	w.nextRound = math.MaxUint64 // each server's answer lowers it
}

// sendFences tells every server of the workers' new terms.
func (c *workerSet) sendFences(workers []*worker) {
	var fences []*parleyv1.Fence
	for _, w := range workers {
		if w.state == fencing {
			fences = append(fences, &parleyv1.Fence{Worker: w.id, Term: w.term})
		}
	}
	if len(fences) == 0 {
		return
	}
	for _, node := range c.ranges.nodes() {
		o := NewOrder(&parleyv1.FenceOrder{Fences: fences, Ranges: c.ranges.of(node)})
		o.AfterScores = c.job.StopByEvaluation() != nil
		c.sendOrder(node, o)
	}
}

// fenceAgain repeats the pending fences under new terms, after the loss of a server.
func (c *workerSet) fenceAgain() {
	var waiting []*worker
	for _, w := range c.all {
		if w.state == fencing {
			c.fence(w)
			waiting = append(waiting, w)
		}
	}
	c.sendFences(waiting)
}

// fenced takes a server's response to fences, and returns the resulting assignments. Once all servers have responded, a
// worker starts on its target with the earliest round that any range needs from it. The workers end before the round
// until.
func (c *workerSet) fenced(by param.NodeID, fences []*parleyv1.Fence, until param.Round) (all []*parleyv1.Assignment) {
	ready := map[param.NodeID][]*parleyv1.Assignment{}
	for _, f := range fences {
		w := c.find(f.Worker)
		if w == nil || w.state != fencing || w.term != f.Term || !slices.Contains(w.awaited, by) {
			continue
		}
		w.awaited = slices.DeleteFunc(w.awaited, func(n param.NodeID) bool { return n == by })
		w.nextRound = min(w.nextRound, f.Next)
		if len(w.awaited) > 0 {
			continue
		}
		// The target is gone, or does not have the job's data open.
		if x := c.members.find(w.target); x == nil || x.trainer != prepared {
			w.unassign()
			continue
		}
		w.begin(c.now)
		a := &parleyv1.Assignment{Worker: w.id, Term: w.term, Round: w.nextRound, Until: until}
		ready[w.node] = append(ready[w.node], a)
		all = append(all, a)
	}
	for _, x := range c.members {
		if len(ready[x.Node]) > 0 {
			c.assign(x.Node, ready[x.Node])
		}
	}
	return all
}

// awaits reports whether the workers of some fences still wait for the answers of servers.
func (c *workerSet) awaits(fences []*parleyv1.Fence) bool {
	return !slices.ContainsFunc(fences, func(f *parleyv1.Fence) bool {
		w := c.find(f.Worker)
		return w == nil || w.state != fencing
	})
}

// begin puts a fenced worker on its target.
func (w *worker) begin(now time.Time) {
	w.state = assigned
	w.node = w.target
	w.target = ""
	w.lastProgress = now
	w.lastHost = w.node
	// The time of the last assignment is added to that of the earlier ones, before its status is replaced.
	w.spent = w.total()
	w.status = &parleyv1.WorkerStatus{Worker: w.id, Term: w.term, Round: w.nextRound}
}

// assign sends some assignments to a trainer, and logs them unless they repeat its last ones.
func (c *workerSet) assign(node param.NodeID, list []*parleyv1.Assignment) {
	e := Event{Kind: "assignment", Node: node, Round: list[0].Round}
	for _, a := range list {
		e.Workers = append(e.Workers, a.Worker)
		e.Round = min(e.Round, a.Round)
	}
	workers := formatIDs("worker", e.Workers)
	e.Message = fmt.Sprintf("%s on node %s from round %d", workers, node, e.Round)
	if c.reportedWorkers[node] != workers {
		c.emit(e)
		c.reportedWorkers[node] = workers
	}
	c.send(node, &parleyv1.Assign{Workers: list})
}

// failed restarts a worker after a transient error, preferably elsewhere. Otherwise it returns the error that fails the
// job. It also does so after limits.Tries failures without reaching a later round.
func (c *workerSet) failed(w *worker, round param.Round, err error) error {
	node := w.node
	if !isTransient(err) {
		return c.errorAt(node, fmt.Errorf("worker %d, round %d: %w", w.id, round, err))
	}
	if round > w.failedRound {
		w.failures = 0
	}
	w.failedRound = round
	w.avoid = node
	w.failures++
	if w.failures >= c.limits.Tries {
		return c.errorAt(node, fmt.Errorf("worker %d, round %d, failed %d times: %w", w.id, round, w.failures, err))
	}
	c.emit(Event{
		Kind:    "failure",
		Node:    node,
		Workers: []param.Worker{w.id},
		Round:   round,
		Message: fmt.Sprintf("worker %d on node %s: %v; restarting it", w.id, node, err),
	})
	w.unassign()
	return nil
}

// evictStalled fences the stalled and overdue workers, and returns their number. A stalled worker is moved only if
// there is another trainer. An overdue one keeps the target to which it was already going.
func (c *workerSet) evictStalled(trainers []param.NodeID) int {
	var fenced []*worker
	for _, w := range c.all {
		if !c.overdue(w) && !(c.stalled(w) && c.otherThan(w.node, trainers) != "") {
			continue
		}
		c.emit(Event{
			Kind:    "failure",
			Node:    w.node,
			Workers: []param.Worker{w.id},
			Round:   w.status.Round,
			Message: fmt.Sprintf("worker %d on node %s made no progress for %v: moving it to another node",
				w.id, w.node, c.now.Sub(w.lastProgress).Round(time.Second)),
		})
		w.stalls++
		if w.state == assigned {
			w.target = c.otherThan(w.node, trainers)
			w.avoid = w.node
		}
		c.fence(w)
		fenced = append(fenced, w)
	}
	c.sendFences(fenced)
	return len(fenced)
}

// overdue reports whether a trainer has taken too long to release a worker. A long round is an excuse while the job is
// still computing, but not for a draining node, which must exit soon. idleFor reports that no node has been in a
// computation for so long.
func (c *workerSet) overdue(w *worker) bool {
	if w.state != releasing || c.now.Sub(w.releaseAskedAt) <= c.limits.Release {
		return false
	}
	x := c.members.find(w.node)
	return x == nil || x.draining || c.idleFor(c.limits.Release)
}

// stalled reports whether a worker makes no progress although its node is alive. The timeout doubles each time, so that
// a batch that is slow everywhere finishes eventually. A worker that is Waiting for the servers or for other workers is
// not at fault.
func (c *workerSet) stalled(w *worker) bool {
	patience := c.limits.Stall << min(w.stalls, 16)               // the bound prevents an overflow
	idle := c.idleFor(patience) || c.job.Run.Consistency == "asp" // under ASP the others keep computing
	return w.state == assigned && !w.status.Waiting && c.now.Sub(w.lastProgress) > patience && idle
}

// formatIDs returns "worker 3" or "workers 1, 2, 5".
func formatIDs[T param.Worker | param.RangeID](noun string, ids []T) string {
	if len(ids) != 1 {
		noun += "s"
	}
	return noun + " " + commaList(ids)
}
