package coordinator

// This file has the arithmetic of load balancing: how many workers or ranges each node should get, given its cores and
// their measured speed (docs/adr/0051-blocks-and-shares.md). The placer (place.go) and the speedMeter (speeds.go) call
// it.
//
// Here a unit is one of the equal things that are divided, and a node's share is its number of units. With a
// full-batch method, a trainer adds up the contributions of its workers before it pushes them, along a fixed binary
// tree over all workers. A team is the run of workers below one node of that tree, and costs one push. So a share of
// 13 workers that begins at a multiple of 8 has three teams, of 8, 4 and 1, and a share of 16 can be a single team.

import (
	"cmp"
	"math/bits"
	"slices"

	"parley/internal/param"
)

// capacity says how fast a node works on a job.
type capacity struct {
	// cores is the number of cores that the node may use. It is a fraction under a CPU quota.
	cores float64
	// speed is that of each core, relative to the fastest node's. It is 1 until the job has measured another.
	speed float64
}

// time returns how long the node takes for a number of units (workers or ranges), as a multiple of the time that a core
// of speed 1 takes for one. A unit uses at most one core, so cores beyond the number of units do not help.
func (c capacity) time(units int) float64 {
	if units == 0 {
		return 0
	}
	return max(float64(units), c.cores) / c.cores / c.speed
}

// capacityOf returns the capacity of a member, or one core of speed 1 for any other node.
func (ms memberList) capacityOf(node param.NodeID) capacity {
	// Cores is 0 if the node has not reported it, and speed if the job has not measured it.
	if x := ms.find(node); x != nil {
		return capacity{cores: cmp.Or(x.Cores, 1), speed: cmp.Or(x.speed, 1)}
	}
	return capacity{cores: 1, speed: 1}
}

// sharesOf divides units among nodes so that the last one finishes as early as possible. A node that would only delay
// the others gets none. Where nodes would do equally well, those with fewer units come first, and then the earlier
// ones.
//
// A trainer sends one sum for each aligned group of its workers (param.WorkerTeam), which takes as long as computing
// teamCost workers. Shares that are multiples of a power of two have fewer teams, so they may be faster although they
// are less even. They never leave a further node idle. teamCost is 0 if the units have no teams.
func sharesOf(nodes []capacity, units int, teamCost float64) []int {
	best := assignGreedily(nodes, units, 1)
	least := timeWithTeams(nodes, best, teamCost)
	idle := countOf(best, 0)
	for grain := 2; teamCost > 0 && units > 0 && units%grain == 0; grain *= 2 {
		coarse := assignGreedily(nodes, units, grain)
		if countOf(coarse, 0) > idle {
			break
		}
		took := timeWithTeams(nodes, coarse, teamCost)
		// Among equal nodes, the coarser shares also win if they are no faster, but the finer ones send too much.
		if took < least || areEqual(nodes) && sendsTooMuch(best, units, teamCost) {
			best, least = coarse, took
		}
	}
	return best
}

// timeWithTeams returns when the last node has computed its share and sent its sums. A share has a team for each bit
// of its size. A node's link is taken to follow its cores, but not their speed.
func timeWithTeams(nodes []capacity, shares []int, teamCost float64) (longest float64) {
	for i, c := range nodes {
		longest = max(longest, c.time(shares[i])+teamCost*float64(bits.OnesCount(uint(shares[i])))/c.cores)
	}
	return longest
}

// areEqual reports whether all nodes have the same capacity.
func areEqual(nodes []capacity) bool {
	return !slices.ContainsFunc(nodes, func(c capacity) bool { return c != nodes[0] })
}

// sendsTooMuch reports whether equal nodes would move more bytes with these shares than the next power of two of nodes,
// each of which pulls and pushes once. That does not matter while a team's bytes take a tiny part of a node's time.
func sendsTooMuch(shares []int, units int, teamCost float64) bool {
	// negligible is the share of a node's time below which the cost of a team is ignored.
	const negligible = 0.02
	messages := len(shares) // one pull for each node, and below one push for each team
	for _, share := range shares {
		messages += bits.OnesCount(uint(share))
	}
	// The shift gives twice the number of nodes, rounded up to a power of two.
	return messages > 2<<bits.Len(uint(len(shares)-1)) && teamCost > negligible*float64(units)/float64(len(shares))
}

// assignGreedily gives out grain units at a time, each time to the node that would finish them first. It returns the
// number of units of each node. grain must divide units.
func assignGreedily(nodes []capacity, units, grain int) []int {
	shares := make([]int, len(nodes))
	if areEqual(nodes) { // the usual case needs no search
		for i := range shares {
			// The grains are divided evenly, and the first nodes get those that are left over.
			shares[i] = (units/grain + len(nodes) - 1 - i) / len(nodes) * grain
		}
		return shares
	}
	for range units / grain {
		best := 0
		for i, c := range nodes {
			order := cmp.Compare(c.time(shares[i]+grain), nodes[best].time(shares[best]+grain))
			if order < 0 || order == 0 && shares[i] < shares[best] {
				best = i
			}
		}
		shares[best] += grain
	}
	return shares
}

// makespan returns when the last node finishes its share.
func makespan(nodes []capacity, shares []int) (longest float64) {
	for i, c := range nodes {
		longest = max(longest, c.time(shares[i]))
	}
	return longest
}

// countOf returns how many nodes have a share of exactly the given size.
func countOf(shares []int, share int) (n int) {
	for _, s := range shares {
		if s == share {
			n++
		}
	}
	return n
}
