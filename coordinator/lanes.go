package coordinator

// This file records how each node has used its time over the course of a job, for the chart with one lane for each node
// on the job's web page. The usageMeter (utilization.go) feeds it, and Machine.Timeline returns it.
//
// Heartbeats measure processes, each of which runs one node or several. A usage (timeshares.go) has a process's
// seconds as a member of the job, its processor time and its bytes on the network, all of which can be added and
// scaled. splitTime estimates from the usage of all processes how many of these seconds (present) each has spent
// computing and transferring.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"parley/internal/param"
)

// Lanes says how the nodes have divided their time in each interval of a job, over all its phases.
type Lanes struct {
	// Step is the length of an interval. The first one begins with the job.
	Step time.Duration
	// Nodes has the lanes, sorted by name.
	Nodes []Lane
	// Omitted counts the nodes beyond maxLanes, which are those that have worked least.
	Omitted int `json:",omitempty"`
}

// Lane has the intervals in which a node was a member.
type Lane struct {
	// Node is the first node of the process that was measured.
	Node param.NodeID
	// First is the number of its first interval.
	First int `json:",omitempty"`
	// Percents has, for each interval, the percentages of computing and of transferring, as in artifact.TimeShares. The
	// rest is waiting.
	Percents [][2]int
}

const (
	// maxLanes is enough for 64 nodes and their coordinators.
	maxLanes = 70
	// maxIntervals trades the resolution of the chart against the size of Lanes, which is stored with each ended job.
	maxIntervals = 64
)

// usageSeries is the usage of a process over the time of a job. Its intervals double in length when the job
// outgrows them.
type usageSeries struct {
	// merges counts how often the length of the intervals has doubled.
	merges int
	// intervals has the usage in each interval from the beginning of the job, and at most maxIntervals of them.
	intervals []usage
}

// step returns the current length of an interval. It begins as firstSlice, half a second.
func (c *usageSeries) step() time.Duration { return firstSlice << c.merges }

// cover merges intervals until maxIntervals of them reach to a time of the job.
func (c *usageSeries) cover(end time.Duration) {
	for ; end/maxIntervals > c.step(); c.merges++ {
		merged := make([]usage, (len(c.intervals)+1)/2)
		for i, u := range c.intervals {
			merged[i/2].add(u, 1)
		}
		c.intervals = merged
	}
}

// add spreads the usage between two times of the job over the intervals. rate is per second. usage.add adds a multiple
// of its first argument.
func (c *usageSeries) add(rate usage, from, to time.Duration) {
	c.cover(to)
	for step := c.step(); from < to && from/step < maxIntervals; {
		i := int(from / step)
		for len(c.intervals) <= i {
			c.intervals = append(c.intervals, usage{})
		}
		end := min(to, time.Duration(i+1)*step)
		c.intervals[i].add(rate, (end - from).Seconds())
		from = end
	}
}

// at returns the usage in an interval.
func (c *usageSeries) at(interval int) usage {
	if interval >= len(c.intervals) {
		return usage{}
	}
	return c.intervals[interval]
}

// lanes returns the lanes of the processes that this coordinator has measured.
func (m *usageMeter) lanes() (l Lanes) {
	// These are copies, sorted by name, so merging their intervals leaves the meter as it is.
	all, now := m.measuredProcesses()
	for i := range all {
		// Covering the same time gives the intervals of all processes the same length.
		all[i].series.cover(elapsed(m.begun(), now))
		l.Step = all[i].series.step()
		l.Nodes = append(l.Nodes, Lane{Node: all[i].Node})
	}
	working := map[param.NodeID]float64{} // seconds
	for interval := range maxIntervals {
		// The 0 says that nothing is known of the busiest process beyond its processor time.
		for i, split := range splitTime(all, func(p *processUse) usage { return p.series.at(interval) }, 0) {
			lane := &l.Nodes[i]
			if split.present == 0 { // the process was not a member of the job in this interval
				continue
			}
			if lane.Percents == nil {
				lane.First = interval
			}
			percent := func(seconds float64) int { return int(math.Round(100 * seconds / split.present)) }
			computing := percent(split.computing)
			lane.Percents = append(lane.Percents, [2]int{computing, min(percent(split.transferring), 100-computing)})
			working[lane.Node] += split.computing + split.transferring
		}
	}
	if len(l.Nodes) > maxLanes {
		slices.SortStableFunc(l.Nodes, func(a, b Lane) int { return cmp.Compare(working[b.Node], working[a.Node]) })
		l.Omitted = len(l.Nodes) - maxLanes
		l.Nodes = slices.Clone(l.Nodes[:maxLanes])
		slices.SortFunc(l.Nodes, func(a, b Lane) int { return cmp.Compare(a.Node, b.Node) })
	}
	return l
}
