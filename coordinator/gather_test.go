package coordinator

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/internal/param"
	"parley/internal/plan"
)

// gathering returns a job in training, which may gather on one of the members.
func gathering(t *testing.T, m *plan.Manifest, members []Member, overrides ...string) *fixture {
	f := newFixture(t, parse(t, overrides...), m)
	f.limits.Gather = true
	for _, x := range members {
		x.Bind = string(x.Node) + ":1"
		f.rules[x.Node] = &node{terms: map[param.Worker]param.Term{}, begun: map[param.Worker]param.Round{}}
		f.names = append(f.names, x.Node)
		f.Join(f.now, x)
		f.route()
	}
	f.run(Training)
	f.settle()
	return f
}

func host(name param.NodeID, cores float64, memory int64) Member {
	return Member{Node: name, Trainer: true, Server: true, Cores: cores, MemoryLimit: memory}
}

func (f *fixture) used() []param.NodeID { return slices.Sorted(maps.Keys(f.spread())) }

func TestGather(t *testing.T) {
	const gb = 1 << 30
	small := manifest(200, 1, 2)
	equal := []Member{host("a", 1, gb), host("b", 1, gb), host("c", 1, gb)}
	trainer := func(name param.NodeID, cores float64) Member {
		return Member{Node: name, Trainer: true, Cores: cores, MemoryLimit: gb}
	}
	for _, c := range []struct {
		name      string
		data      *plan.Manifest
		members   []Member
		overrides []string
		only      string // the nodes of which it must use one; "" if it must use several
	}{
		{"equal nodes", small, equal, nil, "abc"},
		{"the most cores", small, []Member{host("a", 1, gb), host("b", 4, gb), host("c", 2, gb)}, nil, "b"},
		{"the most memory", small, []Member{host("a", 1, gb/2), host("b", 1, gb/2), host("c", 1, gb)}, nil, "c"},
		{"both roles", small, []Member{trainer("a", 8), host("b", 1, gb), trainer("c", 1)}, nil, "b"},
		{"separate roles", small, []Member{trainer("a", 1), trainer("b", 1), {Node: "c", Server: true, MemoryLimit: gb}}, nil, ""},
		{"too little memory", small, []Member{host("a", 1, 1000), host("b", 1, 1000)}, nil, ""},
		{"a limit of the user", small, equal, []string{"run.max_trainers=100"}, ""},
		{"replicas", small, equal, []string{"run.replicas=2"}, ""},
		{"much work in a round", manifest(200_000, 1, 2), equal, []string{"run.batch=50000"}, ""},
		{"many rows", manifest(1_000_000, 1, 2), equal, nil, ""},
	} {
		f := gathering(t, c.data, c.members, c.overrides...)
		used := f.used()
		if gathered := len(used) == 1; gathered != (c.only != "") || gathered && !strings.Contains(c.only, string(used[0])) {
			t.Errorf("%s: the job uses %v", c.name, used)
		}
		said := slices.ContainsFunc(f.events, func(e Event) bool { return strings.Contains(e.Message, "the job trains on 1 of 3 nodes") })
		if said != (c.only != "") {
			t.Errorf("%s: an event says that the job has gathered: %v", c.name, said)
		}
	}
}

func TestGatheredJobMoves(t *testing.T) {
	f := gathering(t, manifest(200, 1, 2), []Member{host("a", 1, 1<<30), host("b", 1, 1<<30), host("c", 1, 1<<30)})
	first := f.used()
	f.restarted(func(param.NodeID) bool { return true })
	f.settle()
	if got := f.used(); !slices.Equal(got, first) {
		t.Errorf("after a restart of the coordinator the job uses %v instead of %v", got, first)
	}
	f.leave(string(first[0]))
	f.run(Training)
	f.settle()
	if got := f.used(); len(got) != 1 || got[0] == first[0] {
		t.Errorf("after the loss of %v the job uses %v", first, got)
	}
	f.scale(0, 2) // which also lifts the limit on servers, since the user has not set it
	if len(countByNode(f.ranges.servers)) != 2 || len(countByNode(f.workers.homes())) != 2 {
		t.Errorf("after job scale: ranges on %v, workers on %v", f.ranges.servers, f.workers.homes())
	}
	f.finish()
	f.done()
}
