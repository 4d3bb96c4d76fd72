package coordinator

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/plan"
)

// TestUnits: each is read once, whoever is lost meanwhile, and three failures end the job.
func TestUnits(t *testing.T) {
	us := workUnitSet{jobContext: contextOf(t)}
	us.add(plan.SetTrain, manifest(20000, 1, 2))
	deal := func(nodes ...param.NodeID) bool {
		return us.distribute(nodes, fitOrder)
	}
	if len(us.list) < 2 || deal("a", "b") || us.on("a")+us.on("b") != len(us.list) {
		t.Fatalf("%d units: a reads %d, b %d", len(us.list), us.on("a"), us.on("b"))
	}
	first := us.list[0]
	late := first.Unit
	us.lose(first.node)
	deal("c")
	if us.findHeld(late, "c") != nil || us.findHeld(first.Unit, "c") != first {
		t.Errorf("unit %+v is held under the term of before", first)
	}
	for range testLimits.Tries - 1 {
		if err := us.failed(first, errFlaky); err != nil {
			t.Fatal(err)
		}
		deal("c")
	}
	if us.failed(first, errFlaky) == nil {
		t.Error("it is read for ever")
	}
	for _, u := range us.list {
		us.finish(us.findHeld(u.Unit, u.node))
	}
	if !deal("a") {
		t.Error("all have been read, and yet it goes on")
	}
}

// TestScoresOfUnits: the histograms of an evaluation are added up as they arrive, and give that of all rows.
func TestScoresOfUnits(t *testing.T) {
	us, train := workUnitSet{jobContext: contextOf(t)}, manifest(20000, 1, 2)
	us.add(plan.SetTrain, train)
	us.distribute([]param.NodeID{"a"}, fitOrder)
	want := metric.NewSummary(train.Rows)
	for _, u := range slices.Backward(us.list) {
		s := metric.NewSummary(train.Rows)
		for _, to := range []*metric.Summary{s, want} {
			to.AddMargins([]float64{float64(u.Number), float64(u.Number % 3)}, []float64{1, 1}, []bool{true, false}, nil)
		}
		us.evaluated(u, s)
	}
	sums, err := us.merge(&jobData{train: train})
	if err != nil || !reflect.DeepEqual(sums[plan.SetTrain].Scores, want.Scores) {
		t.Errorf("got %+v, want %+v; error %v", sums[plan.SetTrain], want, err)
	}
}

// TestLargePlan: the plan of a large dataset is made by a task, and the job then runs as any other.
func TestLargePlan(t *testing.T) {
	f := start(t, parse(t), 1, 1)
	f.Step(f.now, f.scan.scanner, ScanResponse{Train: manifest(quickPlanRows+1, 1, 2)})
	if f.Phase() != Fitting || f.Plan() != nil {
		t.Fatalf("phase %s before the task has run", f.Phase())
	}
	f.route()
	f.run(Training)
	if p := f.Plan(); p.TrainRows != quickPlanRows+1 || f.training().fitter.fitting != nil {
		t.Errorf("a plan of %d rows, and fitting %v", p.TrainRows, f.training().fitter.fitting)
	}
}

// BenchmarkManyShards takes a job of 4 million shards through the machine, on 32 trainers. It reports the time
// under the coordinator's lock: the longest step, and the mean for a unit of the evaluation.
func BenchmarkManyShards(b *testing.B) {
	train := manifest(1<<32, 1, 2)
	for b.Loop() {
		f := newFixture(b, parse(b, "data.holdout=0.1", "run.batch=8192"), train)
		f.join("s1", false, true)
		for i := range 32 {
			f.join(fmt.Sprint("t", i), true, false)
		}
		var longest time.Duration
		timed := func(step func()) {
			began := time.Now()
			step()
			longest = max(longest, time.Since(began))
		}
		timed(func() { f.Step(f.now, f.scan.scanner, ScanResponse{Train: train}) })
		for _, task := range f.TakeTasks() {
			err := task.Do()
			timed(func() { task.Then(f.now, err) })
		}
		f.route()
		f.run(Training)
		f.settle()
		timed(f.finish)
		began, units := time.Now(), f.units.list
		for _, u := range units {
			timed(func() { f.Step(f.now, u.node, EvaluateResponse{Unit: u.Unit, Summary: metric.NewSummary(train.Rows)}) })
		}
		b.ReportMetric(float64(time.Since(began).Microseconds())/float64(len(units)), "µs/unit")
		timed(func() { f.complete("s1") })
		if f.Phase() != Saving {
			b.Fatalf("phase %s", f.Phase())
		}
		b.ReportMetric(float64(longest.Milliseconds()), "ms/longest")
	}
}
