package coordinator

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// limited is a job with a limit of 100 s, which is too short for its epochs. An epoch has 4 rounds.
func limited(t *testing.T, overrides ...string) *fixture {
	return start(t, parse(t, append([]string{"run.time_limit=100s", "run.epochs=1000"}, overrides...)...), 2, 2)
}

// trainUntil lets the nodes do a round each second, until the job ends or the condition holds.
func (f *fixture) trainUntil(condition func() bool) {
	for f.settle(); !f.over() && !condition(); f.settle() {
		f.pass(time.Second)
		f.settle()
		if f.phase != Training || condition() {
			continue
		}
		target := param.Version(f.training().stopping.target())
		f.reach(min(f.ranges.version()+1, target))
		f.ranges.loggedEpochs = max(f.ranges.loggedEpochs, int(f.ranges.version())/int(f.Plan().PerEpoch))
		if f.ranges.version() == target {
			f.finish()
		}
	}
}

// endsBetween trains the job to its end, which must be so many seconds after its start.
func (f *fixture) endsBetween(least, most float64) Result {
	f.t.Helper()
	took := func() float64 { return f.now.Sub(f.started).Seconds() }
	f.trainUntil(func() bool { return took() > most })
	if f.phase != Done || took() < least || took() > most {
		f.t.Fatalf("phase %s (%v) after %v s, want done after %v to %v s", f.phase, f.cause, took(), least, most)
	}
	return f.Result()
}

func (f *fixture) hasCut() bool { return f.training().stopping.timeCut > 0 }

func TestTimeLimitCutsTraining(t *testing.T) {
	everyone := func(param.NodeID) bool { return true }
	for name, disturb := range map[string]func(*fixture){
		"undisturbed": func(*fixture) {},
		"failover before the cut": func(f *fixture) {
			f.trainUntil(func() bool { return f.ranges.version() == 60 })
			f.restarted(everyone)
			f.reach(60)
		},
		"workers leave at the cut of an earlier coordinator": func(f *fixture) {
			f.trainUntil(f.hasCut)
			cut := f.training().stopping.timeCut
			f.restarted(everyone)
			f.reach(param.Version(cut))
			for _, w := range f.workers.all {
				f.ended(w.node, w.id, &parleyv1.WorkerEnd{Released: true, Round: cut})
			}
		},
		"a worker has passed the cut": func(f *fixture) {
			f.trainUntil(f.hasCut)
			cut := f.training().stopping.timeCut
			for _, w := range f.workers.all {
				f.ended(w.node, w.id, &parleyv1.WorkerEnd{Released: true, Round: cut + param.Round(w.id/3)})
			}
			if target := f.training().stopping.target(); target != cut+1 || f.phase != Training {
				t.Errorf("phase %s with the target %d, after a cut at %d", f.phase, target, cut)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := limited(t)
			disturb(f)
			r := f.endsBetween(93, 102)
			want := []string{"run.time_limit=null", fmt.Sprint("run.cut.round=", f.ranges.version())}
			if !slices.Equal(r.Overrides, want) || r.Warnings[len(r.Warnings)-1].Code != "time_limit" {
				t.Errorf("overrides %v, want %v; warnings %v", r.Overrides, want, r.Warnings)
			}
			if again := limited(t, want...).endsBetween(0, 200); again.Rounds != r.Rounds || again.Overrides != nil {
				t.Errorf("%v give %d rounds and the overrides %v", want, again.Rounds, again.Overrides)
			}
		})
	}
}

func TestTimeLimitTooShort(t *testing.T) {
	f := limited(t)
	f.submitted.Spent = 90 * time.Second
	f.to(Training)
	f.pass(9 * time.Second)
	f.run(Training)
	f.pass(time.Second)
	f.failed("run.time_limit: 100s is too short", "training")
}

func TestTimeLimitAndRefit(t *testing.T) {
	for epochs, want := range map[int][]string{10: nil, 20: {"run.time_limit=null", "run.cut.no_refit=true"}} {
		f := limited(t, "data.holdout=0.25", "data.refit=true", fmt.Sprint("run.epochs=", epochs))
		f.trainUntil(func() bool { return f.ranges.version() == 20 })
		end := 20 + f.Status(f.now).Left.Seconds()
		r := f.endsBetween(0.8*end, 1.2*end)
		if !slices.Equal(r.Overrides, want) || (r.Plan.Job.Refitted == nil) != (want != nil) {
			t.Errorf("%d epochs: overrides %v, refit %v", epochs, r.Overrides, r.Plan.Job.Refitted)
		}
	}
}

func TestTimeLimitAndEarlyStopping(t *testing.T) {
	for _, c := range []struct {
		best, patience int
		unkept         error
		returns        bool
	}{
		{5, 1000, nil, true}, {22, 1000, nil, true}, {20, 3, nil, true},
		{5, 1000, errFlaky, true}, {22, 1000, errFlaky, false}, {20, 3, errFlaky, false},
	} {
		f := limited(t, "data.holdout=0.1", fmt.Sprintf("run.stop={metric: mse, patience: %d}", c.patience))
		f.unkept = c.unkept
		f.scoreOf = func(v param.Version) float64 {
			return 1 + math.Abs(float64(v)/float64(f.Plan().PerEpoch)-float64(c.best))
		}
		r := f.endsBetween(60, 101)
		isCut := c.unkept != nil || c.patience == 1000
		if r.Epochs < c.best || (r.Epochs == c.best) != c.returns || (r.Overrides != nil) != isCut {
			t.Errorf("%+v: %d epochs, overrides %v", c, r.Epochs, r.Overrides)
		}
	}
}

func TestTimeLimitCutsSearch(t *testing.T) {
	for _, limit := range []float64{400, 1000} { // a trial has 300 rounds
		network := []string{"model.kind=mlp", "run.epochs=null", fmt.Sprintf("run.time_limit=%vs", limit)}
		r := limited(t, network...).endsBetween(0.8*limit, limit)
		again := limited(t, append(network, r.Overrides...)...).endsBetween(0, limit)
		a, b := r.Plan.Job, again.Plan.Job
		if b.Run.GivenCut().Trial == 0 || again.Rounds != r.Rounds || a.Model.L2 != b.Model.L2 {
			t.Errorf("%v give %d rounds of %+v, want %d of %+v", r.Overrides, again.Rounds, b, r.Rounds, a)
		}
	}
}

func TestSlowRefitIsNotCut(t *testing.T) {
	f := limited(t, "data.holdout=0.25", "data.refit=true", "run.epochs=10")
	f.trainUntil(func() bool { return f.firstFit != nil })
	f.submitted.Spent = 50 * time.Second
	if r := f.endsBetween(70, 100); r.Epochs != 10 || r.Overrides != nil {
		t.Errorf("the second fit has %d epochs, and the overrides %v", r.Epochs, r.Overrides)
	}
}

func TestSearchThatHasStartedOver(t *testing.T) {
	r := rangeStatus{new(parleyv1.RangeStatus)}
	total := new(parleyv1.Tally)
	for i, loss := range []float64{0.69, 0.5, 0.3, 0.2, 0.69, 0.5, 0.3} { // two folds
		step := &parleyv1.Step{Accepted: true, Fold: uint32(1 + i/4)}
		total = &parleyv1.Tally{Rows: total.Rows + 1, Loss: total.Loss + loss, Step: step}
		if r.Tallies = append(r.Tallies, total); r.hasStartedOver() != (i == 4 || i == 5) {
			t.Errorf("after %d epochs it has started over: %t", i+1, r.hasStartedOver())
		}
	}
}
