package sim

// This file has the partitions that leave all sessions intact, as firewalls do: some nodes still reach the coordinator,
// but not each other. The nodes report that, and the real reachability.Table decides which of them get no work.

import (
	"maps"
	"slices"
	"time"

	"parley/coordinator/reachability"
	"parley/internal/param"
)

// partition closes some links of a server: the one from or to another node, both of these, all that lead to it, or all
// that leave it. Half of the partitions outlast the run.
func (w *World) partition() {
	s := w.pickServer()
	if s == nil {
		return
	}
	others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !n.alive || n == s.node })
	if len(others) == 0 {
		return
	}
	const oneWayIn, oneWayOut, pair, allIn, allOut, shapes = 0, 1, 2, 3, 4, 5
	shape := w.Random.IntN(shapes)
	if shape < allIn {
		others = []*node{others[w.Random.IntN(len(others))]}
	}
	until := horizon
	if w.Chance(0.5) {
		until = w.Now() + w.UpTo(20*time.Second)
	}
	closeLink := func(x link) {
		w.closed[x] = max(w.closed[x], until)
		w.Tell("nothing gets from %s to %s until %v", x.from, x.to, until)
	}
	for _, other := range others {
		if shape == oneWayIn || shape == pair || shape == allIn {
			closeLink(link{other.name, s.name})
		}
		if shape == oneWayOut || shape == pair || shape == allOut {
			closeLink(link{s.name, other.name})
		}
	}
	w.Faults.Partitions++
}

// noteBlocked has the caller notice a message that a closed link has dropped. That is the sender, unless the message is
// a server's response to a trainer.
func (w *World) noteBlocked(x link) {
	if w.config.Partitions == 0 {
		return
	}
	if w.trainers[x.to] != nil {
		x = link{x.to, x.from}
	}
	caller := w.find(x.from)
	if caller.suspects == nil {
		caller.suspects = map[param.NodeID]bool{}
	}
	caller.suspects[x.to] = true
}

// failures checks the peers that the node suspects, and returns those that it still cannot reach. A call needs both
// directions. The firewalls of half of the runs reject, and the others drop.
func (n *node) failures() (failures []reachability.Failure) {
	w := n.world
	for _, peer := range slices.Sorted(maps.Keys(n.suspects)) {
		if max(w.closed[link{n.name, peer}], w.closed[link{peer, n.name}]) <= w.Now() {
			delete(n.suspects, peer)
			continue
		}
		failures = append(failures, reachability.Failure{Address: string(peer), Error: "blocked", Refused: w.Seed%2 == 0})
	}
	return failures
}

// reviewLinks collects the failures of all nodes, and tells the machine of those that are left out or return.
func (o *coordinatorNode) reviewLinks() {
	w := o.world
	if w.config.Partitions == 0 {
		return
	}
	conditionOf := func(name param.NodeID) reachability.Condition {
		if n := w.find(name); !n.alive || n.cut {
			return reachability.Silent
		}
		return reachability.Quiet
	}
	for _, n := range w.nodes {
		if o.sessions[n.name] != nil && conditionOf(n.name) == reachability.Quiet {
			o.links.Report(w.clock(), n.name, n.failures())
		}
	}
	for _, name := range o.links.Tick(w.clock(), conditionOf) {
		member := w.find(name).role.member()
		member.Unreachable = reachability.Describe(o.links.LeftOut(name))
		if member.Unreachable == "" {
			w.Faults.Readmitted++
		} else {
			w.Faults.LeftOut++
		}
		w.Tell("%s is unreachable: %q", name, member.Unreachable)
		o.machine.Join(w.clock(), member)
	}
}
