package coordinator

import (
	"slices"
	"time"

	"parley/internal/param"
)

// standing says where a worker is on its way between trainers.
type standing int

const (
	homeless  standing = iota // it is on no trainer
	fencing                   // all servers raise its term, and then it goes to target
	assigned                  // it is on node
	releasing                 // it is on node, and goes to target at the end of its round
	finished                  // all ranges have the last version
)

// worker is what the coordinator knows of a worker.
type worker struct {
	id       param.Worker
	standing standing
	term     param.Term
	node     param.NodeID   // where it is, or has finished; empty while homeless or fencing
	target   param.NodeID   // where it goes; empty while it goes nowhere
	awaited  []param.NodeID // the servers that have not answered the fence
	next     param.Round    // the earliest round that a range needs from it, of the servers that have answered
	status   WorkerStatus
	moved    time.Time    // when it last made progress
	asked    time.Time    // when the release was asked for
	failures int          // in a row, in the round failed
	failed   param.Round  // the round that it failed in last
	avoid    param.NodeID // where it failed or stood still last: it goes there again only if there is no other node
	host     param.NodeID // where it was put last
	spent    param.Spent  // the time that it took under earlier assignments
	stalls   int          // times that it was taken from a node for making no progress
}

// home is where a worker is or is going to be.
func (w *worker) home() param.NodeID {
	if w.target != "" {
		return w.target
	}
	return w.node
}

// hosted reports whether a trainer runs the worker.
func (w *worker) hosted() bool { return w.standing == assigned || w.standing == releasing }

// leave takes the worker from where it is, and from its way to another node.
func (w *worker) leave() { w.standing, w.node, w.target = homeless, "", "" }

// total is what a worker has spent under all of its assignments.
func (w *worker) total() param.Spent {
	s := w.spent
	s.Add(w.status.Spent)
	return s
}

// crew has the workers of a job, by number, and places them on trainers. A worker that
// moves gets a new term.
type crew struct {
	*desk
	ranges  *ranges // whose servers refuse what workers send under earlier terms
	workers []*worker
	least   param.Term // this coordinator gives out no term below
}

// newCrew returns n workers that are nowhere.
func newCrew(d *desk, r *ranges, n int, least param.Term) *crew {
	c := &crew{desk: d, ranges: r, least: least, workers: make([]*worker, n)}
	for i := range c.workers {
		c.workers[i] = &worker{id: param.Worker(i), term: least}
	}
	return c
}

// resize changes the number of workers, while none is on a node.
func (c *crew) resize(n int) {
	for len(c.workers) < n {
		c.workers = append(c.workers, &worker{id: param.Worker(len(c.workers)), term: max(c.ranges.floor, c.least)})
	}
	c.workers = c.workers[:n]
}

// find returns a worker, nil if there is none of that number.
func (c *crew) find(id param.Worker) *worker {
	if int(id) >= len(c.workers) {
		return nil
	}
	return c.workers[id]
}

// under returns the worker that a node hosts under a term, nil if it does not.
func (c *crew) under(node param.NodeID, id param.Worker, term param.Term) *worker {
	if w := c.find(id); w != nil && w.hosted() && w.node == node && w.term == term {
		return w
	}
	return nil
}

// any reports whether a worker stands so.
func (c *crew) any(s standing) bool {
	return slices.ContainsFunc(c.workers, func(w *worker) bool { return w.standing == s })
}

// finished reports whether all workers have seen the last version everywhere.
func (c *crew) finished() bool {
	return !slices.ContainsFunc(c.workers, func(w *worker) bool { return w.standing != finished })
}

// homes returns where each worker is or is going to be. Finished ones count too: they
// leave no gap to fill.
func (c *crew) homes() []param.NodeID {
	homes := make([]param.NodeID, len(c.workers))
	for i, w := range c.workers {
		homes[i] = w.home()
	}
	return homes
}

// on returns how many workers are on a node, or on their way there.
func (c *crew) on(node param.NodeID) (n int) {
	for _, w := range c.workers {
		if w.home() == node {
			n++
		}
	}
	return n
}

// dismiss takes all workers from their nodes.
func (c *crew) dismiss() {
	for _, w := range c.workers {
		w.leave()
	}
}

// restart has all workers begin anew, and returns the floor of their terms: it is above all
// that were given out.
func (c *crew) restart() (floor param.Term) {
	floor = max(c.ranges.floor, c.least)
	for _, w := range c.workers {
		floor = max(floor, w.term+1)
	}
	for i, w := range c.workers {
		c.workers[i] = &worker{id: w.id, term: floor, host: w.host, spent: w.total()}
	}
	return floor
}

// lose takes the workers from a node that is lost, and returns them. Those that were
// about to leave for another node are fenced at once, since their target stands.
func (c *crew) lose(node param.NodeID) (lost []param.Worker) {
	var leaving []*worker
	for _, w := range c.workers {
		switch {
		case w.node == node && w.standing == releasing:
			lost, leaving = append(lost, w.id), append(leaving, w)
			c.fence(w)
		case w.node == node && w.standing == assigned:
			lost = append(lost, w.id)
			w.leave()
		case w.target == node && w.standing == releasing: // it can stay
			w.standing, w.target = assigned, ""
		case w.target == node:
			w.target = ""
		}
	}
	c.sendFences(leaving)
	return lost
}

// adopt leaves workers where a node says that they are, unless another node has them
// under a later term.
func (c *crew) adopt(node param.NodeID, found []WorkerStatus) {
	for _, s := range found {
		if w := c.find(s.Worker); w != nil && (w.standing == homeless || w.status.Term < s.Term) {
			*w = worker{id: w.id, standing: assigned, term: s.Term, node: node, host: node, status: s, moved: c.now}
		}
	}
}

// hear takes what a node tells of a worker, if it hosts it.
func (c *crew) hear(node param.NodeID, s WorkerStatus) {
	w := c.find(s.Worker)
	if w == nil || w.node != node || w.term != s.Term || w.standing == finished {
		return
	}
	spent := s.Spent
	if s.Spent = w.status.Spent; w.status != s { // time alone is no progress
		w.moved = c.now
	}
	w.status, w.status.Spent = s, spent
}
