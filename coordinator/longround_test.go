package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestLongRoundPausesTimeouts: nothing times out while a node computes, and the timeouts run again afterwards.
func TestLongRoundPausesTimeouts(t *testing.T) {
	for name, begin := range map[string]func(*fixture){
		"stall": func(f *fixture) { f.tell(0) },
		"range move": func(f *fixture) {
			f.Drain(f.now, "s2")
			f.route()
		},
		"worker move": func(f *fixture) {
			f.join("t3", true, false)
			f.one("t3")
		},
		"replica": func(f *fixture) {
			f.job.Run.Replicas = 2
			f.ranges.replicas[0] = replica{node: f.ranges.placeReplica(0, f.placement.serverPool()), ready: true}
			f.ranges.status[0].Waited = time.Minute
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := at(t, Training)
			f.tell(99) // all workers wait
			begin(f)
			for range 240 {
				f.Step(f.now, "s2", &parleyv1.JobProgress{Computing: true})
				f.pass(250 * time.Millisecond)
			}
			if slices.Contains(f.kinds(), "failure") {
				t.Fatal(f.message("failure"))
			}
			if f.Placement().DrainDelayed("s2") != (name == "range move") {
				t.Error("only a move delays the drain")
			}
			f.pass(31 * time.Second)
			if !slices.Contains(f.kinds(), "failure") {
				t.Error("nothing times out after the computation")
			}
		})
	}
}

// A server whose heartbeats are stuck behind the range that it sends is not lost while others hear it.
func TestBusyNodePausesTimeouts(t *testing.T) {
	for node, lost := range map[param.NodeID]bool{"s2": false, "of another job": true} {
		f := at(t, Training)
		f.tell(99)
		f.Drain(f.now, "s2")
		f.route()
		for range 50 {
			f.NoteBusy(f.now, node)
			f.pass(time.Second)
		}
		if slices.Contains(f.kinds(), "failure") != lost {
			t.Errorf("while %s is busy, the events are %v", node, f.kinds())
		}
	}
}
