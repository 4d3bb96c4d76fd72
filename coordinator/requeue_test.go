package coordinator

import (
	"slices"
	"testing"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan"
	parleyv1 "parley/proto/parley/v1"
)

func TestRequeuedJobKeepsItsCheckpoint(t *testing.T) {
	f := running(t)
	f.checkpoints.complete = []Checkpoint{{Dir: "a", Version: 3}}
	short := &param.Error{Kind: param.Full, Err: errFlaky, Shortage: &param.Shortage{Node: "t1"}}
	f.Machine.Step(f.now, "t1", &parleyv1.JobProgress{Fault: parleyv1.FaultOf(short)})
	if f.Shortage() == nil {
		t.Fatalf("the job is %s", f.phase)
	}
	next := f.Requeue(f.now, "no room")
	orders, events := next.TakeOutput()
	if len(orders) != len(f.members) || slices.ContainsFunc(orders, func(o Order) bool { return o.Message.GetEnd() == nil || !o.Message.GetEnd().Again }) ||
		slices.ContainsFunc(events, func(e Event) bool { return e.Kind == "end" }) {
		t.Errorf("the orders are %v, and the events %v", orders, events)
	}
	next = next.Restart(f.now)
	if c := next.Newest(); next.Phase() != Queued || !next.checkpoints.resume || c == nil || c.Version != 3 {
		t.Errorf("the job is %s with the checkpoint %v, and resumes: %t", next.Phase(), c, next.checkpoints.resume)
	}
}

func TestLargeModelFollowsTheMemory(t *testing.T) {
	d := &jobContext{job: &job.Job{Run: job.Run{Replicas: 1}}, otherLoad: noLoad}
	d.data.plan = &plan.Plan{Keys: 2 * maxUnevenKeys}
	for node, memory := range map[param.NodeID]int64{"large": 32e9, "a": 8.1e9, "b": 7.9e9} {
		d.members.add(Member{Node: node, Memory: memory})
	}
	if got := countByNode(newRangeSet(d, 12).placeOn([]param.NodeID{"a", "b", "large"})); got["large"] != 8 || got["a"] != 2 {
		t.Errorf("the servers get %v", got)
	}
}
