package coordinator

import (
	"testing"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

// TestActivity: loading has a time left, and a job that stands still has no activity until it moves again.
func TestActivity(t *testing.T) {
	f := start(t, parse(t, "optimizer.kind=newton", "run.batch=null"), 1, 1)
	f.run(Training)
	f.settle()
	load := func(quarters int64) *JobActivity {
		w := f.workers.all[0]
		status := &parleyv1.WorkerStatus{Worker: w.id, Term: w.term, Loaded: quarters * f.Plan().Train.Rows / 4}
		f.Step(f.now, w.node, &parleyv1.JobProgress{Workers: []*parleyv1.WorkerStatus{status}})
		f.pass(time.Second)
		return f.Status(f.now).Activity
	}
	load(0)
	if a := load(1); a == nil || a.Name != "loading the rows" || *a.Progress != 0.25 || a.Left != 3*time.Second {
		t.Errorf("after a quarter of the rows: %+v", a)
	}
	f.pass(stalledAfter + time.Second)
	if a := load(1); a != nil {
		t.Errorf("during a stall: %+v", a)
	}
	if a := load(2); a == nil {
		t.Error("there is no activity after the stall")
	}
	if a := load(4); a == nil || a.Name != "training" {
		t.Errorf("after all rows: %+v", a)
	}
	if a := load(5); a == nil || a.Name != "training" {
		t.Errorf("in a short pass: %+v", a)
	}
	defer func(rows int64) { longPassRows = rows }(longPassRows)
	longPassRows = 1
	load(5)
	if a := load(6); a == nil || a.Name != "reading the rows for epoch 1" || *a.Progress != 0.5 || a.Left != 2*time.Second {
		t.Errorf("in the middle of a long pass: %+v", a)
	}
}

// TestProgressOfUnits: the units of earlier steps do not count.
func TestProgressOfUnits(t *testing.T) {
	us := start(t, parse(t), 1, 1).units
	for _, set := range []plan.Set{plan.SetTrain, plan.SetCategories} {
		var units []*workUnit
		for i := range 4 {
			units = append(units, us.push(set, i, 0))
		}
		us.distribute([]param.NodeID{"t1"}, fitOrder)
		us.meter = nil
		for i, u := range units {
			if got := *us.progress(); got != float64(i)/4 || us.batchSet != set {
				t.Errorf("after %d units of %s: %v of %s", i, set, got, us.batchSet)
			}
			us.finish(u)
		}
	}
}
