package coordserver

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/job"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// host registers a node with both roles, whose jobs begin to train and never end. bind is the same for its successors.
func (w *world) host(name, bind string, memory int64, predecessor *parleyv1.Death) *agent {
	a := w.dial(name)
	a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Node: name, Label: "red",
		Roles: []string{"ps", "trainer"}, Bind: bind, MemoryLimit: memory,
		Predecessor: predecessor}}})
	a.lives().works(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAssign() != nil })
	w.pass(200 * time.Millisecond)
	return a
}

// lacks reports that a job is out of memory on the node.
func (a *agent) lacks(id string, rivals ...param.JobID) {
	err := &param.Error{Kind: param.Full, Err: fmt.Errorf("job %s is out of memory", id),
		Shortage: &param.Shortage{Node: param.NodeID(a.name), Rivals: rivals}}
	a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{
		Jobs: map[string]*parleyv1.JobProgress{id: {Fault: parleyv1.FaultOf(err)}}}}})
	synctest.Wait()
}

// wantPhases compares the phases of all jobs in the order of their submission, after a few seconds.
func (w *world) wantPhases(want string) {
	w.t.Helper()
	w.pass(3 * time.Second)
	var got []string
	for _, j := range w.status("").GetJobs() {
		got = append(got, j.GetPhase())
	}
	if strings.Join(got, " ") != want {
		w.t.Fatalf("the jobs are %v, want %s", got, want)
	}
}

func (w *world) wantText(id string, words ...string) {
	w.t.Helper()
	j := w.status(id).GetJobs()[0]
	for _, word := range words {
		if text := j.GetWhy() + j.GetCause(); !strings.Contains(text, word) {
			w.t.Errorf("%q does not say %q", text, word)
		}
	}
}

func (w *world) end(id string) {
	for range 2 { // the second request does not wait for a checkpoint
		if _, err := w.jobs().Stop(w.t.Context(), &parleyv1.StopRequest{Job: id, Reason: "enough"}); err != nil {
			w.t.Fatal(err)
		}
	}
}

func TestJobWaitsForTheMemoryOfOthers(t *testing.T) {
	inBubbleWith(t, func(c *Config) { c.Dir = t.TempDir() }, func(t *testing.T, w *world) {
		node := w.host("n", "n:1", 1e9, nil)
		first, second := w.submit(), w.submit()
		node.lacks(second, param.JobID(first))
		node.lacks(second, param.JobID(first)) // a heartbeat that was on its way
		third := w.submit()
		w.wantPhases("training queued training")
		w.wantText(second, "waits for memory until "+first+" has ended")
		if ends := node.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetEnd() != nil }); len(ends) != 1 || !ends[0].GetEnd().GetAgain() {
			t.Errorf("the node was told %v", ends)
		}
		if x := New(w.server.config).jobs.byID[param.JobID(second)]; !x.queued() || len(x.sharing.Rivals) != 1 {
			t.Errorf("a restarted coordinator has %s and %+v", x.machine.Phase(), x.sharing)
		}
		w.end(first)
		w.wantPhases("stopped training training")

		node.lacks(second, param.JobID(third)) // from the second time on, later jobs wait too
		fourth := w.submit()
		w.wantPhases("stopped queued training queued")
		w.wantText(fourth, "waits behind job "+second)
		w.end(third)
		w.wantPhases("stopped training stopped queued")
		node.lacks(second)
		w.wantPhases("stopped failed stopped training")
		w.wantText(second, "is out of memory")
	})
}

func TestSmallNodesAreLeftOut(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		large, small := w.host("large", "l:1", 2e9, nil), w.host("small", "s:1", 256e6, nil)
		id := w.submit()
		small.lacks(id)
		later := w.host("later", "x:1", 260e6, nil)
		w.wantPhases("training")
		for _, m := range w.status("").GetMembers() {
			if works := len(m.GetWorkers())+len(m.GetRanges()) > 0; works != (m.GetNode() == "large") {
				t.Errorf("node %s has %v and %v", m.GetNode(), m.GetWorkers(), m.GetRanges())
			}
		}
		if got := later.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetPrepare() != nil }); len(got) > 0 {
			t.Errorf("another small node got %v", got)
		}
		large.lacks(id)
		w.wantPhases("failed")
	})
}

// supervised is a node that is restarted when it dies.
type supervised struct {
	*world
	node   *agent
	deaths int
}

// die ends the node, and starts one at the same address. That reports the death, unless its machine is a new one.
func (s *supervised) die(sameMachine, outOfMemory bool) {
	death := &parleyv1.Death{Node: s.node.name, OutOfMemory: outOfMemory}
	if !sameMachine {
		death = nil
	}
	s.node.beats()
	s.node.cancel()
	s.pass(time.Second)
	s.deaths++
	s.node = s.host(fmt.Sprint("n", s.deaths), "n:1", 1e9, death)
	s.pass(2 * time.Second)
}

func TestJobThatKillsItsNode(t *testing.T) {
	for _, outOfMemory := range []bool{true, false} {
		inBubble(t, func(t *testing.T, w *world) {
			s := &supervised{world: w, node: w.host("n0", "n:1", 1e9, nil)}
			innocent, killer := w.submit(), w.submit()
			s.die(true, outOfMemory)
			w.wantPhases("training training")
			s.die(true, outOfMemory)
			late := w.submit()
			w.wantPhases("training queued queued")
			w.wantText(late, "job "+innocent+" runs alone")
			w.end(innocent)
			w.wantPhases("stopped training queued")
			s.die(true, outOfMemory)
			w.wantPhases("stopped training queued")
			s.die(true, outOfMemory)
			w.wantPhases("stopped failed training")
			w.wantText(killer, "job "+killer, "n:1", "parley job resume")
		})
	}
}

func TestDeathsOfAJobThatRunsAlone(t *testing.T) {
	for _, c := range []struct {
		sameMachine, outOfMemory bool
		deaths                   int
	}{{true, true, 2}, {true, false, 4}, {false, false, 10}} {
		inBubble(t, func(t *testing.T, w *world) {
			s := &supervised{world: w, node: w.host("n0", "n:1", 1e9, nil)}
			id := w.submit()
			for w.status(id).GetJobs()[0].GetPhase() != "failed" && s.deaths < 20 {
				s.die(c.sameMachine, c.outOfMemory)
			}
			if s.deaths != c.deaths {
				t.Errorf("%+v: the job has failed after %d deaths", c, s.deaths)
			}
		})
	}
}

func TestMachinesThatAreTakenAwaySeparateNoJobs(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		s := &supervised{world: w, node: w.host("n0", "n:1", 1e9, nil)}
		w.submit()
		w.submit()
		for range 9 {
			s.die(false, false)
			w.wantPhases("training training")
		}
	})
}

// TestFullNodesThatAreLost: a last heartbeat with full memory counts without a successor. The conviction of one suspect
// frees the others.
func TestFullNodesThatAreLost(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		node := w.host("n0", "n:1", 1e9, nil)
		ids := []string{w.submit(), w.submit(), w.submit()}
		for i, want := range []string{"training training training", "queued training queued", "queued training queued",
			"training failed training"} {
			node.beats()
			node.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{
				Memory: 99, MemoryLimit: 100, JobMemory: map[string]int64{ids[1]: 90}}}})
			w.pass(20 * time.Second)
			node = w.host(fmt.Sprint("n", i+1), fmt.Sprintf("n%d:1", i), 1e9, nil)
			w.wantPhases(want)
		}
		w.wantText(ids[1], "2 nodes ran out of memory")
	})
}

func TestJobThatKillsTheCoordinator(t *testing.T) {
	dir, predecessor := t.TempDir(), (*parleyv1.Death)(nil)
	for i, want := range []string{"training training", "training training", "training queued", "training queued", "failed training"} {
		name := fmt.Sprint("c", i)
		inBubbleWith(t, func(c *Config) { c.Dir, c.Node = dir, param.NodeID(name) }, func(t *testing.T, w *world) {
			w.pass(time.Duration(i) * 2 * time.Second) // each bubble's clock begins at the same time
			w.server.mu.Lock()
			for l := range slices.Values(w.server.members.roster.lost) {
				for k := range l.suspects {
					l.suspects[k].At = time.Now()
				}
			}
			w.server.mu.Unlock()
			w.host(name, "c:1", 1e9, predecessor)
			if i == 0 {
				w.submit()
				w.submit()
			}
			w.pass(7 * time.Second)
			w.wantPhases(want)
			// A coordinator that dies cannot record the loss of its own node, so it must end before that connection does.
			w.stop()
			synctest.Wait()
		})
		predecessor = &parleyv1.Death{Node: name, OutOfMemory: true}
	}
}

func TestMaxJobsPerToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newTeam(t, QueueLimits{Jobs: 4, Queued: 9, PerToken: 2})
		x.submit(0, "a1", "a2", "a3", "b1")
		x.expect("a1 a2 b1", "a3")
		if why := x.jobs()[2].GetWhy(); !strings.Contains(why, "--max-jobs-per-token") {
			t.Errorf("the queued job says %q", why)
		}
		x.stop("b1")
		x.expect("a1 a2", "a3")
		x.stop("a1")
		x.expect("a2 a3", "")
	})
}

// TestDeathAfterAShortage: a node may be killed before it has freed the memory of the job that it has stopped.
func TestDeathAfterAShortage(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		s := &supervised{world: w, node: w.host("n0", "n:1", 1e9, nil)}
		w.submit()
		for range 2 {
			s.node.lacks(w.submit())
			s.die(true, true)
		}
		w.wantPhases("training failed failed")
	})
}

// TestLoneJobBehindAnEndlessStream: a job that must run alone holds up no others while it cannot start itself.
func TestLoneJobBehindAnEndlessStream(t *testing.T) {
	for _, c := range []struct {
		limits  QueueLimits
		endless bool // the lone job is a stream too
	}{{QueueLimits{Jobs: 4, Queued: 9, PerToken: 1}, false}, {QueueLimits{Jobs: 4, Queued: 9, Streams: 1}, true}} {
		synctest.Test(t, func(t *testing.T) {
			x := newTeam(t, QueueLimits{Jobs: 1, Queued: 9})
			x.submit(0, "a1", "a2")
			stream, lone := x.server.jobs.all[0], x.server.jobs.all[1]
			stream.job.Run.Until, lone.sharing.Alone, x.server.config.Room = job.UntilForever, true, c.limits
			if c.endless {
				lone.job.Run.Until = job.UntilForever
			}
			x.submit(0, "b1")
			x.expect("a1 b1", "a2")
			x.stop("a1")
			x.submit(0, "c1")
			x.expect("a2 b1", "c1")
		})
	}
}
