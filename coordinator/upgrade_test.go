package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
)

// TestJobOfLaterRelease: it fails, whether it is submitted or was stored, and no node works on it.
func TestJobOfLaterRelease(t *testing.T) {
	for _, stored := range []bool{false, true} {
		j := parse(t)
		j.Run.Rules = job.RunRules + 1
		f := newFixture(t, j, manifest(200, 1, 2))
		if stored {
			f.Machine = Recover(f.id, j, f.hooks, testLimits, f.now, PersistentState{Phase: Training, Rules: j.Run.Rules}, nil, nil)
		}
		f.join("n", true, true)
		f.failed("a later release of Parley")
		if i := slices.IndexFunc(f.sent, func(o Order) bool { return o.Message.GetEnd() == nil }); i >= 0 {
			t.Errorf("the node got %+v", f.sent[i])
		}
	}
}

// TestTakeoverFromEarlierRelease: the job waits for the nodes to be started, and looks for its checkpoints.
func TestTakeoverFromEarlierRelease(t *testing.T) {
	f := running(t)
	state, j, train := f.State(), f.Job(), f.Manifest()
	state.Rules, state.Checkpoints = job.RunRules-1, []Checkpoint{{Dir: "last", Version: 3}}
	f = start(t, j, 0, 0)
	f.Machine = Recover(f.id, j, f.hooks, testLimits, f.now, state, train, nil)
	f.join("coordinator", false, false)
	f.pass(testLimits.Takeover)
	f.pass(testLimits.Trainer - time.Minute)
	f.join("new", true, true)
	f.done()
	if !slices.ContainsFunc(f.sent, func(o Order) bool { return o.Message.GetProbe() != nil && o.Message.GetProbe().Find }) {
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
