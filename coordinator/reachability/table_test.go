package reachability

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
)

// cluster drives a Table. A node's address is its name, and its roles are the letters t and s in that name. The
// coordinator's own node is "home".
type cluster struct {
	*Table
	now        time.Time
	failures   map[param.NodeID][]Failure
	conditions map[param.NodeID]Condition
}

func newCluster(names ...param.NodeID) *cluster {
	c := &cluster{Table: New("home"), now: time.Unix(1e9, 0), failures: map[param.NodeID][]Failure{},
		conditions: map[param.NodeID]Condition{}}
	for _, name := range append(names, "home") {
		c.Join(Node{Name: name, Address: string(name), Home: name == "home",
			Trainer: strings.Contains(string(name), "t"), Server: strings.Contains(string(name), "s")})
	}
	c.pass(time.Second)
	return c
}

// block makes links time out, each given as "from>to".
func (c *cluster) block(links ...string) {
	for _, link := range links {
		from, to, _ := strings.Cut(link, ">")
		c.failures[param.NodeID(from)] = append(c.failures[param.NodeID(from)], Failure{Address: to, Error: "timeout"})
	}
}

// pass has all nodes report, and ticks, for a while. It returns the nodes that are then left out.
func (c *cluster) pass(d time.Duration) string {
	for end := c.now.Add(d); c.now.Before(end); {
		c.now = c.now.Add(100 * time.Millisecond)
		for name := range c.nodes {
			c.Report(c.now, name, c.failures[name])
		}
		c.Tick(c.now, func(name param.NodeID) Condition { return c.conditions[name] })
	}
	return strings.Trim(fmt.Sprint(c.AllLeftOut()), "[]")
}

func TestWhoIsLeftOut(t *testing.T) {
	for _, test := range []struct {
		name  string
		nodes []param.NodeID
		links []string
		want  string
	}{
		{"inward firewall", []param.NodeID{"s1", "s2", "t1", "t2"}, []string{"t1>s1", "t2>s1"}, "s1"},
		{"outward firewall", []param.NodeID{"s1", "s2", "t1", "t2"}, []string{"t1>s1", "t1>s2"}, "t1"},
		{"a pair loses its target", []param.NodeID{"s1", "s2", "t1", "t2"}, []string{"t1>s1"}, "s1"},
		{"the last server stays", []param.NodeID{"s1", "t1", "t2", "t3"}, []string{"t1>s1", "t2>s1"}, "t1 t2"},
		{"the last trainer stays", []param.NodeID{"s1", "s2", "s3", "t1"}, []string{"t1>s1", "t1>s2"}, "s1 s2"},
		{"unless nobody reaches it", []param.NodeID{"s1", "t1", "t2"}, []string{"t1>s1", "t2>s1"}, "s1"},
		{"the coordinator's node stays", []param.NodeID{"s1", "t1", "t2"}, []string{"t1>home", "home>s1"}, "s1 t1"},
		{"a node cannot reach itself", []param.NodeID{"st1", "st2"}, []string{"st1>st1"}, "st1"},
		{"no node at the address", []param.NodeID{"s1", "t1"}, []string{"t1>gone"}, ""},
	} {
		c := newCluster(test.nodes...)
		c.block(test.links...)
		if got := c.pass(6 * time.Second); got != test.want {
			t.Errorf("%s: left out %q, want %q", test.name, got, test.want)
		}
	}
}

// TestChoiceIsAMinimalCover checks random faults against the definition: every broken link has lost an end, and each node
// that is left out has a broken link to one that stays.
func TestChoiceIsAMinimalCover(t *testing.T) {
	names := []param.NodeID{"s1", "s2", "s3", "t1", "t2", "t3", "st1", "st2"}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newCluster(names...)
		var links [][2]param.NodeID
		for range 1 + random.IntN(10) {
			order := random.Perm(len(names))
			link := [2]param.NodeID{names[order[0]], names[order[1]]}
			links = append(links, link)
			c.block(string(link[0] + ">" + link[1]))
			c.pass(time.Duration(random.IntN(2000)) * time.Millisecond)
		}
		c.pass(6 * time.Second)
		out := c.AllLeftOut()
		needed := map[param.NodeID]bool{}
		for _, link := range links {
			fromOut, toOut := slices.Contains(out, link[0]), slices.Contains(out, link[1])
			if !fromOut && !toOut {
				t.Fatalf("seed %d: %v are left out, and both ends of %v get work", seed, out, link)
			}
			needed[link[0]] = needed[link[0]] || !toOut
			needed[link[1]] = needed[link[1]] || !fromOut
		}
		for _, node := range out {
			if !needed[node] {
				t.Fatalf("seed %d: %s is left out needlessly, with %v for %v", seed, node, out, links)
			}
		}
	}
}

func TestHowLongAFailureMustLast(t *testing.T) {
	for _, test := range []struct {
		name      string
		failure   Failure
		condition Condition
		want      time.Duration
	}{
		{"refused", Failure{Refused: true}, Quiet, 2 * time.Second},
		{"refused under load", Failure{Refused: true}, Busy, 2 * time.Second},
		{"timeout", Failure{}, Quiet, 5 * time.Second},
		{"timeout under load", Failure{}, Busy, time.Minute},
		{"timeout while data arrives", Failure{Heard: true}, Quiet, time.Minute},
	} {
		for _, end := range []param.NodeID{"s1", "t1"} {
			c := newCluster("s1", "s2", "t1")
			test.failure.Address, test.failure.Error = "s1", "error"
			c.failures["t1"] = []Failure{test.failure}
			c.conditions[end] = test.condition
			early := c.pass(test.want - 200*time.Millisecond)
			if late := c.pass(400 * time.Millisecond); early != "" || late != "s1" {
				t.Errorf("%s at %s: left out %q just before %v, and %q after", test.name, end, early, test.want, late)
			}
		}
	}
}

func TestNoBlameWithoutLastingEvidence(t *testing.T) {
	c := newCluster("s1", "s2", "t1")
	c.failures["t1"] = []Failure{{Address: "s1", Error: "refused", Refused: true}}
	c.conditions["s1"] = Silent
	if out := c.pass(time.Minute); out != "" {
		t.Errorf("left out %q for a silent node, whose lease decides", out)
	}
	clear(c.conditions)
	for range 10 {
		clear(c.failures)
		c.pass(100 * time.Millisecond)
		c.block("t1>s1")
		if out := c.pass(4 * time.Second); out != "" {
			t.Fatalf("left out %q for failures with successes in between", out)
		}
	}
}

// The links of a bad trainer break a few seconds apart. Leaving the first server out would roll its jobs back.
func TestSuspicionsCountInTheChoice(t *testing.T) {
	c := newCluster("s1", "s2", "t1", "t2")
	c.block("t1>s1")
	c.pass(3 * time.Second)
	c.block("t1>s2")
	if out := c.pass(2500 * time.Millisecond); out != "t1" {
		t.Errorf("left out %q, want t1", out)
	}
}

func TestProbationGrowsWithRelapses(t *testing.T) {
	c := newCluster("s1", "s2", "t1", "t2")
	for _, probation := range []time.Duration{2 * time.Second, 4 * time.Second, 8 * time.Second} {
		c.block("t1>s1", "t2>s1")
		c.pass(10 * time.Second)
		clear(c.failures)
		early := c.pass(probation - 200*time.Millisecond)
		if late := c.pass(400 * time.Millisecond); early != "s1" || late != "" {
			t.Fatalf("left out %q just before %v, and %q after", early, probation, late)
		}
	}
}

func TestLinksEndWithTheirNodes(t *testing.T) {
	c := newCluster("s1", "s2", "t1", "t2")
	c.block("t1>s1")
	c.pass(6 * time.Second)
	c.Leave("t1")
	if out := c.pass(100 * time.Millisecond); out != "" {
		t.Errorf("left out %q for a node that has left", out)
	}
	if vacant := c.Report(c.now, "t2", []Failure{{Address: "t1"}, {Address: "s1"}}); !slices.Equal(vacant, []string{"t1"}) {
		t.Errorf("vacant: %v", vacant)
	}
}
