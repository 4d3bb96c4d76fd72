package coordinator

import (
	"cmp"
	"hash/fnv"
	"slices"

	"parley/internal/param"
)

// Place puts units (workers or ranges) on nodes. previous[i] is where unit i is, empty
// for nowhere, and the result says where each unit goes. No node gets more than one unit
// more than another, and no unit moves without need.
//
// Some nodes may get one unit more. If there are units without a node, others decides
// which: it returns what a node has of other jobs, and may be nil. The nodes with the
// least come first. After that a hash of job and node decides (rendezvous hashing), so
// that small jobs do not all go to the same nodes. The result depends on nothing but the
// arguments.
func Place(job param.JobID, nodes []param.NodeID, previous []param.NodeID, others func(param.NodeID) int) []param.NodeID {
	return fill(job, nodes, previous, others, false)
}

// PlaceContiguous is Place for workers that should be next to their neighbours, because their
// trainer adds up what a param.WorkerTeam contributes.
func PlaceContiguous(job param.JobID, nodes []param.NodeID, previous []param.NodeID, others func(param.NodeID) int) []param.NodeID {
	return fill(job, nodes, previous, others, true)
}

func fill(job param.JobID, nodes []param.NodeID, previous []param.NodeID, others func(param.NodeID) int, teams bool) []param.NodeID {
	placed := make([]param.NodeID, len(previous))
	if len(nodes) == 0 {
		return placed
	}
	held := count(previous)
	missing, even := checkBalance(nodes, previous, held)
	if even {
		return slices.Clone(previous)
	}
	if others == nil || !missing {
		others = func(param.NodeID) int { return 0 }
	}
	bins := makeQuotas(job, nodes, len(previous), held, others)
	room := map[param.NodeID]*nodeQuota{}
	for _, b := range bins {
		room[b.node] = b
	}
	for i, node := range previous {
		if b := room[node]; b != nil && b.used < b.size {
			placed[i] = node
			b.used++
		}
	}
	for i := range placed {
		if placed[i] == "" {
			// Fill the emptiest first, so that consecutive units spread.
			b := slices.MinFunc(bins, func(a, b *nodeQuota) int { return cmp.Compare(a.used-a.size, b.used-b.size) })
			if teams && i > 0 && room[placed[i-1]].used < room[placed[i-1]].size {
				b = room[placed[i-1]]
			}
			placed[i] = b.node
			b.used++
		}
	}
	return placed
}

// checkBalance reports whether any unit is unplaced, and whether the placement is already balanced. That is the usual
// case, and saves the sorting.
func checkBalance(nodes, previous []param.NodeID, held map[param.NodeID]int) (missing, even bool) {
	each, more := len(previous)/len(nodes), len(previous)%len(nodes)
	there, full := 0, 0
	even = true
	for _, n := range nodes {
		there += held[n]
		if held[n] > each {
			full++
		}
		even = even && held[n] <= each+1
	}
	missing = there < len(previous)
	return missing, even && !missing && full == more
}

// nodeQuota is a node and the number of units that placement gives it.
type nodeQuota struct {
	node       param.NodeID
	weight     uint64
	held       int // units that it has already
	others     int // units of other jobs
	size, used int
}

// makeQuotas gives each node its share. The remainder goes to the nodes that hold
// the most already, then to those that have the least of other jobs, then by weight.
func makeQuotas(job param.JobID, nodes []param.NodeID, units int, held map[param.NodeID]int, others func(param.NodeID) int) []*nodeQuota {
	bins := make([]*nodeQuota, 0, len(nodes))
	for _, n := range nodes {
		bins = append(bins, &nodeQuota{node: n, weight: rendezvousWeight(job, n), held: held[n], others: others(n)})
	}
	slices.SortFunc(bins, func(a, b *nodeQuota) int {
		return cmp.Or(-cmp.Compare(a.held, b.held), cmp.Compare(a.others, b.others), cmp.Compare(a.weight, b.weight), cmp.Compare(a.node, b.node))
	})
	each, more := units/len(nodes), units%len(nodes)
	for i, b := range bins {
		b.size = each
		if i < more {
			b.size++
		}
	}
	return bins
}

func rendezvousWeight(job param.JobID, node param.NodeID) uint64 {
	h := fnv.New64a()
	h.Write([]byte(job))
	h.Write([]byte{0})
	h.Write([]byte(node))
	return h.Sum64()
}
