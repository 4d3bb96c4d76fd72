package coordserver

import (
	"encoding/json"
	"math"
	"reflect"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/testing/fieldtest"
)

// TestStatusArrives: all that a machine says of its job is in the message of it, and is still
// there after the coordinator was restarted.
func TestStatusArrives(t *testing.T) {
	j, status, timing := testJob(t), fieldtest.Filled[coordinator.Status](), fieldtest.Filled[coordinator.Timing]()
	state := coordinator.PersistentState{Phase: coordinator.Done, Last: status, Timing: timing, Loss: math.Float64bits(status.Loss)}
	text, err := json.Marshal(coordinator.Ended("a", j, coordinator.DefaultLimits, state).State())
	if err != nil {
		t.Fatal(err)
	}
	var restored coordinator.PersistentState
	if err := json.Unmarshal(text, &restored); err != nil {
		t.Fatal(err)
	}
	s := New(Config{Limits: coordinator.DefaultLimits})
	r := newRecord("a", j, s.config, time.Time{}, time.Time{})
	r.machine = coordinator.Ended("a", j, coordinator.DefaultLimits, restored)
	m := s.driver.statusLocked(r, time.Time{}, true)
	fieldtest.Copy{
		Renamed: map[string]string{"Version": "Round", "Elapsed": "Seconds"},
		Left: map[string]string{"Left": "a job that is over has none", "LeftAtMost": "the same", "Stage": "the same",
			"Activity": "the same"},
		Other: map[string]string{"Job": "the record", "Name": "the job file", "Task": "the job file", "Events": "the record", "Spec": "the record", "Report": "the outcome", "User": "the record", "Submitted": "the record", "KeptUntil": "the record", "Ended": "the record", "Delivering": "the record", "Undelivered": "the record", "DeliveryFailed": "the record",
			"Kind": "the job file", "Data": "the job file", "Score": "the outcome", "History": "the record", "File": "the record",
			"Left": "a job that runs", "LeftAtMost": "a job that runs", "Stage": "a job that runs",
			"Published": "the outcome", "Refusal": "the outcome", "Window": "the manifest",
			"Activity": "a job that runs",
			"Place":    "the queue", "Timing": "Machine.Timing, which is looked at below"},
	}.Check(t, status, m)
	r.machine = coordinator.Ended("a", j, coordinator.DefaultLimits, state) // this one has not lost its activity
	fieldtest.Copy{}.Check(t, status.Activity, s.driver.statusLocked(r, time.Time{}, true).GetActivity())
	var sent coordinator.Timing
	if err := json.Unmarshal(m.GetTiming(), &sent); err != nil || !reflect.DeepEqual(&sent, timing) {
		t.Errorf("timing %s (%v), want %+v", m.GetTiming(), err, timing)
	}
}
