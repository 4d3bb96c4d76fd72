package reachability

// This file chooses the nodes to leave out, for Table.Tick. Any two nodes of a job may have to talk, so each broken
// link must lose one of its ends. That is a vertex cover, which is found greedily: the usual faults are one bad node or
// one bad pair.
//
// t.links has the failing links, by the node that has dialed and the node that it cannot reach. A link is broken once
// it has failed for too long to be explained by load (table.go). A node that is left out gets no work, and t.leftOut is
// the previous choice. The node with Home, whose name is t.coordinator, is the coordinator's own. An edge is open, or
// uncovered, while neither of its ends is left out.

import (
	"cmp"
	"maps"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
)

// edge is a broken link between two nodes.
type edge struct {
	Link
	// to is the node at the link's address.
	to param.NodeID
}

// blame counts the failing links of a node. Those that are not broken yet count too, since the links of one bad node
// break a few seconds apart, and the first one alone does not show which end is bad.
type blame struct {
	// all counts its failing links in both directions.
	all int
	// incoming counts those on which it cannot be reached.
	incoming int
}

// choose returns the nodes to leave out, each with its broken links to the nodes that stay.
func (t *Table) choose() map[param.NodeID][]Link {
	edges, blames := t.edges()
	out := map[param.NodeID]bool{}
	// Every job needs the coordinator's node, which serves dictionaries and writes the model. So a node that has a
	// broken link with it is left out in any case, as is one that cannot reach itself.
	for _, e := range edges {
		switch {
		case t.blamesTarget(e):
			out[e.to] = true
		case t.nodes[e.to].Home:
			out[e.From] = true
		}
	}
	var chosen []param.NodeID
	for open := uncovered(edges, out); len(open) > 0; open = uncovered(open, out) {
		node := t.mostSuspect(open, blames, out)
		out[node] = true
		chosen = append(chosen, node)
	}
	// A later choice may have made an earlier one needless.
	for _, node := range chosen {
		delete(out, node)
		if len(uncovered(edges, out)) > 0 {
			out[node] = true
		}
	}
	return t.reasons(edges, out)
}

// edges returns the broken links in a fixed order, and the blame of each node.
func (t *Table) edges() ([]edge, map[param.NodeID]blame) {
	var edges []edge
	blames := map[param.NodeID]blame{}
	// by.node has dialed and failed, and to is the node that it cannot reach.
	for by, links := range t.links {
		for to, link := range links {
			blames[by.node] = blame{all: blames[by.node].all + 1, incoming: blames[by.node].incoming}
			blames[to] = blame{all: blames[to].all + 1, incoming: blames[to].incoming + 1}
			if link.broken() {
				edges = append(edges, edge{Link{From: by.node, Address: link.Address, Error: link.Error}, to})
			}
		}
	}
	slices.SortFunc(edges, func(a, b edge) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.to, b.to), cmp.Compare(a.Error, b.Error))
	})
	// The coordinator and the agent on its node may both have reported a link.
	return slices.CompactFunc(edges, func(a, b edge) bool { return a.From == b.From && a.to == b.to }), blames
}

// uncovered returns the edges of which both ends still get work.
func uncovered(edges []edge, out map[param.NodeID]bool) []edge {
	return slices.DeleteFunc(slices.Clone(edges), func(e edge) bool { return out[e.From] || out[e.to] })
}

// mostSuspect returns the end of an open edge that is best left out. It has the highest rank, whose criteria are
// compared in order.
func (t *Table) mostSuspect(open []edge, blames map[param.NodeID]blame, out map[param.NodeID]bool) param.NodeID {
	var trainers, servers int
	for name, n := range t.nodes {
		trainers += linalg.OneIf(n.Trainer && !out[name])
		servers += linalg.OneIf(n.Server && !out[name])
	}
	rank := func(name param.NodeID) []int {
		n := t.nodes[name]
		isLastOfRole := n.Trainer && trainers == 1 || n.Server && servers == 1
		return []int{
			linalg.OneIf(!isLastOfRole), // jobs can go on without it
			blames[name].all,
			linalg.OneIf(t.leftOut[name] != nil), // no work has to move
			blames[name].incoming,                // firewalls block inward more often than outward
		}
	}
	ends := map[param.NodeID]bool{}
	for _, e := range open {
		ends[e.From] = true
		ends[e.to] = true
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(ends)), func(a, b param.NodeID) int {
		return slices.Compare(rank(a), rank(b))
	})
}

// blamesTarget reports whether the node that cannot be reached is left out, whatever happens to the other end. That is
// so if the coordinator's node cannot reach it, or if it cannot reach itself.
func (t *Table) blamesTarget(e edge) bool { return e.From == t.coordinator || e.From == e.to }

// reasons returns the links for which each node is left out. Most links between two such nodes are a reason for
// neither.
func (t *Table) reasons(edges []edge, out map[param.NodeID]bool) map[param.NodeID][]Link {
	links := map[param.NodeID][]Link{}
	for _, e := range edges {
		switch {
		case out[e.to] && (!out[e.From] || t.blamesTarget(e)):
			links[e.to] = append(links[e.to], e.Link)
		case out[e.From] && !out[e.to]:
			links[e.From] = append(links[e.From], e.Link)
		}
	}
	return links
}
