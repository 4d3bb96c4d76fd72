package coordinator

import (
	"slices"
	"testing"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// workersOn is a set of four workers on the trainers a and b, whose one server is s.
func workersOn(t testing.TB) *workerSet {
	d := contextOf(t, "s")
	for _, n := range []param.NodeID{"a", "b"} {
		d.members.add(Member{Node: n, Trainer: true})
		d.members.find(n).trainer = prepared
	}
	r := newRangeSet(d, 1)
	r.create([]param.NodeID{"s"}, nil, isServer)
	c := newWorkerSet(d, r, 4, 0)
	c.place([]param.NodeID{"a", "b"})
	c.answer()
	return c
}

// answer has the server agree to all fences.
func (c *workerSet) answer() []*parleyv1.Assignment {
	var fences []*parleyv1.Fence
	for _, w := range c.all {
		fences = append(fences, &parleyv1.Fence{Worker: w.id, Term: w.term, Next: 3})
	}
	return c.fenced("s", fences, 9)
}

// TestCrewLose: the workers of a node that is lost are unassigned, and those that were on
// their way to it stay where they are.
func TestCrewLose(t *testing.T) {
	c := workersOn(t)
	if c.on("a") != 2 || c.on("b") != 2 {
		t.Fatalf("%d workers on a, %d on b", c.on("a"), c.on("b"))
	}
	stays := c.all[slices.IndexFunc(c.all, func(w *worker) bool { return w.node == "a" })].id
	c.move(c.find(stays), "b")
	lost := c.lose("b")
	if len(lost) != 2 || c.find(stays).state != assigned || c.on("a") != 2 {
		t.Errorf("lost %v, %d workers on a", lost, c.on("a"))
	}
	c.place([]param.NodeID{"a"})
	if got := c.answer(); len(got) != 2 || c.on("a") != 4 {
		t.Errorf("assigned %+v, %d workers on a", got, c.on("a"))
	}
}

// TestCrewRestart: all begin anew under terms that nobody has had.
func TestCrewRestart(t *testing.T) {
	c := workersOn(t)
	highest := param.Term(0)
	for _, w := range c.all {
		highest = max(highest, w.term)
	}
	if floor := c.restart(); floor <= highest || !c.any(unassigned) || c.any(assigned) {
		t.Errorf("floor %d above term %d, workers %+v", floor, highest, c.all[0])
	}
}

// on returns how many workers are on a node, or on their way there.
func (c *workerSet) on(node param.NodeID) int { return countByNode(c.homes())[node] }
