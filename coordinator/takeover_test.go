package coordinator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// restarted is the same job under a coordinator that was away: nodes that are
// asked for by register come back with what they had.
func (f *fixture) restarted(register func(param.NodeID) bool) {
	f.t.Helper()
	old := f.Machine
	f.Machine = old.Restart(f.now)
	for _, id := range f.names {
		n := f.rules[id]
		if n == nil || !register(id) {
			continue
		}
		n.inbox = nil
		h := &parleyv1.Holding{Era: old.ranges.era, Ranges: old.ranges.of(id), Prepared: old.members.find(id).trainer == prepared}
		for w, term := range n.terms {
			h.Workers = append(h.Workers, &parleyv1.WorkerStatus{Worker: w, Term: term})
		}
		x := old.members.find(id).Member
		f.Join(f.now, x)
		f.Step(f.now, id, h)
		f.route()
	}
}

// TestTakeover: the nodes go on as they were, and workers that are on no node any
// more are placed under terms above all of before.
func TestTakeover(t *testing.T) {
	f := running(t)
	f.reach(5)
	before := f.workers.all[0].term
	f.restarted(func(id param.NodeID) bool { return id != "t2" })
	f.pass(testLimits.Takeover + time.Second)
	f.settle()
	if f.TakingOver() || f.Phase() != Training || f.ranges.era != 0 {
		t.Fatalf("phase %s, era %d", f.Phase(), f.ranges.era)
	}
	here, moved := 0, 0
	for _, w := range f.workers.all {
		switch {
		case w.state != assigned || w.node != "t1":
			t.Errorf("worker %+v", w)
		case w.term == before:
			here++
		case w.term > 1<<termBits:
			moved++
		}
	}
	if here != 2 || moved != 2 {
		t.Errorf("%d workers have stayed and %d have moved", here, moved)
	}
	f.finish()
	f.done()
}

// TestTakeoverWithoutServer: when a server does not come back the ranges are
// restored.
func TestTakeoverWithoutServer(t *testing.T) {
	f := running(t)
	f.restarted(func(id param.NodeID) bool { return id != "s2" })
	if s := f.Status(f.now); !f.TakingOver() || s.Owner != "s2" {
		t.Errorf("status %+v", s)
	}
	f.pass(testLimits.Takeover + time.Second)
	f.run(Training)
	f.settle()
	if f.ranges.era != 1 || len(f.ranges.of("s1")) != 2 {
		t.Errorf("era %d, s1 has %v", f.ranges.era, f.ranges.of("s1"))
	}
	f.finish()
	f.done()
}

// TestTakeoverWithDead: nobody waits for a server that is known to have died. A trainer that is only absent
// is waited for.
func TestTakeoverWithDead(t *testing.T) {
	f := running(t)
	f.restarted(func(id param.NodeID) bool { return id != "s2" && id != "t2" })
	f.Gone(f.now, "s2")
	f.Gone(f.now, "s1") // it has come back
	if absent := f.Absent(); !f.TakingOver() || !slices.Equal(absent, []param.NodeID{"t2"}) {
		t.Fatalf("the job waits for %v", absent)
	}
	f.Gone(f.now, "t2")
	if f.TakingOver() || f.Absent() != nil {
		t.Fatalf("the job waits for %v", f.Absent())
	}
	f.route()
	f.run(Training)
	f.settle()
	if f.ranges.era != 1 || len(f.ranges.of("s1")) != 2 {
		t.Errorf("era %d, s1 has %v", f.ranges.era, f.ranges.of("s1"))
	}
	f.finish()
	f.done()
}

// TestTakeoverWaitsForReplica: if a server has died with the coordinator, the node with its replica is not replaceable.
// The job waits for it beyond Limits.Return, and then fails over.
func TestTakeoverWaitsForReplica(t *testing.T) {
	f := running(t, "run.replicas=2", "run.ranges=1")
	f.pass(10 * time.Second)
	primary := f.ranges.servers[0]
	c := f.ranges.replicas[0]
	f.Step(f.now, primary, &parleyv1.Copied{Range: 0, View: uint32(c.view)})
	holder := f.members.find(c.node).Member

	f.restarted(func(id param.NodeID) bool { return id != primary && id != c.node })
	f.Gone(f.now, primary)
	f.pass(testLimits.Takeover / 2)
	if !f.TakingOver() {
		t.Fatal("the job does not wait for the only copy of its range")
	}
	f.Join(f.now, holder)
	f.Step(f.now, c.node, &parleyv1.Holding{Ranges: []param.RangeID{param.RangeID(0).Copy(c.view)}})
	if f.TakingOver() || f.ranges.era != 0 || f.ranges.servers[0] != c.node {
		t.Errorf("no failover to %s: era %d, servers %v", c.node, f.ranges.era, f.ranges.servers)
	}
}

// TestTakeoverInEachPhase: before training the job starts over.
func TestTakeoverInEachPhase(t *testing.T) {
	for _, p := range phases {
		t.Run(string(p), func(t *testing.T) {
			f := at(t, p)
			f.restarted(func(param.NodeID) bool { return true })
			f.done()
		})
	}
}

// everybodyAnew restarts the whole cluster: nobody has anything of the job.
func (f *fixture) everybodyAnew() {
	f.restarted(func(param.NodeID) bool { return false })
	for _, n := range f.names {
		f.join(string(n)+"'", n[0] == 't', n[0] == 's')
		f.Step(f.now, n+"'", (*parleyv1.Holding)(nil))
	}
	f.pass(testLimits.Takeover + time.Second)
}

// saved is a job in training with a checkpoint of round 3.
func saved(t *testing.T) *fixture {
	f := running(t)
	f.reach(3)
	f.pass(11 * time.Second)
	f.snapped(nil)
	return f
}

// TestClusterRestarted: the job goes back to its last checkpoint, a few times to the same one.
func TestClusterRestarted(t *testing.T) {
	f := saved(t)
	for range maxClusterRestarts {
		f.everybodyAnew()
		f.run(Training)
		if m := f.message("failure"); !strings.Contains(m, "rolls back to the checkpoint of round 3") {
			t.Errorf("event %q", m)
		}
	}
	f.everybodyAnew()
	f.failed("restarted 4 times", "parley job resume job")
}

// TestClusterRestartedWithoutCheckpoint: the job begins anew a few times.
func TestClusterRestartedWithoutCheckpoint(t *testing.T) {
	f := running(t)
	for range maxClusterRestarts {
		f.everybodyAnew()
		f.run(Training)
	}
	f.everybodyAnew()
	f.failed("parley job resume job")
}

// TestNeverResumes: the user decides whether the job goes on.
func TestNeverResumes(t *testing.T) {
	f := saved(t)
	f.job.Run.Resume = "never"
	f.everybodyAnew()
	f.failed("run.resume is never", "parley job resume job")
}

// TestClusterRestoredFromBackup: the checkpoints that the coordinator knows may be gone. The
// job does not begin anew then, since there may be newer ones.
func TestClusterRestoredFromBackup(t *testing.T) {
	f := saved(t)
	f.everybodyAnew()
	for _, id := range slices.Repeat(f.names, 10) {
		if !f.ranges.createSent { // until the servers have told what they see
			f.one(id)
			f.route()
		}
	}
	f.Step(f.now, "s1'", &parleyv1.Created{Era: f.ranges.era, Fault: parleyv1.FaultOf(param.Errorf(param.Corrupt, "there is no such checkpoint"))})
	f.failed("its earlier checkpoints are missing", "parley job resume job")
}

// TestStopOutlivesCoordinator: a job that somebody has stopped ends, although its coordinator dies before the last
// checkpoint, or the whole cluster does.
func TestStopOutlivesCoordinator(t *testing.T) {
	for name, restart := range map[string]func(*fixture){
		"the coordinator": func(f *fixture) {
			f.restarted(func(param.NodeID) bool { return true })
			f.pass(testLimits.Checkpoint + time.Second)
		},
		"the cluster": (*fixture).everybodyAnew,
	} {
		f := saved(t)
		f.reach(5)
		f.Stop(f.now, "enough")
		if f.Phase() != Training {
			t.Fatalf("it does not wait for a last checkpoint: %s", f.Phase())
		}
		restart(f)
		if _, err := f.Ended(); f.Phase() != Stopped || !strings.Contains(err.Error(), "enough") {
			t.Errorf("%s was restarted: the job is %s: %v", name, f.Phase(), err)
		}
	}
}

// TestTakeoverCountsRepeatedRounds: the job goes back before any server has told the new coordinator how far it was.
func TestTakeoverCountsRepeatedRounds(t *testing.T) {
	f := saved(t)
	f.ranges.loggedEpochs = 2
	want := 2*param.Version(f.Plan().PerEpoch) - 3
	f.everybodyAnew()
	if f.run(Training); f.recovery.repeated != want {
		t.Errorf("the whole cluster: %d rounds are repeated, want %d", f.recovery.repeated, want)
	}

	f = saved(t)
	f.restarted(func(id param.NodeID) bool { return id == "s2" })
	f.Join(f.now, Member{Node: "t1", Bind: "t1", Trainer: true})
	f.Step(f.now, "t1", &parleyv1.Holding{Prepared: true, Workers: []*parleyv1.WorkerStatus{{Worker: 0, Round: 6}, {Worker: 1, Round: 5}}})
	f.pass(testLimits.Takeover + time.Second)
	if f.run(Training); f.recovery.repeated != 2 {
		t.Errorf("a server with the coordinator: %d rounds are repeated, want 2", f.recovery.repeated)
	}
}
