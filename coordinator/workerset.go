package coordinator

// This file has the coordinator's view of a job's workers: where each one is, under which term, and what its trainer
// has last reported. workers.go has the protocol that moves them.
//
// The Machine and its components share one workerSet. To fence a worker is to have every server raise its term, and to
// release one is to have its trainer give it up at the end of a round. ranges.floor is the lowest term that the servers
// accept since the last rollback.

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// workerState is the stage of a worker's assignment to a trainer.
type workerState int

const (
	unassigned workerState = iota // it is on no trainer
	fencing                       // all servers raise its term, and then it goes to target
	assigned                      // it is on node
	releasing                     // it is on node, and goes to target at the end of its round
	finished                      // all ranges have the last version
)

// worker is the coordinator's view of a worker.
type worker struct {
	// id is its number, and its index in workerSet.all.
	id param.Worker
	// state is the stage of its assignment.
	state workerState
	// term increases with each assignment, so that servers can reject its former trainer.
	term param.Term
	// node is where it is, or has finished. It is "" while the worker is unassigned or fencing.
	node param.NodeID
	// target is where it goes, and "" while it goes nowhere.
	target param.NodeID
	// awaited has the servers that have not answered the fence.
	awaited []param.NodeID
	// nextRound is the earliest round that a range needs from it, of the servers that have answered.
	nextRound param.Round
	// status is a copy of its trainer's last report. It is never nil.
	status *parleyv1.WorkerStatus
	// lastProgress is when it last made progress.
	lastProgress time.Time
	// releaseAskedAt is when its release was asked for.
	releaseAskedAt time.Time
	// failures counts its consecutive failures in the same round.
	failures int
	// failedRound is the round that it failed in last.
	failedRound param.Round
	// avoid is where it last failed or stalled. That node is used again only as a last resort.
	avoid param.NodeID
	// lastHost is where it was put last. Unlike node, it is never cleared.
	lastHost param.NodeID
	// spent is the time that it took under earlier assignments.
	spent param.WorkerTime
	// stalls counts the times that it was taken from a node for making no progress.
	stalls int
}

// newWorker returns an unassigned worker.
func newWorker(id param.Worker, term param.Term) *worker {
	return &worker{id: id, term: term, status: new(parleyv1.WorkerStatus)}
}

// home is where a worker is or is going to be.
func (w *worker) home() param.NodeID { return cmp.Or(w.target, w.node) }

// hosted reports whether a trainer runs the worker.
func (w *worker) hosted() bool { return w.state == assigned || w.state == releasing }

// unassign leaves the worker without a trainer, so that the next placement fences and assigns it.
func (w *worker) unassign() {
	w.state = unassigned
	w.node = ""
	w.target = ""
}

// total is what a worker has spent under all of its assignments.
func (w *worker) total() param.WorkerTime {
	s := w.spent
	s.Add(w.status.Spent.Value())
	return s
}

// workerSet holds the workers of a job, by number, and places them on trainers. A worker that moves gets a
// new term.
type workerSet struct {
	*jobContext
	// ranges are those whose servers reject what workers send under earlier terms.
	ranges *rangeSet
	// all has the workers, by number.
	all []*worker
	// minTerm is the lowest term that this coordinator gives out. It is above all terms of earlier coordinators.
	minTerm param.Term
	// teamCost is how many workers a core computes in the time that it takes to send one sum of contributions
	// (choice.TeamCost). A trainer sends such sums for its workers, and their number depends on which workers it has,
	// so the division of the workers among trainers allows for this cost.
	teamCost float64
}

// newWorkerSet returns n unassigned workers. least becomes minTerm.
func newWorkerSet(d *jobContext, r *rangeSet, n int, least param.Term) *workerSet {
	c := &workerSet{jobContext: d, ranges: r, minTerm: least}
	c.resize(n)
	return c
}

// resize changes the number of workers, while none is on a node.
func (c *workerSet) resize(n int) {
	for len(c.all) < n {
		c.all = append(c.all, newWorker(param.Worker(len(c.all)), max(c.ranges.floor, c.minTerm)))
	}
	c.all = c.all[:n]
}

// find returns a worker, nil if there is none of that number.
func (c *workerSet) find(id param.Worker) *worker {
	if int(id) >= len(c.all) {
		return nil
	}
	return c.all[id]
}

// findHosted returns the worker that a node hosts under a term, nil if it does not.
func (c *workerSet) findHosted(node param.NodeID, id param.Worker, term param.Term) *worker {
	if w := c.find(id); w != nil && w.hosted() && w.node == node && w.term == term {
		return w
	}
	return nil
}

// any reports whether some worker is in a state.
func (c *workerSet) any(s workerState) bool {
	return slices.ContainsFunc(c.all, func(w *worker) bool { return w.state == s })
}

// finished reports whether all workers have seen the last version everywhere.
func (c *workerSet) finished() bool {
	return !slices.ContainsFunc(c.all, func(w *worker) bool { return w.state != finished })
}

// homes returns each worker's home. Finished workers are included, so that they cause no rebalancing.
func (c *workerSet) homes() []param.NodeID {
	return buffer.Map(c.all, (*worker).home)
}

// unassignAll has all workers placed again, as for a further epoch.
func (c *workerSet) unassignAll() {
	for _, w := range c.all {
		w.unassign()
	}
}

// restart unassigns all workers, and returns their new term, which is above all earlier ones.
func (c *workerSet) restart() (floor param.Term) {
	floor = max(c.ranges.floor, c.minTerm)
	for _, w := range c.all {
		floor = max(floor, w.term+1)
	}
	for i, w := range c.all {
		c.all[i] = newWorker(w.id, floor)
		c.all[i].lastHost = w.lastHost
		c.all[i].spent = w.total()
	}
	return floor
}

// waitingOn returns the workers that have ended an epoch on a node, or are about to begin the next one there.
func (c *workerSet) waitingOn(node param.NodeID) (waiting []param.Worker) {
	for _, w := range c.all {
		if !w.hosted() && w.lastHost == node && w.home() == node {
			waiting = append(waiting, w.id)
		}
	}
	return waiting
}

// lose takes the workers from a node that is lost, and returns them. Those that were
// about to leave for another node are fenced at once, since their target stands.
func (c *workerSet) lose(node param.NodeID) (lost []param.Worker) {
	var leaving []*worker
	for _, w := range c.all {
		switch {
		case w.node == node && w.state == releasing:
			lost = append(lost, w.id)
			leaving = append(leaving, w)
			c.fence(w)
		case w.node == node && w.state == assigned:
			lost = append(lost, w.id)
			w.unassign()
		case w.target == node && w.state == releasing: // it can stay
			w.state = assigned
			w.target = ""
		// It is being fenced for the lost node, and now has nowhere to go.
		case w.target == node:
			w.target = ""
		}
	}
	c.sendFences(leaving)
	return lost
}

// adopt accepts the workers that a node reports to a new coordinator, unless another node has them under a later term.
func (c *workerSet) adopt(node param.NodeID, found []*parleyv1.WorkerStatus) {
	for _, s := range found {
		if w := c.find(s.Worker); w != nil && (w.state == unassigned || w.status.Term < s.Term) {
			*w = worker{
				id:           w.id,
				state:        assigned,
				term:         s.Term,
				node:         node,
				lastHost:     node,
				status:       proto.CloneOf(s),
				lastProgress: c.now,
			}
		}
	}
}

// updateStatus records the status that a node reports for a worker, if the node hosts it.
func (c *workerSet) updateStatus(node param.NodeID, s *parleyv1.WorkerStatus) {
	w := c.find(s.Worker)
	if w == nil || w.node != node || w.term != s.Term || w.state == finished {
		return
	}
	// Spent is the time that the worker has used, which grows even while it is stuck, so the comparison leaves it out.
	w.status.Spent = s.Spent
	if !proto.Equal(w.status, s) { // time alone is no progress
		w.lastProgress = c.now
		w.status = proto.CloneOf(s)
	}
}
