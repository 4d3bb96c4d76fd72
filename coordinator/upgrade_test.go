package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/artifact"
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

// TestMigrationLogsOnlySettingsThatApply: a resumed job of an earlier release logs today's choices only if it finds no
// checkpoint with other ones.
func TestMigrationLogsOnlySettingsThatApply(t *testing.T) {
	resume := func(found ...FoundCheckpoint) (f *fixture, logsSettings bool) {
		j := parse(t)
		j.Run.Rules = job.RunRules - 1
		f = newFixture(t, j, manifest(200, 1, 2))
		f.Resume()
		f.found = found
		f.join("n", true, true)
		f.run(Training)
		return f, slices.ContainsFunc(f.events, func(e Event) bool { return e.Code == artifact.CodeSetting })
	}
	f, logsSettings := resume()
	if !logsSettings {
		t.Fatalf("without a checkpoint, the events are %v", f.kinds())
	}
	earlier := *f.Job()
	earlier.Run.Rules = job.RunRules - 1
	earlier.Model.L2 = 0.125
	f, logsSettings = resume(FoundCheckpoint{Checkpoint: Checkpoint{Dir: "1-job", Version: 1}, Spec: earlier.Canonical(),
		PlanHash: f.Plan().For(&earlier).Hash(), DataHash: f.Manifest().SHA256})
	if logsSettings || f.Job().Model.L2 != earlier.Model.L2 {
		t.Errorf("the job has model.l2 %v, after the events %+v", f.Job().Model.L2, f.events)
	}
}
