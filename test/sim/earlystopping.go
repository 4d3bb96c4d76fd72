package sim

import (
	"maps"
	"math"
	"slices"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// keep copies the ranges of an order and the server's replicas for early stopping, unless it finds no room.
func (s *serverNode) keep(c *parleyv1.CheckpointName, ranges []param.RangeID) {
	clear(s.kept)
	if s.world.Mishap(s.world.config.Full, "copies of the best epoch that found no room") {
		s.tell(&parleyv1.Snapped{Name: c, Fault: parleyv1.FaultOf(param.Errorf(param.Full, "no memory to spare"))})
		return
	}
	for _, id := range slices.Sorted(maps.Keys(s.copies)) {
		if r := s.copies[id]; r.Version() == c.Version {
			s.kept[id.Original()] = r.Snapshot()
		}
	}
	for _, id := range ranges {
		if s.ranges[id] == nil || s.ranges[id].Version() != c.Version {
			panic("a copy of a range that does not rest here")
		}
		s.kept[id] = s.ranges[id].Snapshot()
	}
	s.tell(&parleyv1.Snapped{Name: c})
}

// evaluate returns the result of an evaluation unit. With Config.BestEpoch, its error is the distance of the ranges
// from that epoch.
func (w *World) evaluate() *metric.Summary {
	sum := metric.NewSummary(1)
	if w.config.BestEpoch == 0 {
		return sum
	}
	era, epochs := int64(-1), 0
	for _, name := range w.hosts {
		s := w.servers[name]
		for _, r := range s.ranges {
			if s.era > era || s.era == era && len(r.Tallies()) > epochs {
				era, epochs = s.era, len(r.Tallies())
			}
		}
	}
	sum.Kind = metric.Regression
	sum.Rows = 1
	sum.Weight = 1
	sum.SquaredError = 1 + math.Abs(float64(epochs-w.config.BestEpoch))
	return sum
}
