package coordinator

import (
	"maps"
	"slices"
	"testing"

	"parley/internal/param"
)

// A job keeps its workers and ranges together, on the nodes that no other job has reserved, also when it grows.
func TestReservation(t *testing.T) {
	f := newFixture(t, parse(t, "run.ranges=6", "run.max_servers=1", "run.max_trainers=1"), manifest(200, 1, 2))
	others := map[param.NodeID]NodeLoad{"a": {Reservations: 1}, "b": {Reservations: 2}, "c": {Workers: 1, Ranges: 9},
		"d": {Workers: 9, Ranges: 1, Reservations: 2}}
	f.SetOtherLoad(func(n param.NodeID) NodeLoad { return others[n] })
	for _, node := range []string{"c", "a", "b", "d"} {
		f.join(node, true, true)
	}
	uses := func(want ...param.NodeID) {
		t.Helper()
		if got := slices.Sorted(maps.Keys(f.spread())); !slices.Equal(got, want) {
			t.Errorf("the job uses %v, want %v", got, want)
		}
		if got := f.Placement().Share(); got != float64(len(want))/4 {
			t.Errorf("its share is %v with the nodes %v", got, want)
		}
	}
	if got := f.Placement().Loads(); len(got) != 1 || got["c"].Reservations != 1 {
		t.Errorf("the loads before training: %v", got)
	}
	f.run(Training)
	f.settle()
	uses("c")
	if f.members.find("a").trainer != prepared {
		t.Fatal("a is not the spare")
	}
	others["d"] = NodeLoad{}
	f.scale(2, 2)
	uses("c", "d")
}
