package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/plan/scaling"
	parleyv1 "parley/proto/parley/v1"
)

// running is a job of two servers and two trainers in training.
func running(t *testing.T, overrides ...string) *fixture {
	t.Helper()
	f := start(t, parse(t, overrides...), 2, 2)
	f.run(Training)
	f.settle()
	return f
}

// reach tells that all ranges are at a version.
func (f *fixture) reach(v param.Version) {
	for _, id := range f.names {
		var ranges []*parleyv1.RangeStatus
		for _, r := range f.ranges.of(id) {
			ranges = append(ranges, &parleyv1.RangeStatus{Range: r, Era: f.ranges.era, Version: v})
		}
		if f.rules[id] != nil {
			f.Step(f.now, id, &parleyv1.JobProgress{Ranges: ranges})
		}
	}
	f.route()
}

// snapped answers the snapshots that are asked for.
func (f *fixture) snapped(change func(*parleyv1.Snapped)) {
	f.settle()
	for _, id := range f.names {
		n := f.rules[id]
		if n == nil {
			continue
		}
		for _, c := range n.snapshots {
			s := &parleyv1.Snapped{Name: c.name(), Parts: map[param.RangeID][]byte{}}
			for _, r := range f.ranges.of(id) {
				s.Parts[r] = []byte{byte(r)}
			}
			if change != nil {
				change(s)
			}
			f.Step(f.now, id, s)
			f.route()
		}
		n.snapshots = nil
	}
	f.settle()
}

// message returns the last event of a kind.
func (f *fixture) message(kind string) string {
	for _, e := range slices.Backward(f.events) {
		if e.Kind == kind {
			return e.Message
		}
	}
	return ""
}

// TestCheckpoint: one is due every ten seconds, at a version that no range is
// beyond, and complete when all servers have written their parts.
func TestCheckpoint(t *testing.T) {
	f := running(t)
	f.reach(3)
	f.pass(9 * time.Second)
	if f.snapped(nil); len(f.commits) != 0 {
		t.Fatalf("too early: %+v", f.commits)
	}
	f.pass(2 * time.Second)
	f.snapped(nil)
	if len(f.commits) != 1 {
		t.Fatalf("the commits are %+v", f.commits)
	}
	want := Order{
		To:         f.ranges.servers[0],
		Message:    parleyv1.ToAgent(&parleyv1.Commit{Name: &parleyv1.CheckpointName{Dir: "000000000003-job", Version: 3}}),
		Checkpoint: &CheckpointContents{Parts: [][]byte{{0}, {1}}},
	}
	if diff := cmp.Diff(want, f.commits[0], protocmp.Transform(), cmp.AllowUnexported(Order{})); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	f.pass(time.Minute)
	if f.snapped(nil); len(f.commits) != 1 {
		t.Errorf("again at the same version: %+v", f.commits)
	}
	f.reach(5)
	f.pass(time.Minute)
	if f.snapped(nil); len(f.commits) < 2 || f.Newest().Version < 5 {
		t.Errorf("no other one: %+v", f.commits)
	}
}

// TestLostHolder: without shared storage, a node that leaves makes the next checkpoint due at once.
func TestLostHolder(t *testing.T) {
	for store, want := range map[string]int{"": 1, "on the nodes": 2} {
		f := running(t)
		f.job.Uploads.Checkpoints = store
		f.reach(3)
		f.pass(11 * time.Second)
		f.snapped(nil)
		f.reach(5)
		f.pass(time.Second)
		f.leave("t2")
		f.snapped(nil)
		if len(f.commits) != want {
			t.Errorf("store %q: %d checkpoints, want %d", store, len(f.commits), want)
		}
	}
}

// TestSlowCopiesLengthenTheDefaultPause: a checkpoint takes about 10 s, and the next is due after 30 s, or after 190.
func TestSlowCopiesLengthenTheDefaultPause(t *testing.T) {
	byDefault := parse(t, "run.checkpoint.every=null").Run.Checkpoint.Every
	for _, c := range []struct {
		store, every string
		given, waits bool
	}{{"on the nodes", byDefault, false, true}, {"on the nodes", "29s", false, false}, {"", byDefault, false, true},
		{"on the nodes", byDefault, true, false}} {
		f := running(t)
		f.job.Uploads.Checkpoints = c.store
		f.reach(3)
		f.pass(11 * time.Second)
		f.checkpoints.running.reached = f.now.Add(-10 * time.Second)
		f.snapped(nil)
		f.job.Run.Checkpoint.Every, f.job.FixedInterval = c.every, c.given
		f.reach(5)
		dueAfter := func(pause time.Duration) bool {
			f.checkpoints.lastEnded = f.now.Add(-pause)
			f.pass(time.Second)
			return f.checkpoints.running != nil
		}
		if early, late := dueAfter(3*time.Minute), dueAfter(4*time.Minute); early == c.waits || !late {
			t.Errorf("%+v: due after three minutes: %v; after four: %v", c, early, late)
		}
	}
}

// TestStopDuringACopy: a checkpoint that the nodes are still copying does not stand in for the final one.
func TestStopDuringACopy(t *testing.T) {
	f := running(t)
	f.job.Uploads.Checkpoints = "on the nodes"
	f.reach(3)
	f.pass(12 * time.Second)
	f.reach(5)
	f.Stop(f.now, "interrupted")
	f.snapped(nil)
	f.snapped(nil)
	if f.Phase() != Stopped || f.Newest().Version < 5 {
		t.Errorf("phase %s, with the checkpoint %v", f.Phase(), f.Newest())
	}
}

// TestStopDuringAPeriodicCheckpoint: in shared storage too, the job ends with the rounds that it has trained meanwhile.
func TestStopDuringAPeriodicCheckpoint(t *testing.T) {
	for _, reached := range []param.Version{3, 5} {
		f := running(t)
		f.reach(3)
		f.pass(12 * time.Second)
		f.reach(reached)
		f.Stop(f.now, "interrupted")
		f.snapped(nil)
		f.snapped(nil)
		if f.Phase() != Stopped || f.Newest().Version < reached {
			t.Errorf("in round %d: phase %s, with the checkpoint %v", reached, f.Phase(), f.Newest())
		}
	}
}

// TestBackToTheEnd: a job that goes back to a checkpoint of its last round waits until servers have told what their
// ranges have counted, however fast trainers measure the model.
func TestBackToTheEnd(t *testing.T) {
	f := running(t)
	f.reach(param.Version(f.training().stopping.target()))
	f.pass(10 * time.Second)
	f.snapped(nil)
	f.leave("s2")
	f.run(Training)
	f.settle()
	f.finish()
	for range 100 {
		for _, id := range f.names {
			if !slices.Contains(f.ranges.servers, id) {
				f.one(id)
			}
		}
	}
	if over, err := f.Ended(); over || f.Phase() != Evaluating {
		t.Errorf("phase %s: %v", f.Phase(), err)
	}
	f.done()
}

// TestUnsaved: what a job would lose grows until a checkpoint is complete, also while
// they fail, and is nothing when the job has gone back to one.
func TestUnsaved(t *testing.T) {
	f := running(t)
	unsaved := func(want time.Duration) {
		t.Helper()
		if s := f.Status(f.now); s.Unsaved != want || s.Interval != 10*time.Second {
			t.Errorf("unsaved %v of %v, want %v", s.Unsaved, s.Interval, want)
		}
	}
	f.reach(3)
	f.pass(10 * time.Second)
	f.snapped(func(s *parleyv1.Snapped) { s.Fault = parleyv1.FaultOf(errors.New("no space left on device")) })
	unsaved(10 * time.Second)
	f.pass(10 * time.Second)
	unsaved(20 * time.Second)
	f.snapped(nil) // which was begun now
	unsaved(0)
	f.pass(4 * time.Second)
	unsaved(4 * time.Second)
	f.pass(6 * time.Second) // the next is due, but no round is new
	unsaved(0)
	f.reach(5)
	f.pass(3 * time.Second)
	f.leave("s2")
	f.settle() // back at the checkpoint
	unsaved(0)
	f.pass(2 * time.Second)
	unsaved(2 * time.Second)
}

// TestCheckpointMissed: ranges that were faster than thought are asked for a later
// version.
func TestCheckpointMissed(t *testing.T) {
	f := running(t)
	f.reach(3)
	f.pass(11 * time.Second)
	f.snapped(func(s *parleyv1.Snapped) { s.Passed = true })
	var next []Checkpoint
	for _, n := range f.rules {
		for _, o := range n.inbox {
			if o.Message.GetSnapshot() != nil {
				next = append(next, CheckpointNamed(o.Message.GetSnapshot().Name))
			}
		}
		next = append(next, n.snapshots...)
	}
	if len(next) != 2 || next[0].Version != 4 {
		t.Errorf("then asked for %+v", next)
	}
}

// TestCheckpointFails: the job goes on, says so, and tries again when the next is
// due.
func TestCheckpointFails(t *testing.T) {
	f := running(t)
	f.reach(3)
	f.pass(11 * time.Second)
	f.snapped(func(s *parleyv1.Snapped) { s.Fault = parleyv1.FaultOf(errors.New("no space left on device")) })
	if m := f.message("failure"); !strings.Contains(m, "no space left on device; the job continues, there is none yet") {
		t.Errorf("event %q", m)
	}
	f.reach(4)
	f.pass(11 * time.Second)
	if f.snapped(nil); f.Newest() == nil {
		t.Error("it was not tried again")
	}
	f.finish()
	f.done()
}

// TestCheckpointHangs: parts that are never written hold up no later checkpoint.
func TestCheckpointHangs(t *testing.T) {
	f := running(t)
	f.reach(3)
	f.pass(11 * time.Second)
	f.settle()
	f.pass(writeFactor*testLimits.Checkpoint + time.Second)
	if m := f.message("failure"); !strings.Contains(m, "not written within") {
		t.Errorf("event %q", m)
	}
	for _, n := range f.rules {
		n.snapshots = nil
	}
	f.pass(11 * time.Second)
	if f.snapped(nil); f.Newest() == nil {
		t.Error("it was not tried again")
	}
}

// TestRewind: the ranges of a server that dies are restored from the newest
// checkpoint, all workers begin anew under terms above all of before, and what was
// heard of before does not count.
func TestRewind(t *testing.T) {
	f := running(t)
	f.reach(6)
	f.pass(11 * time.Second)
	f.snapped(nil)
	f.reach(9)
	terms := f.workers.all[0].term
	f.leave("s2")
	var made []*parleyv1.Create
	for _, o := range f.rules["s1"].inbox {
		if o.Message.GetCreate() != nil {
			made = append(made, o.Message.GetCreate())
		}
	}
	want := []*parleyv1.Create{{Era: 1, Floor: terms + 1, Ranges: []*parleyv1.Range{{Range: 0}, {Range: 1}},
		From: &parleyv1.CheckpointName{Dir: "000000000006-job", Version: 6}}}
	if diff := cmp.Diff(want, made, protocmp.Transform()); diff != "" {
		t.Fatalf("-want +got\n%s", diff)
	}
	f.Step(f.now, "s1", &parleyv1.JobProgress{Ranges: []*parleyv1.RangeStatus{{Range: 0, Era: 0, Version: 9}}})
	if s := f.Status(f.now); s.Phase != Recovering || s.Version != 6 || s.Owner != "s1" {
		t.Errorf("status %+v", s)
	}
	f.run(Training)
	f.settle()
	if diff := cmp.Diff([]string{"s1:1", "s1:1"}, f.rules["t1"].routes); diff != "" {
		t.Errorf("routes: %s", diff)
	}
	for w := range f.workers.all {
		if got := f.workers.all[w]; got.state != assigned || got.term <= terms+1 {
			t.Errorf("worker %d: %+v", w, got)
		}
	}
	f.reach(10)
	if f.message("recovery") == "" {
		t.Error("no recovery was told")
	}
	f.finish()
	f.done()
}

// TestNoServerLeft: the job waits for one, says so, and gives up in the end.
func TestNoServerLeft(t *testing.T) {
	f := running(t)
	f.leave("s1")
	f.leave("s2")
	f.pass(time.Minute)
	if s := f.Status(f.now); s.Phase != Recovering || !strings.Contains(s.Why, "role ps") {
		t.Errorf("status %+v", s)
	}
	f.join("s3", false, true)
	f.run(Training)
	f.settle()
	f.leave("s3")
	f.pass(6 * time.Minute)
	f.failed("no parameter server")
}

// TestDamagedCheckpoint: the one before it is used, and the start when there is
// none.
func TestDamagedCheckpoint(t *testing.T) {
	f := running(t)
	for v := range param.Version(2) {
		f.reach(3 * (v + 1))
		f.pass(11 * time.Second)
		f.snapped(nil)
	}
	newest := f.Newest().Version
	f.leave("s2")
	f.rules["s1"].inbox = nil
	f.Step(f.now, "s1", &parleyv1.Created{Era: f.ranges.era, Fault: parleyv1.FaultOf(param.Errorf(param.Corrupt, "part-0: block 3"))})
	f.route()
	if m := f.message("failure"); !strings.Contains(m, "part-0: block 3") || f.Newest().Version >= newest {
		t.Errorf("event %q, newest %+v", m, f.Newest())
	}
	f.rules["s1"].inbox = nil
	f.Step(f.now, "s1", &parleyv1.Created{Era: f.ranges.era, Fault: parleyv1.FaultOf(param.Errorf(param.Corrupt, "part-0: block 4"))})
	f.route()
	if f.Newest() != nil {
		t.Fatalf("newest %+v", f.Newest())
	}
	f.run(Training)
	f.settle()
	f.finish()
	f.done()
}

// TestBlindServer: when a server does not see the checkpoints there are none, and
// the status names it; one that comes later gets no ranges.
func TestBlindServer(t *testing.T) {
	f := newFixture(t, parse(t), manifest(200, 1, 2))
	f.blind = map[param.NodeID]error{"s2": errors.New("not the same folder")}
	f.join("s1", false, true)
	f.join("s2", false, true)
	f.join("t1", true, false)
	f.run(Training)
	if w := f.Status(f.now).Warning; !strings.Contains(w, "s2") || !strings.Contains(w, "not the same folder") {
		t.Errorf("warning %q", w)
	}
	g := running(t)
	g.blind = map[param.NodeID]error{"s3": errors.New("not the same folder")}
	g.join("s3", false, true)
	g.settle()
	g.leave("s2")
	g.run(Training)
	if got := g.ranges.of("s3"); len(got) > 0 {
		t.Errorf("blind s3 has ranges %v", got)
	}
}

// The ranges of a large full-batch job follow the servers, but keep their number after a restart and in a resumed job.
func TestRangesFollowTheServers(t *testing.T) {
	begin := func(servers int, found []FoundCheckpoint, overrides ...string) *fixture {
		j, err := job.Parse("a.yaml", []byte("{data: a.svm, model: {kind: logistic, l2: 0.1}, optimizer: {kind: newton}, output: out}"), overrides)
		if err != nil {
			t.Fatal(err)
		}
		m := manifest(200, 1, 2)
		m.Columns = 1 << 18
		f := newFixture(t, j, m)
		if f.found = found; found != nil {
			f.Resume()
		}
		for i := range servers {
			f.join(fmt.Sprint("s", i), false, true)
		}
		f.join("t1", true, false)
		f.run(Training)
		return f
	}
	f := begin(7, nil)
	if n := len(countByNode(f.ranges.servers)); n != 7 {
		t.Errorf("%d of 7 servers have ranges", n)
	}
	submitted := f.training().submitted
	if again := Recover(f.id, submitted, nil, f.limits, f.now, f.State(), f.Manifest(), nil); len(again.Plan().Ranges) != 7 {
		t.Errorf("the next coordinator has %d ranges", len(again.Plan().Ranges))
	}
	resumed := begin(2, []FoundCheckpoint{{Checkpoint: Checkpoint{"a", 4}, PlanHash: f.Plan().Hash(), Ranges: 7}})
	if len(resumed.Plan().Ranges) != 7 || resumed.ranges.version() != 4 {
		t.Errorf("the resumed job has %d ranges at version %d", len(resumed.Plan().Ranges), resumed.ranges.version())
	}
	alone, _ := begin(1, nil).SavedPlan()
	for _, f := range []*fixture{f, resumed} {
		if saved, _ := f.SavedPlan(); string(saved.Job.Canonical()) != string(alone.Job.Canonical()) {
			t.Errorf("the saved job depends on the cluster:\n%s\n%s", saved.Job.Canonical(), alone.Job.Canonical())
		}
	}
	if n := len(begin(7, nil, "run.ranges=4").Plan().Ranges); n != 4 {
		t.Errorf("run.ranges 4 gives %d ranges", n)
	}
}

// TestResume: the ranges begin with the newest checkpoint of the same plan.
func TestResume(t *testing.T) {
	j := parse(t)
	probe := running(t)
	hash := probe.Plan().Hash()
	f := newFixture(t, j, manifest(200, 1, 2))
	f.Resume()
	f.found = []FoundCheckpoint{{Checkpoint: Checkpoint{"a", 3}, PlanHash: hash}, {Checkpoint: Checkpoint{"b", 5}, PlanHash: hash},
		{Checkpoint: Checkpoint{"c", 7}, PlanHash: "another"}}
	f.join("s1", false, true)
	f.join("t1", true, false)
	f.run(Training)
	if f.ranges.version() != 5 {
		t.Errorf("begins at version %d", f.ranges.version())
	}
	if !slices.ContainsFunc(f.events, func(e Event) bool { return e.Kind == "resume" && e.Round == 5 }) {
		t.Errorf("no event says so: %v", f.events)
	}
	f.done()
	if got, want := f.Result().Trained, 2-5/float64(f.data.plan.PerEpoch); got != want {
		t.Errorf("this run is said to have trained %g epochs, not %g", got, want)
	}
	g := newFixture(t, j, manifest(200, 1, 2))
	g.Resume()
	g.found = f.found[2:]
	g.join("s1", false, true)
	g.join("t1", true, false)
	g.settle()
	g.failed("no checkpoint to resume from", "1 found belong to a different plan")
	if _, cause := g.Ended(); !errors.Is(cause, ErrNoCheckpoint) {
		t.Errorf("the cause is %v", cause)
	}
}

// TestStopWithCheckpoint: a job that is stopped leaves a checkpoint of where it is,
// and does not wait for it for long.
func TestStopWithCheckpoint(t *testing.T) {
	f := running(t)
	f.reach(4)
	f.Stop(f.now, "enough")
	f.route()
	f.snapped(nil)
	if f.Phase() != Stopped || f.Newest() == nil || f.Newest().Version != 4 {
		t.Errorf("phase %s, newest %+v", f.Phase(), f.Newest())
	}
	g := running(t)
	g.reach(4)
	g.Stop(g.now, "enough")
	if stage := g.Status(g.now).Stage; stage != StageStopping {
		t.Errorf("the stage is %q", stage)
	}
	g.pass(16 * time.Second)
	if g.Phase() != Stopped || g.Newest() != nil || g.Status(g.now).Stage != "" {
		t.Errorf("without: phase %s, newest %+v", g.Phase(), g.Newest())
	}
	h := running(t)
	h.reach(4)
	h.Stop(h.now, "enough")
	h.Stop(h.now, "at once")
	if h.Phase() != Stopped {
		t.Errorf("twice: phase %s", h.Phase())
	}
}

// TestStopWideModel: the final checkpoint of a billion parameters may take minutes, but not for ever.
func TestStopWideModel(t *testing.T) {
	for _, c := range []struct {
		writes time.Duration
		saved  bool
	}{{4 * time.Minute, true}, {6 * time.Minute, false}} {
		f := running(t)
		f.reach(4)
		p := f.data.plan
		p.Keys, p.Train.Columns, p.Train.Statistics = 1<<32, 1<<32-1, &scaling.Statistics{Rows: p.Train.Rows, Used: 1e9}
		p.Layout.Columns = p.Train.Columns
		f.Stop(f.now, "enough")
		f.pass(c.writes)
		if f.Phase() != Stopped {
			f.snapped(nil)
		}
		if f.Phase() != Stopped || (f.Newest() != nil) != c.saved {
			t.Errorf("written in %v: phase %s, newest %+v", c.writes, f.Phase(), f.Newest())
		}
	}
}

// TestServerJoins: it takes ranges, one at a time, and there is no rollback.
func TestServerJoins(t *testing.T) {
	f := start(t, parse(t, "run.ranges=4"), 1, 2)
	f.run(Training)
	f.settle()
	f.join("s2", false, true)
	f.settle()
	if got := f.ranges.of("s2"); len(got) != 2 || f.ranges.era != 0 {
		t.Errorf("s2 has %v, era %d", got, f.ranges.era)
	}
	if diff := cmp.Diff(f.ranges.addresses(), f.rules["t1"].routes); diff != "" {
		t.Errorf("routes: %s", diff)
	}
	f.finish()
	f.done()
}

// TestServerDrains: its ranges go elsewhere, and then it may leave.
func TestServerDrains(t *testing.T) {
	f := running(t)
	f.Drain(f.now, "s2")
	if !f.Placement().Busy("s2") {
		t.Error("s2 is not busy although it has ranges")
	}
	f.route()
	f.settle()
	if f.Placement().Busy("s2") || len(f.ranges.of("s2")) > 0 {
		t.Errorf("s2 has %v", f.ranges.of("s2"))
	}
	f.leave("s2")
	if f.Phase() != Training || f.Status(f.now).Restarts != 0 {
		t.Errorf("phase %s, %d restarts", f.Phase(), f.Status(f.now).Restarts)
	}
	f.finish()
	f.done()
}

// TestTrainerDrains: its workers leave at a round boundary.
func TestTrainerDrains(t *testing.T) {
	f := running(t)
	f.Drain(f.now, "t1")
	f.route()
	f.settle()
	if f.Placement().Busy("t1") || len(f.hosts("t1")) > 0 || len(f.hosts("t2")) != 4 {
		t.Errorf("t1 hosts %v, t2 %v", f.hosts("t1"), f.hosts("t2"))
	}
	f.leave("t1")
	f.finish()
	f.done()
}

// TestDrainWaitsForNewTrainer: the last trainers stay until their replacement has opened the data.
func TestDrainWaitsForNewTrainer(t *testing.T) {
	f := running(t)
	f.join("t3", true, false)
	held := f.rules["t3"].inbox
	f.rules["t3"].inbox = nil
	f.Drain(f.now, "t1")
	f.Drain(f.now, "t2")
	f.checkpoints.requestedAt = time.Time{} // as if the last checkpoint were written
	if !f.Placement().Busy("t1") || !f.Placement().Busy("t2") {
		t.Error("a trainer may leave with its workers")
	}
	f.rules["t3"].inbox = held
	f.route()
	f.settle()
	if f.Placement().Busy("t1") || f.Placement().Busy("t2") || len(f.hosts("t3")) != 4 {
		t.Errorf("t3 hosts %v", f.hosts("t3"))
	}
}

// TestMoveFails: the range stays where it is, and is tried again in a while.
func TestMoveFails(t *testing.T) {
	f := running(t)
	f.stuck = errFlaky
	f.Drain(f.now, "s2")
	f.route()
	f.settle()
	if m := f.message("failure"); !strings.Contains(m, "stays on node s2") {
		t.Errorf("event %q", m)
	}
	f.stuck = nil
	f.pass(2 * time.Second)
	f.settle()
	if f.Placement().Busy("s2") {
		t.Error("s2 is still busy")
	}
}

// TestFailedMoveLeavesTimeForRounds: a move that only evens out the load waits the longer, the longer it took to fail.
func TestFailedMoveLeavesTimeForRounds(t *testing.T) {
	f := running(t, "run.ranges=4")
	f.ranges.abortMove(&rangeMove{from: "s1", to: "s2", began: f.now.Add(-time.Second)}, errFlaky)
	f.join("s3", false, true)
	for seconds := 1; seconds <= failedMoveFactor+1; seconds++ {
		f.pass(time.Second)
		f.settle()
		if moved := len(f.ranges.of("s3")) > 0; moved != (seconds >= failedMoveFactor) {
			t.Fatalf("after %d s, a range has moved: %t", seconds, moved)
		}
	}
}

// TestMoveHangs: a server that does not hand its range over is taken for lost.
func TestMoveHangs(t *testing.T) {
	f := running(t)
	f.Drain(f.now, "s2")
	f.route()
	f.rules["s2"].inbox = nil
	f.pass(31 * time.Second)
	if f.run(Training); f.ranges.era != 1 {
		t.Errorf("era %d", f.ranges.era)
	}
	f.settle()
	f.finish()
	f.done()
}
