package main

import (
	"testing"

	"parley/coordinator"
	"parley/internal/testing/fieldtest"
	parleyv1 "parley/proto/parley/v1"
)

// TestTimingArrives: parley job profile has all that a coordinator tells of a job's time.
func TestTimingArrives(t *testing.T) {
	m, timing := fieldtest.Filled[parleyv1.Timing](), fieldtest.Filled[coordinator.Timing]()
	fieldtest.Copy{}.Check(t, m, timingOf(m))
	fieldtest.Copy{
		Renamed: map[string]string{"Workers.Spent": "Workers.Seconds", "Workers.Spent.Rounds": "Workers.Rounds"},
		Other:   map[string]string{"Job": "the command", "Straggler": "Timing.Straggler"},
	}.Check(t, timing, profileOf("a", *timing))
}
