package coordinator

import (
	"slices"
	"testing"

	"parley/internal/param"
)

// crewOn is a crew of four workers on the trainers a and b, whose one server is s.
func crewOn(t testing.TB) *crew {
	d := deskOf(t, "s")
	for _, n := range []param.NodeID{"a", "b"} {
		d.members.add(Member{Node: n, Trainer: true})
		d.members.find(n).trainer = prepared
	}
	r := newRanges(d, 1)
	r.begin([]param.NodeID{"s"}, nil, isServer)
	c := newCrew(d, r, 4, 0)
	c.place([]param.NodeID{"a", "b"})
	c.answer()
	return c
}

// answer has the server agree to all fences.
func (c *crew) answer() []Assignment {
	var fences []Fence
	for _, w := range c.workers {
		fences = append(fences, Fence{Worker: w.id, Term: w.term, Next: 3})
	}
	return c.fenced("s", fences, 9)
}

// TestCrewLose: the workers of a node that is lost are homeless, and those that were on
// their way to it stay where they are.
func TestCrewLose(t *testing.T) {
	c := crewOn(t)
	if c.on("a") != 2 || c.on("b") != 2 {
		t.Fatalf("%d workers on a, %d on b", c.on("a"), c.on("b"))
	}
	stays := c.workers[slices.IndexFunc(c.workers, func(w *worker) bool { return w.node == "a" })].id
	c.move(c.find(stays), "b")
	lost := c.lose("b")
	if len(lost) != 2 || c.find(stays).standing != assigned || c.on("a") != 2 {
		t.Errorf("lost %v, %d workers on a", lost, c.on("a"))
	}
	c.place([]param.NodeID{"a"})
	if got := c.answer(); len(got) != 2 || c.on("a") != 4 {
		t.Errorf("assigned %+v, %d workers on a", got, c.on("a"))
	}
}

// TestCrewRestart: all begin anew under terms that nobody has had.
func TestCrewRestart(t *testing.T) {
	c := crewOn(t)
	highest := param.Term(0)
	for _, w := range c.workers {
		highest = max(highest, w.term)
	}
	if floor := c.restart(); floor <= highest || !c.any(homeless) || c.any(assigned) {
		t.Errorf("floor %d above term %d, workers %+v", floor, highest, c.workers[0])
	}
}
