package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestKeptCopy: the job returns to its best epoch without training, unless it knows that the copy is gone.
func TestKeptCopy(t *testing.T) {
	for name, c := range map[string]struct {
		disturb  func(*fixture)
		restores bool
	}{
		"undisturbed":       {func(*fixture) {}, true},
		"a trainer is lost": {func(f *fixture) { f.leave("t2") }, true},
		"a server joins":    {func(f *fixture) { f.join("s3", false, true) }, true},
		"a server is lost":  {func(f *fixture) { f.leave("s2") }, false},
		"a server has no memory": {func(f *fixture) {
			kept := Checkpoint{Version: f.checkpoints.kept.version}
			f.Step(f.now, "s1", &parleyv1.Snapped{Name: kept.name(), Fault: parleyv1.FaultOf(param.Errorf(param.Full, "no memory"))})
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := judged(t, []float64{5, 6, 4, 7, 8}, func(f *fixture, epoch int) {
				if epoch == 4 {
					c.disturb(f)
					f.pass(time.Second)
				}
			}, "run.checkpoint=off")
			var kept []int
			for _, o := range f.sent {
				if o.To == "s1" && o.Message.GetSnapshot() != nil {
					kept = append(kept, int(param.Round(o.Message.GetSnapshot().Name.Version)/f.Plan().PerEpoch))
				}
			}
			if !slices.Equal(kept, []int{1, 3}) || f.Result().Epochs != 3 || (f.ranges.from != nil) != c.restores {
				t.Errorf("kept the epochs %v, saved %d, restored from %v", kept, f.Result().Epochs, f.ranges.from)
			}
		})
	}
}

// TestKeptCopyDropped: a server that lacks the memory to restore its copy does not fail the job.
func TestKeptCopyDropped(t *testing.T) {
	f := start(t, parse(t, "run.stop={metric: mse, patience: 1}", "data.holdout=0.2"), 2, 2)
	f.scoreOf = func(v param.Version) float64 { return float64(v) }
	for range 2 {
		f.run(Training)
		f.settle()
		f.finish()
	}
	f.run(Recovering)
	f.Step(f.now, "s1", &parleyv1.Created{Era: f.ranges.era, Fault: parleyv1.FaultOf(param.Errorf(param.Full, "no memory"))})
	f.route()
	f.done()
	if f.Result().Epochs != 1 || f.ranges.from != nil {
		t.Errorf("saved epoch %d, restored from %v", f.Result().Epochs, f.ranges.from)
	}
}
