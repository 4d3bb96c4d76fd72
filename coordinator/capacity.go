package coordinator

import (
	"cmp"
	"slices"

	"parley/internal/param"
)

// capacity says how fast a node works on a job.
type capacity struct {
	cores float64 // a fraction if the node has a CPU quota
	speed float64 // of each core, relative to the fastest node's; 1 until the job has measured another
}

// time returns how long the node takes for a number of units (workers or ranges), as a multiple of the time that a core
// of speed 1 takes for one. A unit uses at most one core, so cores beyond the number of units do not help.
func (c capacity) time(units int) float64 {
	if units == 0 {
		return 0
	}
	return max(float64(units), c.cores) / c.cores / c.speed
}

// capacityOf returns the capacity of a member.
func (ms memberList) capacityOf(node param.NodeID) capacity {
	if x := ms.find(node); x != nil {
		return capacity{cores: cmp.Or(x.Cores, 1), speed: cmp.Or(x.speed, 1)}
	}
	return capacity{cores: 1, speed: 1}
}

// sharesOf divides units among nodes so that the last one finishes as early as possible. A node that would only delay
// the others gets none. Where nodes would do equally well, those with fewer units come first, and then the earlier ones.
//
// If teams is set, the shares are multiples of the largest power of two that leaves no further node idle and takes at
// most 5% longer. A trainer sends one sum for each aligned group of workers (param.WorkerTeam), so such shares need
// fewer messages.
func sharesOf(nodes []capacity, units int, teams bool) []int {
	const maxDelay = 1.05
	shares := deal(nodes, units, 1)
	finest, idle := makespan(nodes, shares), countOf(shares, 0)
	for grain := 2; teams && units > 0 && units%grain == 0; grain *= 2 {
		coarse := deal(nodes, units, grain)
		if makespan(nodes, coarse) > maxDelay*finest || countOf(coarse, 0) > idle {
			break
		}
		shares = coarse
	}
	return shares
}

// deal gives out grain units at a time, each time to the node that would finish them first.
func deal(nodes []capacity, units, grain int) []int {
	shares := make([]int, len(nodes))
	if !slices.ContainsFunc(nodes, func(c capacity) bool { return c != nodes[0] }) { // the usual case needs no search
		for i := range shares {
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

func countOf(shares []int, share int) (n int) {
	for _, s := range shares {
		if s == share {
			n++
		}
	}
	return n
}
