package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
)

// searching is a network that leaves its epochs and its penalty open, in its first trial.
func searching(t *testing.T) *fixture {
	t.Helper()
	f := start(t, parse(t, "model.kind=mlp", "run.epochs=null"), 2, 2)
	f.run(Training)
	return f
}

// trial lets the trial that runs come to its end.
func (f *fixture) trial() {
	f.settle()
	f.finish()
	f.settle()
}

// search lets all trials come to their ends.
func (f *fixture) search() {
	for range 1000 {
		if !f.inTrial() {
			return
		}
		f.trial()
	}
	f.t.Fatal("the search does not end")
}

// TestTrials: each trial has new ranges and trainers that know its job, and is scored on validation
// rows alone. The last training is of all rows.
func TestTrials(t *testing.T) {
	f := searching(t)
	if f.Plan().TrainRows != 160 {
		t.Errorf("a trial has %d of 200 rows", f.Plan().TrainRows)
	}
	f.reach(3)
	f.pass(11 * time.Second)
	f.search()
	prepares := 0
	for _, o := range f.sent {
		if o.Message.GetPrepare() != nil && o.To == "t2" {
			prepares++
		}
		if o.Message.GetSnapshot() != nil || slices.ContainsFunc(unitsToEvaluate(o), func(u plan.Unit) bool { return u.Set != plan.SetValidation }) {
			t.Errorf("a trial has the order %+v", o)
		}
	}
	if n := len(f.training().trials.scores); n == 0 || prepares != n+1 || f.ranges.era != int64(n) {
		t.Errorf("%d trials, %d Prepare orders, era %d", n, prepares, f.ranges.era)
	}
	f.done()
	if r := f.Result(); r.Plan.TrainRows != 200 || r.Restarts != 0 || r.Repeated != 0 || r.Metrics[plan.SetHoldout] != nil {
		t.Errorf("%+v", r)
	}
}

// TestTrialOfLateTrainer: a trainer that answers for an earlier trial is asked again.
func TestTrialOfLateTrainer(t *testing.T) {
	f := searching(t)
	f.settle()
	f.join("t3", true, false)
	late := f.rules["t3"]
	delete(f.rules, "t3")
	f.trial()
	f.rules["t3"] = late
	f.one("t3")
	if x := f.members.find("t3"); x.trainer != asked || len(late.inbox) != 1 || late.inbox[0].Message.GetPrepare() == nil {
		t.Errorf("readiness %d, orders %+v", x.trainer, late.inbox)
	}
}

// TestSearchDisturbed: a lost server, another coordinator and a resumed job all come to the same plan.
func TestSearchDisturbed(t *testing.T) {
	calm := searching(t)
	calm.search()
	want := calm.Plan().Hash()
	all := func(param.NodeID) bool { return true }
	for name, disturb := range map[string]func(*fixture){
		"server lost": func(f *fixture) { f.trial(); f.leave("s2") },
		"coordinator away in a trial": func(f *fixture) {
			f.trial()
			f.restarted(all)
			f.run(Training)
		},
		"coordinator away after the search": func(f *fixture) {
			f.search()
			if f.restarted(all); f.inTrial() || f.Phase() != Training {
				t.Errorf("the search begins again, in phase %s", f.Phase())
			}
		},
	} {
		f := searching(t)
		disturb(f)
		f.search()
		if f.done(); f.Plan().Hash() != want {
			t.Errorf("%s: another plan", name)
		}
	}
	f := newFixture(t, parse(t, "model.kind=mlp", "run.epochs=null"), manifest(200, 1, 2))
	f.Resume()
	f.found = []FoundCheckpoint{{Checkpoint: Checkpoint{"a", 3}, PlanHash: want, Scores: calm.training().scores()},
		{Checkpoint: Checkpoint{"b", 5}, PlanHash: want, Scores: calm.training().scores()}}
	f.join("s1", false, true)
	f.join("t1", true, false)
	if f.run(Training); f.Plan().Hash() != want || f.ranges.version() != 5 || len(f.planner.chosen) != len(calm.planner.chosen) {
		t.Errorf("resumed at version %d with %v", f.ranges.version(), f.planner.chosen)
	}
}
