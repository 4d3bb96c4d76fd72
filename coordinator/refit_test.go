package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// refitting is a job with data.refit. It leaves its optimizer open, so that each fit has to choose it.
func refitting(t *testing.T, overrides ...string) *fixture {
	t.Helper()
	return start(t, parse(t, append(overrides, "data.holdout=0.25", "data.refit=true", "run.epochs=null", "run.batch=null")...), 2, 2)
}

// endFirstFit lets the first fit come to its end, and answers no order of the second.
func (f *fixture) endFirstFit() {
	f.t.Helper()
	f.to(Evaluating)
	f.run(Scanning)
}

// TestRefitWithTakeover: whenever the coordinator is restarted, each fit is done once, and the second has the plan of
// the job without a holdout.
func TestRefitWithTakeover(t *testing.T) {
	plain := start(t, parse(t, "run.epochs=null", "run.batch=null"), 2, 2)
	plain.done()
	for _, second := range []bool{false, true} {
		for _, p := range []Phase{Scanning, Preparing, Training, Evaluating} {
			f := refitting(t)
			if second {
				f.endFirstFit()
			}
			f.to(p)
			f.restarted(func(param.NodeID) bool { return true })
			if !second {
				f.endFirstFit()
			}
			f.done()
			r := f.Result()
			refits := len(slices.DeleteFunc(f.kinds(), func(kind string) bool { return kind != "refit" }))
			if r.Plan.Hash() != plain.Plan().Hash() || r.Rows != 200 || r.Summaries[plan.SetHoldout] == nil || refits != 1 {
				t.Errorf("restart in %s, second fit %t: %d refits, %+v", p, second, refits, r)
			}
		}
	}
}

// TestRefitIgnoresTheFirstFit: the nodes drop the first fit only when the second is persisted, and their late reports
// on it do not count.
func TestRefitIgnoresTheFirstFit(t *testing.T) {
	f := refitting(t)
	f.endFirstFit()
	ends := slices.DeleteFunc(slices.Clone(f.sent), func(o Order) bool { return o.Message.GetEnd() == nil || !o.Durable() })
	if len(ends) != 4 || slices.ContainsFunc(f.sent, func(o Order) bool { return o.Message.GetSave() != nil }) {
		t.Errorf("the orders were %+v", f.sent)
	}
	f.to(Training)
	f.Step(f.now, f.ranges.servers[0], &parleyv1.JobProgress{Ranges: []*parleyv1.RangeStatus{{Era: 0, Version: 7}}})
	if v := f.ranges.newest(); v != 0 {
		t.Errorf("the second fit is taken to be at version %d", v)
	}
}

// TestRefitKeepsOnlyTheStateOfTheJob: limits and counts of the whole job outlast the first fit, and its timers do not.
func TestRefitKeepsOnlyTheStateOfTheJob(t *testing.T) {
	f := refitting(t, "run.max_servers=1")
	f.to(Evaluating)
	f.recovery.restarts, f.ranges.pausedUntil = 3, f.now.Add(time.Hour)
	f.run(Scanning)
	if f.placement.bounds != (NodeLimits{Servers: 1}) || f.Status(f.now).Restarts != 3 || !f.ranges.pausedUntil.IsZero() {
		t.Errorf("limits %v, %d restarts, paused until %v", f.placement.bounds, f.recovery.restarts, f.ranges.pausedUntil)
	}
}

// checkpointSecondFit runs a job with data.refit until its second fit has a checkpoint, and returns what a resumed job
// would find.
func (f *fixture) checkpointSecondFit() []FoundCheckpoint {
	f.endFirstFit()
	f.to(Training)
	f.reach(1)
	f.pass(11 * time.Second)
	f.snapped(nil)
	commit := f.commits[0]
	return []FoundCheckpoint{{
		Checkpoint: CheckpointNamed(commit.Message.GetCommit().Name),
		PlanHash:   f.Plan().Hash(),
		FirstFit:   commit.Checkpoint.FirstFit,
	}}
}

// TestRefitResumes: a checkpoint of the second fit saves the first, but only for the job that has written it.
func TestRefitResumes(t *testing.T) {
	f := refitting(t)
	found := f.checkpointSecondFit()
	resume := func(overrides ...string) *fixture {
		again := refitting(t, overrides...)
		again.Resume()
		again.found = found
		again.settle()
		return again
	}
	if same := resume(); same.Plan().TrainRows != 200 || same.checkpoints.resumedFrom != found[0].Version {
		t.Errorf("it trains on %d rows from version %d", same.Plan().TrainRows, same.checkpoints.resumedFrom)
	}
	resume("data.fold=1").failed("belong to a different plan")
}

// TestRefitIsCompared: a second fit that is far worse than the first fails the job, also under another coordinator.
func TestRefitIsCompared(t *testing.T) {
	for loss, isWorse := range map[float64]bool{1: false, 30: true} {
		f := refitting(t)
		f.scoreOf = func(param.Version) float64 { return 1 }
		f.endFirstFit()
		f.scoreOf = func(param.Version) float64 { return loss }
		f.to(Training)
		f.restarted(func(param.NodeID) bool { return true })
		if !isWorse {
			f.done()
			continue
		}
		f.run(Training)
		f.settle()
		f.finish()
		f.settle()
		f.failed("data.refit=false")
	}
}

// TestRefitLogsWhatItChoosesDifferently: the last value that the log has for a setting is that of the saved model.
func TestRefitLogsWhatItChoosesDifferently(t *testing.T) {
	// With this many epochs, the batch size grows with the rows.
	j := parse(t, "data.holdout=0.25", "data.refit=true", "optimizer.kind=adagrad", "run.epochs=200", "run.batch=null")
	f := start(t, j, 2, 2)
	f.endFirstFit()
	f.done()
	logged, changes := map[string]string{}, 0
	for _, e := range f.events {
		if e.Code != artifact.CodeSetting {
			continue
		}
		switch before, ok := logged[e.Decision.Subject]; {
		case before == e.Decision.Value:
			t.Errorf("%s is logged twice", e.Message)
		case ok:
			changes++
		}
		logged[e.Decision.Subject] = e.Decision.Value
	}
	for _, d := range f.Result().Chosen {
		if logged[d.Key] != d.ValueText() {
			t.Errorf("the log has %q for %s", logged[d.Key], d)
		}
	}
	if changes == 0 {
		t.Errorf("both fits have chosen %v, so this test shows nothing", logged)
	}
}
