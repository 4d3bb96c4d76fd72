package coordinator

import (
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// copiedJob is a job of two servers that have replicas of each other's ranges.
func copiedJob(t *testing.T) *fixture {
	f := running(t, "run.replicas=2")
	f.pass(10 * time.Second)
	for i, c := range f.ranges.replicas {
		f.Step(f.now, f.ranges.servers[i], &parleyv1.Copied{Range: param.RangeID(i), View: uint32(c.view)})
	}
	return f
}

// TestOneServer: a job that wants replicas says at once that there is no server for them.
func TestOneServer(t *testing.T) {
	for servers := 1; servers <= 2; servers++ {
		f := start(t, parse(t, "run.replicas=2"), servers, 1)
		f.run(Training)
		if says := f.message("checkpoint") == noReplicasWarning; says != (servers == 1) {
			t.Errorf("%d servers: %q", servers, f.message("checkpoint"))
		}
	}
}

// TestCopiesTakeOver: who takes the place of a lost server hears from which terms on workers count, and of whom the job
// waits for an answer until then.
func TestCopiesTakeOver(t *testing.T) {
	f := copiedJob(t)
	f.workers.all[2].term = 7
	copies := slices.Clone(f.ranges.replicas)
	lost := f.ranges.of("s1")
	f.leave("s1")
	i := slices.IndexFunc(f.sent, func(o Order) bool { return o.Message.GetPromote() != nil })
	if i < 0 || f.sent[i].To != "s2" {
		t.Fatalf("s2 does not take over: %+v", f.sent[max(0, i)])
	}
	p := f.sent[i].Message.GetPromote()
	if len(p.Terms) != 4 || p.Terms[2] != 7 || len(p.Copies) != len(lost) || p.Copies[0] != lost[0].Copy(copies[lost[0]].view) {
		t.Errorf("%+v, for %v", p, lost)
	}
	f.join("s3", false, true)
	if f.pass(2 * time.Second); f.ranges.moving != nil || !f.ranges.promoting(lost[0]) {
		t.Errorf("a range moves that s2 may not have yet: %+v", f.ranges.moving)
	}
	f.Step(f.now, "s2", &parleyv1.Promoted{})
	if f.ranges.promoting(lost[0]) || f.Phase() != Training || f.ranges.era != 0 {
		t.Errorf("phase %s, era %d", f.Phase(), f.ranges.era)
	}
}

// TestCopyDiffers: a range that differs from its replica ends the job, since nobody knows which of the two is right.
func TestCopyDiffers(t *testing.T) {
	f := running(t, "run.replicas=2")
	f.pass(10 * time.Second)
	c := f.ranges.replicas[0]
	f.Step(f.now, f.ranges.servers[0], &parleyv1.Copied{Range: 0, View: uint32(c.view), Fault: parleyv1.FaultOf(param.Errorf(param.Corrupt, "range 0 and its copy differ"))})
	f.failed(string(f.ranges.servers[0]), string(c.node), "differ", "parley job resume")
}

// TestCopies: only an answer about the replica that counts now makes it ready, and a replica that holds its range up is
// given up.
func TestCopies(t *testing.T) {
	f := running(t, "run.replicas=2")
	f.pass(10 * time.Second)
	answer := func(later param.ReplicaView) (ready bool) {
		for i, c := range f.ranges.replicas {
			f.Step(f.now, f.ranges.servers[i], &parleyv1.Copied{Range: param.RangeID(i), View: uint32(c.view + later)})
		}
		return slices.ContainsFunc(f.ranges.replicas, func(c replica) bool { return c.ready })
	}
	if answer(1) {
		t.Error("an answer about another copy counts")
	}
	if !answer(0) {
		t.Fatalf("no copy is ready: %+v", f.ranges.replicas)
	}
	f.reach(1) // in 10 s
	f.Step(f.now, f.ranges.servers[0], &parleyv1.JobProgress{Ranges: []*parleyv1.RangeStatus{{Range: 0, Era: f.ranges.era, Version: 1, Waited: 2 * minReplicaWait}}})
	f.pass(100 * time.Millisecond)
	if !f.ranges.replicas[0].ready {
		t.Error("a copy is given up that is no slower than the rounds")
	}
	view := f.ranges.replicas[0].view
	f.Step(f.now, f.ranges.servers[0], &parleyv1.JobProgress{Ranges: []*parleyv1.RangeStatus{{Range: 0, Era: f.ranges.era, Waited: 2 * maxReplicaWait}}})
	f.pass(100 * time.Millisecond)
	if c := f.ranges.replicas[0]; c.ready && c.view == view {
		t.Errorf("a range waits for its copy for ever: %+v", c)
	}
}

// TestSpares: a job can do without a server while each of its ranges has a replica on another one.
func TestSpares(t *testing.T) {
	if f := running(t, "run.replicas=2"); f.Placement().CanFailOver("s1") || len(f.Placement().Holdings()["s2"].Copies) > 0 {
		t.Error("copies count that are not ready")
	}
	f := copiedJob(t)
	if !f.Placement().CanFailOver("s1") || !f.Placement().CanFailOver("s2") || !slices.Equal(f.Placement().Holdings()["s2"].Copies, f.ranges.of("s1")) {
		t.Errorf("s2 has copies of %v", f.Placement().Holdings()["s2"].Copies)
	}
	if f.leave("s1"); f.Placement().CanFailOver("s2") || len(f.Placement().Holdings()["s2"].Copies) > 0 {
		t.Error("the last server can be spared")
	}
}

// TestCopyIsCancelled: a server is lost while it gets replicas. Their ranges do not wait for it, and the news that the replicas are
// ready comes too late to count.
func TestCopyIsCancelled(t *testing.T) {
	f := running(t, "run.replicas=2", "run.ranges=1")
	f.pass(10 * time.Second)
	primary, c := f.ranges.servers[0], f.ranges.replicas[0]
	before := len(f.sent)
	f.leave(string(c.node))
	if !slices.ContainsFunc(f.sent[before:], func(o Order) bool {
		return o.To == primary && o.Message.GetCopy() != nil && o.Message.GetCopy().To == ""
	}) {
		t.Errorf("the range is not told that it has no copy: %+v", f.sent[before:])
	}
	if f.Step(f.now, primary, &parleyv1.Copied{View: uint32(c.view)}); f.Placement().CanFailOver(primary) {
		t.Error("a copy on a server that is lost counts")
	}
}

// TestReplicaPrefersAnotherMachine: replicas stay on the machine of their ranges only until there is another one.
func TestReplicaPrefersAnotherMachine(t *testing.T) {
	f := start(t, parse(t, "run.replicas=2"), 2, 1)
	f.members.find("s2").Bind = "s1:2"
	f.run(Training)
	f.settle()
	before := slices.Clone(f.ranges.replicas)
	f.pass(2 * time.Second)
	if before[0].node == "" || !slices.Equal(before, f.ranges.replicas) {
		t.Fatalf("on one machine, the replicas are %v, and then %v", before, f.ranges.replicas)
	}
	f.join("s3", false, true)
	f.settle()
	for id, c := range f.ranges.replicas {
		if c.node == "" || (c.node == "s3") == (f.ranges.servers[id] == "s3") {
			t.Errorf("range %d is on %s, and its replica on %q", id, f.ranges.servers[id], c.node)
		}
	}
}
