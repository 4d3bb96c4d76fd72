package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// startOnGPUs returns a job for a GPU with a server, and with trainers that have so many GPUs. Other jobs take taken.
func startOnGPUs(t *testing.T, gpus, taken map[param.NodeID]int, keys ...string) *fixture {
	j := parse(t, append(keys, "run.workers=1")...)
	j.Model.Torch, j.Model.Device = "model.py:Net", job.CUDA
	f := newFixture(t, j, manifest(200, 1, 2))
	f.SetOtherLoad(func(n param.NodeID) NodeLoad { return NodeLoad{GPUs: taken[n]} })
	for _, id := range []param.NodeID{"t1", "t2", "t3"} {
		f.rules[id] = &node{terms: map[param.Worker]param.Term{}, begun: map[param.Worker]param.Round{}}
		f.names = append(f.names, id)
		f.Join(f.now, Member{Node: id, Bind: string(id) + ":1", Trainer: true, GPUs: gpus[id]})
	}
	f.join("s1", false, true)
	return f
}

func TestJobGoesToAFreeGPU(t *testing.T) {
	for want, taken := range map[param.NodeID]map[param.NodeID]int{"t2": {"t2": 1, "t3": 1}, "t3": {"t2": 2}} {
		f := startOnGPUs(t, map[param.NodeID]int{"t2": 2, "t3": 1}, taken)
		f.run(Training)
		f.settle()
		if got := f.workers.all[0].node; got != want || f.Placement().Loads()[want].GPUs != 1 {
			t.Errorf("beside %v, the worker is on %s with the loads %v, want it on %s", taken, got, f.Placement().Loads(), want)
		}
	}
}

func TestJobWithoutAGPUEnds(t *testing.T) {
	f := startOnGPUs(t, nil, nil)
	f.pass(testLimits.Start + 2*time.Second)
	if f.phase != Failed || !strings.Contains(f.message("end"), "no trainer has a GPU") {
		t.Errorf("the job is %s, with the events %v", f.phase, f.events)
	}
}

// The ranges lag behind a worker whose rounds have many steps, and would skip a version within one.
func TestCheckpointEndsARoundOfSteps(t *testing.T) {
	f := startOnGPUs(t, map[param.NodeID]int{"t1": 1}, nil)
	f.run(Training)
	f.settle()
	w := f.workers.all[0]
	f.Step(f.now, w.node, &parleyv1.JobProgress{Workers: []*parleyv1.WorkerStatus{{Worker: 0, Term: w.term, Round: 9}}})
	f.pass(11 * time.Second)
	running := f.checkpoints.running
	if running == nil || running.Version != 10 {
		t.Fatalf("the checkpoint is %+v, want one after the step in progress", running)
	}
	if !slices.ContainsFunc(f.sent, func(o Order) bool {
		released := o.Message.GetRelease().GetWorkers()
		return len(released) == 1 && released[0].Until == 10
	}) {
		t.Error("the worker is not told to end its round there")
	}
}

func TestDefaultCheckpointAwaitsTheEndOfARound(t *testing.T) {
	for step, want := range map[param.Round]param.Version{2: 8, 8: 12} {
		f := startOnGPUs(t, map[param.NodeID]int{"t1": 1}, nil, "run.checkpoint.every=null")
		f.run(Training)
		f.settle()
		w := f.workers.all[0]
		for tick := range uint64(31) {
			status := &parleyv1.WorkerStatus{Term: w.term, Round: step, RoundEnd: 8, NextRoundEnd: 12, Ticks: tick}
			f.Step(f.now, w.node, &parleyv1.JobProgress{Workers: []*parleyv1.WorkerStatus{status}})
			f.pass(time.Second)
		}
		releases := func(o Order) bool { return o.Message.GetRelease() != nil }
		if running := f.checkpoints.running; running == nil || running.Version != want || slices.ContainsFunc(f.sent, releases) {
			t.Fatalf("in step %d the checkpoint is %+v, want version %d without a release", step, running, want)
		}

		f.Stop(f.now, "stopped")
		f.route()
		if running := f.checkpoints.running; running.Version != param.Version(step+1) || !slices.ContainsFunc(f.sent, releases) {
			t.Errorf("a job that stops in step %d waits for the checkpoint %+v", step, running)
		}
	}
}
