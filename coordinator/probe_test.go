package coordinator

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/param"
)

var errNoProbe = param.Errorf(param.Invalid, "it lacks the probe file")

// TestRestoredJobWritesProbeAgain: the job has ended after the backup, and removed its probe file.
func TestRestoredJobWritesProbeAgain(t *testing.T) {
	f := saved(t)
	f.checkpoints.resume = true
	f.blind = map[param.NodeID]error{"s1'": errNoProbe, "s2'": errNoProbe}
	f.sent = nil
	f.everybodyAnew()
	f.one("s1'")
	f.one("s2'")
	i := slices.IndexFunc(f.sent, func(o Order) bool { return o.Message.GetProbe() != nil && o.Message.GetProbe().Write })
	if i < 0 || f.sent[i].Message.GetProbe().Find {
		t.Fatalf("no server is to write the file again, and to do only that: %+v", f.Status(f.now))
	}
	f.blind = nil
	if f.run(Training); f.ranges.version() != 3 || len(f.placement.serverPool()) != 2 {
		t.Errorf("round %d on %v", f.ranges.version(), f.placement.serverPool())
	}
	if slices.ContainsFunc(f.events, func(e Event) bool { return strings.Contains(e.Message, errNoProbe.Error()) }) {
		t.Errorf("the shared folder is blamed: %+v", f.events)
	}
}

// TestRestartWithOneBlindServer: another server finds the file, so this one is at fault.
func TestRestartWithOneBlindServer(t *testing.T) {
	f := saved(t)
	f.blind = map[param.NodeID]error{"s1'": errNoProbe}
	f.everybodyAnew()
	f.run(Training)
	if m := f.message("failure"); !strings.Contains(m, errNoProbe.Error()) || !slices.Equal(f.placement.serverPool(), []param.NodeID{"s2'"}) {
		t.Errorf("servers %v, event %q", f.placement.serverPool(), m)
	}
}

// TestResumeBesideOtherJobs: a job that was killed before its first checkpoint begins anew.
func TestResumeBesideOtherJobs(t *testing.T) {
	f := newFixture(t, parse(t), manifest(200, 1, 2))
	f.Resume()
	f.found = []FoundCheckpoint{{Checkpoint: Checkpoint{Dir: "other", Version: 5}, PlanHash: "other", Optional: true}}
	f.join("s1", false, true)
	f.join("t1", true, false)
	if f.run(Training); !strings.Contains(f.message("resume"), "starts from scratch") {
		t.Errorf("event %q", f.message("resume"))
	}
	f.done()
	marks := slices.DeleteFunc(f.sent, func(o Order) bool { return o.Message.GetEnd() == nil || o.Message.GetEnd().DonePlan == "" })
	if len(marks) != 1 || marks[0].To != "s1" {
		t.Errorf("orders to mark the checkpoints as done: %+v", marks)
	}
}
