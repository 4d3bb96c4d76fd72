package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/param"
)

// joinOlder adds a server and trainer of an earlier release.
func (f *fixture) joinOlder() {
	f.rules["old"] = &node{terms: map[param.Worker]param.Term{}, begun: map[param.Worker]param.Round{}}
	f.names = append(f.names, "old")
	f.Join(f.now, Member{Node: "old", Bind: "old:1", Trainer: true, Server: true, OtherRules: true})
	f.route()
}

func (f *fixture) wantUpgradeHint(phase Phase) {
	f.t.Helper()
	if s := f.Status(f.now); s.Phase != phase || !strings.Contains(s.Why, "upgrade them") {
		f.t.Fatalf("phase %s: %s", s.Phase, s.Why)
	}
}

// TestNewJobOnOlderNodes: it waits for upgraded nodes, also while the last older one is replaced, and uses only those.
func TestNewJobOnOlderNodes(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		f := start(t, parse(t), 0, 0)
		f.joinOlder()
		f.pass(2 * testLimits.Start)
		f.wantUpgradeHint(Waiting)
		if replaced {
			f.leave("old")
			f.pass(time.Second)
		}
		f.join("new", true, true)
		f.done()
		if i := slices.IndexFunc(f.sent, func(o Order) bool { return o.To == "old" && o.End == nil }); i >= 0 {
			t.Errorf("the older node got %+v", f.sent[i])
		}
	}
	f := start(t, parse(t), 0, 0)
	f.joinOlder()
	f.pass(testLimits.Trainer + time.Second)
	f.failed("gave up after 5m", "upgrade them")
}

// TestTakeoverFromOtherRules: the job leaves its old nodes, outlasts a slow upgrade, and looks for its checkpoints on the
// new nodes.
func TestTakeoverFromOtherRules(t *testing.T) {
	f := running(t)
	state, j, train := f.State(), f.Job(), f.Manifest()
	state.Rules, state.Checkpoints = job.RunRules-1, []Checkpoint{{Dir: "last", Version: 3}}
	f = start(t, j, 0, 0)
	f.Machine = Recover(f.id, j, f.hooks, testLimits, f.now, state, train, nil)
	f.joinOlder()
	f.Step(f.now, "old", NodeInventory{Any: true, Ranges: []param.RangeID{0}, Prepared: true})
	f.pass(2 * testLimits.Trainer)
	f.wantUpgradeHint(Waiting)
	if len(f.sent) != 1 || f.sent[0].End == nil || !f.State().Resume {
		t.Fatalf("the older node got %+v; resume: %v", f.sent, f.State().Resume)
	}
	f.leave("old")
	f.pass(testLimits.Trainer - time.Second)
	f.join("new", true, true)
	f.done()
	if !slices.ContainsFunc(f.sent, func(o Order) bool { return o.Probe != nil && o.Probe.Find }) {
		t.Error("the job has not looked for checkpoints")
	}
}
