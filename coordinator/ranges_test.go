package coordinator

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// contextOf is a jobContext with servers of these names.
func contextOf(t testing.TB, servers ...param.NodeID) *jobContext {
	d := &jobContext{id: "job", job: parse(t), limits: testLimits, otherLoad: noLoad, reportedWorkers: map[param.NodeID]string{}}
	for _, s := range servers {
		d.members.add(Member{Node: s, Bind: string(s) + ":1", Server: true})
	}
	return d
}

// TestRangesHear: what a server tells counts for ranges that it has, of this era, and the
// epochs that it leaves out stay known.
func TestRangesHear(t *testing.T) {
	r := newRangeSet(contextOf(t, "a"), 2)
	r.create([]param.NodeID{"a", "a"}, &Checkpoint{Version: 3}, isServer)
	if r.version() != 3 || r.ready() {
		t.Errorf("version %d, ready %v", r.version(), r.ready())
	}
	tell := func(by param.NodeID, era int64, v param.Version, first uint32, rows ...int64) {
		s := &parleyv1.RangeStatus{Range: 0, Era: era, Version: v, FirstTally: first}
		for _, n := range rows {
			s.Tallies = append(s.Tallies, &parleyv1.Tally{Rows: n})
		}
		r.updateStatus(by, s)
	}
	tell("a", 0, 5, 0, 10, 20)
	tell("b", 0, 9, 0) // has no ranges
	tell("a", 1, 9, 0) // of an era to come
	tell("a", 0, 7, 2, 30)
	if r.newest() != 7 || r.version() != 3 {
		t.Errorf("versions from %d to %d, want 3 to 7", r.version(), r.newest())
	}
	if diff := cmp.Diff([]*parleyv1.Tally{{Rows: 10}, {Rows: 20}, {Rows: 30}}, r.status[0].Tallies, protocmp.Transform()); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	r.newEra(8)
	tell("a", 0, 9, 0)
	if r.newest() != 7 || r.floor != 8 || r.createSent {
		t.Errorf("after the end of the era: %+v", r)
	}
}

// A server counts the bytes of a range from 0, so the job's totals must keep those of its earlier servers and eras.
func TestBytesSurviveMovesAndRollbacks(t *testing.T) {
	servers := []param.NodeID{"a", "b"}
	r := newRangeSet(contextOf(t, servers...), 2)
	report := func(id param.RangeID, bytes int64) {
		r.updateStatus(r.servers[id], &parleyv1.RangeStatus{Range: id, Era: r.era, Pushed: bytes, Pulled: 2 * bytes})
	}
	check := func(when string, want int64) {
		t.Helper()
		if pushed, pulled := r.transferred(); pushed != want || pulled != 2*want {
			t.Errorf("%s: %d pushed and %d pulled, want %d and %d", when, pushed, pulled, want, 2*want)
		}
	}
	r.create(r.placeOn(servers[:1]), nil, isServer)
	report(0, 100)
	report(1, 100)
	if !r.balance(servers) {
		t.Fatal("no range moves")
	}
	moved := r.moving.id
	r.handleArrival(r.moving, nil)
	check("on arrival", 200)
	report(moved, 10)
	report(moved, 30)
	check("after the move", 230)

	r.newEra(8)
	r.create(r.placeOn(servers), nil, isServer)
	report(0, 5)
	check("after a rollback", 235)

	r.forgetTrial()
	check("after a trial", 0)
}

// TestRangesBalance: one range moves at a time, until the load is even.
func TestRangesBalance(t *testing.T) {
	r := newRangeSet(contextOf(t, "a", "b"), 4)
	r.create(r.placeOn([]param.NodeID{"a"}), nil, isServer)
	r.created["a"] = true
	moves := 0
	for r.balance([]param.NodeID{"a", "b"}) {
		if moves++; moves > 2 || r.moving.from != "a" || r.moving.to != "b" {
			t.Fatalf("move %d: %+v", moves, r.moving)
		}
		r.handleArrival(r.moving, nil)
	}
	if len(r.of("a")) != 2 || len(r.of("b")) != 2 || !r.ready() {
		t.Errorf("a has %v, b %v, ready %v", r.of("a"), r.of("b"), r.ready())
	}
}

// A range leaves a server that is far slower than others with as many ranges, but not one that its own load slows down.
func TestRangesFollowOnlyRealSlowness(t *testing.T) {
	servers := []param.NodeID{"a", "b", "c", "d"}
	for name, c := range map[string]struct {
		ranges int
		speed  float64 // of the server of range 0
		moves  bool
	}{
		"the only holder":  {1, 0.1, false},
		"a little slower":  {4, 0.4, false},
		"slower with many": {16, 0.5, false},
		"far slower":       {4, 0.2, true},
	} {
		r := newRangeSet(contextOf(t, servers...), c.ranges)
		r.data.plan = &plan.Plan{Keys: 1000}
		r.create(r.placeOn(servers), nil, isServer)
		r.members.find(r.servers[0]).speed = c.speed
		if r.balance(servers) != c.moves {
			t.Errorf("%s: the move is %+v", name, r.moving)
		}
		if c.moves {
			if r.handleArrival(r.moving, servers); r.balance(servers) {
				t.Errorf("%s: a second move: %+v", name, r.moving)
			}
		}
	}
}
