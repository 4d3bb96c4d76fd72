package coordinator

import (
	"fmt"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestRepeats: whichever step a job loses again and again, it fails after maxRetries times, and says why.
func TestRepeats(t *testing.T) {
	replace := func(name string, trainer bool) func(*fixture) {
		return func(f *fixture) {
			f.leave(name)
			f.join(name, trainer, !trainer)
		}
	}
	takeOver := func(f *fixture) { f.restarted(func(param.NodeID) bool { return true }) }
	for _, c := range []struct {
		phase Phase
		lose  func(*fixture)
		words []string
	}{
		{Scanning, replace("t1", true), []string{"reading the data was interrupted", "node t1 was lost (killed)"}},
		{Training, replace("t1", true), []string{"worker 0 was interrupted", "node t1 was lost (killed)"}},
		{Evaluating, replace("t1", true), []string{"evaluating unit 0 of the train data was interrupted"}},
		{Training, replace("s1", false), []string{"had to roll back to the start", "parameter server s1 was lost (killed)"}},
		{Scanning, takeOver, []string{"taken over", "in the phase profiling"}},
		{Saving, takeOver, []string{"taken over", "in the phase saving"}},
	} {
		t.Run(c.words[0], func(t *testing.T) {
			f := start(t, parse(t), 1, 1)
			for i := range maxRetries {
				if f.over() {
					t.Fatalf("after %d times: %v", i, f.cause)
				}
				f.advanceTo(c.phase)
				f.pass(time.Second)
				c.lose(f)
			}
			f.failed(append(c.words, fmt.Sprint(maxRetries, " times"))...)
		})
	}
}

// TestEndlessTakeover: takeovers count also when the coordinator stands still again before they end.
func TestEndlessTakeover(t *testing.T) {
	f := running(t)
	for range maxRetries + 1 {
		f.pass(time.Second)
		f.Machine = f.Restart(f.now)
	}
	f.failed("taken over 10 times")
}

// advanceTo has the nodes work until those of a phase have their orders.
func (f *fixture) advanceTo(p Phase) {
	if p == Scanning {
		return
	}
	if p == Evaluating && f.Phase() == p {
		f.one("t1") // it opens the data, and gets the units
		return
	}
	f.run(Training)
	if f.settle(); p != Training {
		f.finish()
		f.run(p)
	}
}

// TestRepeatsWithProgress: losses do not add up while rounds are done between them, nor when they come together.
func TestRepeatsWithProgress(t *testing.T) {
	f := start(t, parse(t, "run.epochs=100", "run.checkpoint=off"), 1, 1)
	for i := range 4 * maxRetries {
		f.advanceTo(Training)
		if i < 2*maxRetries {
			f.reach(param.Version(i + 1))
			f.pass(time.Second)
		}
		f.leave("t1")
		f.join("t1", true, false)
	}
	f.done()
}

// TestTransformLimit: only jobs that send their dictionaries whole are rejected for their size.
func TestTransformLimit(t *testing.T) {
	f := start(t, parse(t), 1, 1)
	f.manifest.Transform = make([]byte, maxWholeTransform+1) // which is never touched
	if err := checkTransform(f.job, f.manifest); err != nil {
		t.Error(err)
	}
	f.job.Model.Init = "earlier"
	f.settle()
	f.failed("the limit is 500 MB", "data.hash.bits")
}

// TestRestoreWithoutMemory: a server that has no room for a checkpoint fails the job, which keeps its checkpoints.
func TestRestoreWithoutMemory(t *testing.T) {
	f := running(t)
	f.checkpoints.complete = []Checkpoint{{Dir: "a", Version: 1}, {Dir: "b", Version: 2}}
	f.leave("s2")
	f.Step(f.now, "s1", &parleyv1.Created{Era: f.ranges.era, Fault: parleyv1.FaultOf(param.Errorf(param.Full, "out of memory"))})
	f.failed("out of memory")
	if c := f.Newest(); c == nil || c.Dir != "b" {
		t.Errorf("the newest checkpoint is %v", c)
	}
}

// TestClockBehind: a coordinator whose clock is behind that of the one before reports no negative times.
func TestClockBehind(t *testing.T) {
	f := running(t)
	f.now = f.now.Add(-time.Hour)
	f.restarted(func(param.NodeID) bool { return true })
	f.done()
	if r, s := f.Result(), f.Status(f.now); min(r.TrainTime, r.Total, s.Elapsed) < 0 {
		t.Errorf("training took %v, all %v; the status says %v", r.TrainTime, r.Total, s.Elapsed)
	}
}
