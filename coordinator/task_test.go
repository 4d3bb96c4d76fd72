package coordinator

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// scoring returns a task with three trainers and no server, whose data is scanned.
func scoring(t *testing.T) *fixture {
	f := start(t, job.NewTask(job.Task{Kind: "predict", Models: make([]job.TaskModel, 1)}, job.Source{Path: "/none"}, "", "/out"), 0, 3)
	f.Step(f.now, f.scan.scanner, ScanResponse{Train: f.manifest})
	f.route()
	return f
}

// planPass responds to the last order, which must ask for the next pass, and returns its input.
func (f *fixture) planPass(next plan.Pass) *parleyv1.Fit {
	f.t.Helper()
	o := f.sent[len(f.sent)-1]
	if len(unitsToFit(o)) != 1 || unitsToFit(o)[0].Set != plan.SetNextPass {
		f.t.Fatalf("the last order is %+v", o)
	}
	f.rules[o.To].inbox = nil
	text, _ := json.Marshal(next)
	f.Step(f.now, o.To, FitResponse{Unit: unitsToFit(o)[0], Fit: text})
	f.route()
	return o.Message.GetFit()
}

// TestTask: the units of a lost trainer run elsewhere, their results are combined in order, and again if that trainer is lost.
func TestTask(t *testing.T) {
	f := scoring(t)
	f.planPass(plan.Pass{Units: 6, State: []byte("first")})
	late := f.rules["t3"].inbox[0]
	if got := f.scanAll("t1"); !slices.Equal(got, []int{0, 1}) || string(late.Message.GetFit().State) != "first" {
		t.Errorf("t1 runs %v, and t3 has the order %+v", got, late)
	}
	f.leave("t3")
	f.join("t3", true, false)
	f.Step(f.now, "t3", FitResponse{Unit: unitsToFit(late)[0], Fit: []byte("late")})
	f.scanAll("t1")
	f.scanAll("t2")
	f.leave(string(f.sent[len(f.sent)-1].To))
	got := f.planPass(plan.Pass{State: []byte("second")})
	if want := "first [0 by t1 1 by t1 2 by t2 3 by t2 4 by t1 5 by t2]"; fmt.Sprintf("%s %s", got.State, got.Results) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	f.planPass(plan.Pass{Done: true, State: []byte(`{"rows":1}`)})
	if f.Phase() != Done || string(f.TaskResult()) != `{"rows":1}` {
		t.Errorf("phase %s", f.Phase())
	}
}

func TestTaskEnds(t *testing.T) {
	f := scoring(t)
	f.planPass(plan.Pass{Units: -1})
	f.failed("malformed pass")

	f = scoring(t)
	f.planPass(plan.Pass{Units: 3})
	f.Step(f.now, "t1", FitResponse{Unit: unitsToFit(f.rules["t1"].inbox[0])[0], Err: param.Errorf(param.Invalid, "bad row")})
	f.failed("bad row")

	f = scoring(t)
	if f.Stop(f.now, "enough"); f.Phase() != Stopped {
		t.Errorf("phase %s after Stop", f.Phase())
	}

	f = scoring(t)
	for _, name := range []string{"t1", "t2", "t3"} {
		f.leave(name)
	}
	f.pass(2 * testLimits.Trainer)
	f.failed("no trainer has been available")
}
