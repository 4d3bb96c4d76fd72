package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// failedWithCheckpoint is failed for a job that first keeps its last round.
func (f *fixture) failedWithCheckpoint(words ...string) {
	f.t.Helper()
	f.route()
	f.snapped(nil)
	f.failed(words...)
	if last := f.training().stopping.target(); f.Newest() == nil || f.Newest().Version != param.Version(last) {
		f.t.Errorf("the checkpoint is %v, want that of round %d", f.Newest(), last)
	}
}

func outOfMemoryInEvaluation(t *testing.T) *fixture {
	f := at(t, Evaluating)
	for range 2 { // each heartbeat repeats it
		f.Step(f.now, "t1", &parleyv1.JobProgress{Fault: parleyv1.FaultOf(param.Errorf(param.Full, "out of memory"))})
	}
	f.route()
	return f
}

func TestLastCheckpoint(t *testing.T) {
	outOfMemoryInEvaluation(t).failedWithCheckpoint("out of memory")

	f := outOfMemoryInEvaluation(t)
	f.leave("s1")
	f.failed("out of memory")

	f = outOfMemoryInEvaluation(t)
	f.pass(writeFactor*f.limits.Checkpoint + time.Second)
	f.failed("out of memory")
}

func TestLastCheckpointFails(t *testing.T) {
	after := func(failures int) *fixture {
		f := outOfMemoryInEvaluation(t)
		for range failures {
			f.snapped(func(s *parleyv1.Snapped) { s.Fault = parleyv1.FaultOf(errFlaky) })
			f.pass(time.Second)
		}
		return f
	}
	f := after(1)
	f.failedWithCheckpoint("out of memory")
	after(f.limits.Tries).failed("out of memory", errFlaky.Error())
}

func TestLongJobWritesLastCheckpoint(t *testing.T) {
	for took, wanted := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		f := at(t, Training)
		f.checkpoints.complete, f.checkpoints.lastDuration = []Checkpoint{{Version: 1}}, took
		f.spent[slices.Index(workPhases[:], Training)] = 100
		f.finish()
		f.snapped(nil)
		if f.Phase() != Done || f.checkpoints.covers(f.Plan().Rounds) != wanted {
			t.Errorf("with checkpoints of %v, the job is %s and has %v", took, f.Phase(), f.Newest())
		}
	}
}

// TestResumeAtBestEpoch: the epochs that have shown which one is the best are not trained again.
func TestResumeAtBestEpoch(t *testing.T) {
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		f := start(t, parse(t, "run.stop={metric: mse, patience: 2}", "data.holdout=0.2", "run.epochs=8"), 1, 1)
		f.run(Training)
		epoch, j := param.Version(f.Plan().PerEpoch), &f.training().stopping
		found := []FoundCheckpoint{
			{Checkpoint: Checkpoint{Version: 2 * epoch}, PlanHash: f.Plan().Hash(), Scores: []Score{3, 2, 4, 5}},
			{Checkpoint: Checkpoint{Version: 3 * epoch}, PlanHash: f.Plan().Hash(), Scores: []Score{3, 2}},
		}
		f.training().chooseCheckpoints(ProbeStorageResponse{Found: []FoundCheckpoint{found[order[0]], found[order[1]]}})
		if j.active() || j.epochs() != 2 || len(f.checkpoints.complete) != 1 || f.checkpoints.resumedFrom != 2*epoch {
			t.Errorf("it resumes from %v with %+v", f.checkpoints.complete, j)
		}
	}
}

// TestTakeoverAfterEarlyStop: a new coordinator knows that the best epoch has been chosen.
func TestTakeoverAfterEarlyStop(t *testing.T) {
	f := judged(t, []float64{5, 6, 7, 1, 1, 1, 1, 1}, func(f *fixture, epoch int) {
		if epoch == 4 {
			f.restarted(func(param.NodeID) bool { return true })
		}
	})
	if got := f.Result().Epochs; got != 1 {
		t.Errorf("the model is of epoch %d", got)
	}
}
