package coordinator

// This file decides which node gets which worker, range or work unit. It is a pure function of its inputs, which the
// workerSet, the rangeSet and the workUnitSet call. capacity.go computes how many units each node should get.
//
// Here a unit is any of these three, and a node's quota is the number of units that it is to have. A capacity is a
// node's cores and their relative speed, from which sharesOf computes the quotas. A team is a run of consecutive
// workers whose contributions a trainer adds up and pushes as one. Teams are the subtrees of a binary tree over all
// workers, so a node pushes least if its workers are consecutive, and begin at a multiple of a large power of two.
//
// A unit uses at most one core, so a node computes n > 0 units in the time max(n, cores) / (cores·speed). An aligned run
// of n workers has a team for each bit that is set in n, and pushing them adds teamCost·teams / cores. sharesOf gives
// each unit to the node that would finish computing it first. If teamCost is above 0, it also tries that with 2, 4, 8
// or more units at a time, which gives fewer teams. It prefers those quotas if the last node then finishes earlier, or
// if the nodes are equal and would otherwise send too much.

import (
	"cmp"
	"hash/fnv"
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// placer puts units (workers or ranges) on nodes. No node gets more than one unit more than another of equal capacity,
// unless teams make that faster, and no unit moves without need.
//
// If some nodes must get one unit more, those with the least work of other jobs come first. After that a hash of job
// and node decides (rendezvous hashing), so that small jobs do not all go to the same nodes.
type placer struct {
	// job is hashed with the names of the nodes.
	job param.JobID
	// others returns how many units a node has of other jobs. It may be nil, and counts only if there are units without
	// a node.
	others func(param.NodeID) int
	// capacity is nil if all nodes are equal. Otherwise each gets the share with which the last one finishes earliest.
	capacity func(param.NodeID) capacity
	// teams keeps consecutive workers on the same node, because a trainer sends one sum for each param.WorkerTeam.
	teams bool
	// teamCost is the time of pushing the sum of one team, as a multiple of the time of computing one worker. It is 0
	// if teams make no difference.
	teamCost float64
}

// place returns the node of each unit. previous[i] is where unit i is now, or "" for nowhere. Without nodes, all
// results are "".
func (p placer) place(nodes, previous []param.NodeID) []param.NodeID {
	placed := make([]param.NodeID, len(previous))
	if len(nodes) == 0 {
		return placed
	}
	quotas := p.quotas(nodes, previous)
	room := map[param.NodeID]*nodeQuota{}
	for _, q := range quotas {
		room[q.node] = q
	}
	// Units stay where they are, as far as their node's quota allows. The others are placed below.
	for i, node := range previous {
		if q := room[node]; q != nil && q.used < q.size {
			placed[i] = node
			q.used++
		}
	}
	if p.teams {
		slices.SortFunc(quotas, func(a, b *nodeQuota) int {
			return compareForRuns(a.node, a.capacity, b.node, b.capacity)
		})
	}
	for i := range placed {
		if placed[i] != "" {
			continue
		}
		// Fill the node with the most room first, so that consecutive units spread, unless they are to stay together.
		// Among equals, the node with the larger quota waits, and so gets the last unit. That matters if the last unit
		// is the tiny range of the parameters that follow all columns, such as the bias.
		q := slices.MinFunc(quotas, func(a, b *nodeQuota) int {
			return cmp.Or(cmp.Compare(a.used-a.size, b.used-b.size), cmp.Compare(a.used, b.used))
		})
		if p.teams {
			// The unit joins the one before it if that node has room, and otherwise goes to the first node that has.
			// There is one, since the quotas add up to the number of units.
			q = quotas[slices.IndexFunc(quotas, (*nodeQuota).hasRoom)]
			if i > 0 && room[placed[i-1]].hasRoom() {
				q = room[placed[i-1]]
			}
		}
		placed[i] = q.node
		q.used++
	}
	return placed
}

// compareForRuns orders the nodes for assigning contiguous runs of rows. Scanning, fitting and worker placement all use
// this order, so that a trainer gets about the same rows in each phase. Nodes with more cores come first, so that their
// workers start at aligned numbers and form large teams (param.WorkerTeam).
func compareForRuns(a param.NodeID, ofA capacity, b param.NodeID, ofB capacity) int {
	return cmp.Or(cmp.Compare(ofB.cores, ofA.cores), cmp.Compare(a, b))
}

// nodeQuota is a node and the number of units that placement gives it.
type nodeQuota struct {
	// node is its name.
	node param.NodeID
	// capacity says how fast it works.
	capacity capacity
	// weight is its rendezvous hash, which breaks ties.
	weight uint64
	// held counts the units that it has already.
	held int
	// others counts its units of other jobs.
	others int
	// size is the number of units that it is to have.
	size int
	// used counts those that have been placed on it so far.
	used int
}

// hasRoom reports whether the node is to get another unit.
func (q *nodeQuota) hasRoom() bool { return q.used < q.size }

// quotas gives each node its share. Among nodes that would do equally well, further units go to those that hold the
// most already, then to those that have the least of other jobs, then by weight.
func (p placer) quotas(nodes, previous []param.NodeID) []*nodeQuota {
	held := countByNode(previous)
	// missing counts the units that are on none of the nodes. Without any, the load of other jobs is ignored, so that a
	// change in it moves nothing.
	missing := len(previous)
	for _, n := range nodes {
		missing -= held[n]
	}
	quotas := make([]*nodeQuota, len(nodes))
	for i, n := range nodes {
		quotas[i] = &nodeQuota{
			node:     n,
			capacity: capacity{cores: 1, speed: 1},
			weight:   rendezvousWeight(p.job, n),
			held:     held[n],
		}
		if p.capacity != nil {
			quotas[i].capacity = p.capacity(n)
		}
		if p.others != nil && missing > 0 {
			quotas[i].others = p.others(n)
		}
	}
	slices.SortFunc(quotas, func(a, b *nodeQuota) int {
		// Among nodes that would do equally well, sharesOf prefers those that come first in this order.
		byWeight := cmp.Compare(a.weight, b.weight)
		if p.teams && len(previous) >= len(nodes) { // the larger shares come first in the runs, so that all are aligned
			byWeight = 0
		}
		return cmp.Or(-cmp.Compare(a.held, b.held), cmp.Compare(a.others, b.others), byWeight,
			cmp.Compare(a.node, b.node))
	})
	capacities := buffer.Map(quotas, func(q *nodeQuota) capacity { return q.capacity })
	for i, size := range sharesOf(capacities, len(previous), p.teamCost) {
		quotas[i].size = size
	}
	return quotas
}

// rendezvousWeight returns a hash by which each job orders the nodes differently, but always in the same way.
func rendezvousWeight(job param.JobID, node param.NodeID) uint64 {
	h := fnv.New64a()
	h.Write([]byte(job))
	h.Write([]byte{0})
	h.Write([]byte(node))
	return h.Sum64()
}
