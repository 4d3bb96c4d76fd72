package coordinator

import (
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// beforePause returns a job whose workers have just been ordered to pause, and the round of the pause.
func beforePause(t *testing.T, overrides ...string) (*fixture, param.Round) {
	keys := []string{"run.epochs=50", "data.holdout=0.1", "run.checkpoint=off"}
	f := start(t, parse(t, append(keys, overrides...)...), 2, 2)
	f.trainUntil(func() bool { return f.training().curve.pause.round > 0 })
	return f, f.training().curve.pause.round
}

func TestPausesValidateAndAreSpacedByTheirCost(t *testing.T) {
	f, round := beforePause(t)
	for _, w := range f.workers.all {
		f.ended(w.node, w.id, &parleyv1.WorkerEnd{Released: true, Round: round})
	}
	if f.phase != Evaluating || len(f.units.readers()) > 0 {
		t.Fatalf("phase %s on %v, before the ranges have reached round %d", f.phase, f.units.readers(), round)
	}
	f.now = f.now.Add(2 * time.Second)
	f.scoreOf = func(param.Version) float64 { return 1 }
	f.reach(param.Version(round))
	if f.settle(); f.phase != Training || f.ranges.validation == nil || f.workers.any(finished) {
		t.Fatalf("phase %s with %+v after the pause", f.phase, f.ranges.validation)
	}
	f.trainUntil(func() bool { return f.training().curve.pause.round > 0 })
	if next := f.training().curve.pause.round; next < round+40 || next > round+50 || next%f.Plan().PerEpoch != 0 {
		t.Errorf("a pause of 2 s at round %d is followed by one at %d", round, next)
	}
}

func TestPauseIsGivenUpIfAWorkerHasPassedIt(t *testing.T) {
	f, round := beforePause(t)
	for _, w := range f.workers.all {
		f.ended(w.node, w.id, &parleyv1.WorkerEnd{Released: true, Round: round + param.Round(w.id/3)})
	}
	f.settle()
	if f.phase != Training || f.workers.any(finished) || f.training().stopping.target() != f.Plan().Rounds {
		t.Errorf("phase %s with the target %d", f.phase, f.training().stopping.target())
	}
}

func TestNoPause(t *testing.T) {
	for _, override := range []string{"run.curve=off", "data.holdout=null"} {
		if f, round := beforePause(t, override); f.phase != Done {
			t.Errorf("%s: phase %s, with a pause at round %d", override, f.phase, round)
		}
	}
}
