package main

import (
	"encoding/json"
	"reflect"
	"testing"

	"parley/coordinator"
	"parley/internal/testing/fieldtest"
	parleyv1 "parley/proto/parley/v1"
)

// TestTimingArrives: parley job profile has all that a coordinator tells of a job's time.
func TestTimingArrives(t *testing.T) {
	m, timing := fieldtest.Filled[parleyv1.Timing](), fieldtest.Filled[coordinator.Timing]()
	m.Utilization, _ = json.Marshal(timing.Utilization)
	got := timingOf(m)
	if !reflect.DeepEqual(got.Utilization, timing.Utilization) {
		t.Errorf("utilization %+v, want %+v", got.Utilization, timing.Utilization)
	}
	asJSON := map[string]string{"Utilization": "it travels as JSON, see above"}
	fieldtest.Copy{Left: asJSON, Other: asJSON}.Check(t, m, got)
	fieldtest.Copy{
		Renamed: map[string]string{"Workers.Spent": "Workers.Seconds", "Workers.Spent.Rounds": "Workers.Rounds"},
		Other:   map[string]string{"Job": "the command", "Straggler": "Timing.Straggler"},
	}.Check(t, timing, profileOf("a", *timing))
}
