package coordinator

// This file detects slow trainers while the data is scanned and the features are fitted. The workUnitSet starts a
// readMeter when it deals out the units of a pass, and tells it when each trainer has finished.
//
// A unit is a part of the data that one trainer reads, and its size is in bytes or rows. A trainer's capacity is its
// number of cores and their speed, relative to the fastest node's. The result of this file is member.speed, by which
// later work is divided: it is below 1 for a slow trainer, and 0 stands for the normal speed of 1.

import (
	"slices"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
)

// readMeter measures how long each trainer takes for its share of the scan, or of a pass of fitting. A trainer that is
// much slower than its cores suggest gets less of the following phases, which are half of a typical job, instead of
// holding them up until speedMeter has measured a pass of training (docs/adr/0051-blocks-and-shares.md).
type readMeter struct {
	*jobContext
	// began is when the units were sent, to all trainers at once.
	began time.Time
	// shares has an entry for each trainer that got units.
	shares map[param.NodeID]*readShare
}

// readShare is one trainer's part of a pass over the data.
type readShare struct {
	// expected is its size divided by the trainer's capacity, which is proportional to the time that it should take.
	expected float64
	// seconds is its actual duration, and 0 until it is done.
	seconds float64
}

const (
	// lateFactor is how many times as long as expected a trainer must take to count as slow. It is large because files
	// differ in cost, storage varies, and rows from other trainers wait for a link.
	lateFactor = 2.0
	// minLateSeconds is how much longer it must also take, so that the jitter of a short pass does not count.
	minLateSeconds = 1.0
	// recoveredFactor is how many times as long as a normal trainer a slow one may take to get its whole share back. It
	// is below lateFactor, so that a share does not flip back and forth.
	recoveredFactor = 1.5
	// minReadSpeed limits the harm of a wrong measurement. The trainer usually keeps some work, and is measured again.
	minReadSpeed = 0.2
)

// newReadMeter begins to measure units that have just been dealt. It returns nil if they say nothing about speed: their
// sizes are unknown, or they are not the rows of a training job.
func newReadMeter(c *jobContext, units []*workUnit) *readMeter {
	// A job with a Task applies a model instead of training one.
	if c.job.Task != nil || c.job.IsStream() {
		return nil
	}
	total := map[param.NodeID]float64{}
	largest := map[param.NodeID]float64{}
	for _, u := range units {
		// Only the units of the scan (IsScan), and those that fit the features to the training or test rows, are
		// measured.
		fitted := c.phase == Fitting && (u.Set == plan.SetTrain || u.Set == plan.SetTest)
		if u.size == 0 || !fitted && !u.Set.IsScan() {
			return nil
		}
		total[u.node] += float64(u.size)
		largest[u.node] = max(largest[u.node], float64(u.size))
	}
	m := &readMeter{jobContext: c, began: c.now, shares: map[param.NodeID]*readShare{}}
	for node, size := range total { // a unit uses at most one core
		of := c.members.capacityOf(node)
		m.shares[node] = &readShare{expected: max(size/of.cores, largest[node]) / of.speed}
	}
	return m
}

// finish notes that a trainer has read all its units.
func (m *readMeter) finish(node param.NodeID) { m.shares[node].seconds = m.now.Sub(m.began).Seconds() }

// updateSpeeds compares each trainer with the median, once all have finished. It lowers the speed of those that were
// late, and raises that of slow ones that were early.
func (m *readMeter) updateSpeeds() {
	var durations, units []float64
	for _, s := range m.shares {
		durations = append(durations, s.seconds)
		units = append(units, s.seconds/s.expected)
	}
	// usual is the duration of a typical share. unit is no work unit, but the typical factor from readShare.expected to
	// seconds.
	usual := lowerMedian(durations)
	unit := lowerMedian(units)
	// The others have fetched rows from a trainer that is already known to be slow, so their delay is no evidence.
	hadSlow := m.members.any(func(x *member) bool { return x.speed > 0 })
	for _, x := range m.members {
		s := m.shares[x.Node]
		if s == nil || s.seconds == 0 {
			continue
		}
		// before is the speed that was assumed, due the time that the share should have taken at that speed, and speed
		// the one that its actual time implies.
		before := m.members.capacityOf(x.Node).speed
		due := float64(s.expected * unit)
		speed := max(minReadSpeed, before*due/s.seconds)
		// A small share takes longer than its size says, which does no harm while the others are still at work.
		limit := max(due, usual)
		switch late := s.seconds >= lateFactor*limit && s.seconds-limit >= minLateSeconds; {
		// It is fast enough for a normal share.
		case speed*recoveredFactor > 1:
			x.speed = 0
		case late && speed < before && (!hadSlow || x.speed > 0):
			x.speed = speed
			m.logf("balance", x.Node, "node %s took %.1f s to read its rows, where %.1f s were expected: "+
				"it gets a smaller share", x.Node, s.seconds, due)
		// It is still slow, but less so than was assumed.
		case speed > before:
			x.speed = speed
		}
	}
}

// lowerMedian returns the middle value, or the smaller of the two. It sorts the values.
func lowerMedian(values []float64) float64 {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}

// reviewSpeeds forgets the speeds of readMeter before training by a mini-batch method. Nothing would correct them,
// since speedMeter measures only full-batch methods.
func (p *Placement) reviewSpeeds() {
	if p.job.Method().FullBatch() {
		return
	}
	for _, x := range p.members {
		x.speed = 0
	}
}
