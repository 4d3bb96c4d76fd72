package coordserver

import (
	"encoding/json"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/net/rpc"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestLeaseOfSlowTrainer: a trainer without workers may be silent as long as a server, and one that comes back after
// its lease has expired gets twice as long, for a while.
func TestLeaseOfSlowTrainer(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		lasts := func(name string, lease time.Duration, workers ...*parleyv1.WorkerStatus) {
			t.Helper()
			a := w.connect(name, "trainer")
			defer a.cancel()
			a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{Jobs: withWorkers(workers...)}}})
			w.pass(lease - tickEvery)
			before := w.members()
			if w.pass(3 * tickEvery); len(before) != 1 || len(w.members()) != 0 {
				t.Fatalf("%s: members %v before %v, and %v after", name, before, lease, w.members())
			}
		}
		lasts("fits", DefaultServerLease)
		worker := &parleyv1.WorkerStatus{}
		for _, times := range []time.Duration{1, 2, 4, 8, 10, 10} {
			lasts("trains", times*DefaultLease, worker)
		}
		w.pass(expiryMemory + time.Minute)
		lasts("trains", DefaultLease, worker)
	})
}

// TestLease: a trainer that is silent for its lease is out, a server that is as
// silent for longer; who is heard stays, and every heartbeat is acknowledged.
func TestLease(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		silentTrainer := w.connect("a", "trainer")
		silentServer := w.connect("b", "trainer", "ps")
		live := w.connect("c", "trainer").lives()
		defer live.cancel()
		w.pass(DefaultLease - 200*time.Millisecond)
		if got := w.members(); !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Fatalf("members %v", got)
		}
		w.pass(500 * time.Millisecond)
		if err := silentTrainer.end(); param.KindOf(err) != param.Stale || !strings.Contains(err.Error(), "lease expired") {
			t.Errorf("the silent trainer's session: %v", err)
		}
		if got := w.members(); !slices.Equal(got, []string{"b", "c"}) {
			t.Fatalf("members %v", got)
		}
		w.pass(DefaultServerLease - 2500*time.Millisecond)
		if got := w.members(); !slices.Equal(got, []string{"b", "c"}) {
			t.Fatalf("members %v", got)
		}
		w.pass(time.Second)
		if err := silentServer.end(); param.KindOf(err) != param.Stale {
			t.Errorf("the silent server's session: %v", err)
		}
		w.pass(time.Minute)
		if got := w.members(); !slices.Equal(got, []string{"c"}) {
			t.Fatalf("members %v", got)
		}
		acks := live.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAck() != nil })
		if len(acks) < 200 {
			t.Errorf("%d acknowledgements in a minute", len(acks))
		}
		live.beats()
		w.pass(DefaultServerLease + 500*time.Millisecond) // it has no workers
		if live.end() == nil {
			t.Error("the session of one that fell silent lasts")
		}
	})
}

// TestPunctual: a server that was heard regularly is missed sooner than one that was not.
func TestPunctual(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		punctual, late := w.connect("a", "ps").lives(), w.connect("b", "ps").lives()
		defer late.cancel()
		w.pass(time.Minute)
		late.beats()
		w.pass(1500 * time.Millisecond)
		late.lives()
		w.pass(500 * time.Millisecond)
		punctual.beats()
		late.beats()
		w.pass(2300 * time.Millisecond)
		if got := w.members(); !slices.Equal(got, []string{"b"}) {
			t.Errorf("members %v", got)
		}
		w.pass(DefaultServerLease - 2*time.Second)
		if got := w.members(); len(got) != 0 {
			t.Errorf("members %v", got)
		}
	})
}

// TestOverload: a punctual server may be silent for longer while several others are late.
func TestOverload(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		silent, b, c := w.connect("a", "ps").lives(), w.connect("b", "ps").lives(), w.connect("c", "ps").lives()
		defer b.cancel()
		defer c.cancel()
		w.pass(time.Minute)
		silent.beats()
		b.beats()
		c.beats()
		w.pass(time.Second)
		b.lives()
		c.lives()
		w.pass(2500 * time.Millisecond)
		before := w.members()
		if w.pass(3 * time.Second); len(before) != 3 || !slices.Equal(w.members(), []string{"b", "c"}) {
			t.Errorf("members %v, and then %v", before, w.members())
		}
	})
}

// TestSpared: a server whose ranges have replicas is missed soon, however it was heard before. If the server with the replicas
// is silent too, that one has its whole lease.
func TestSpared(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		isAssign := func(m *parleyv1.CoordinatorMessage) bool { return m.GetAssign() != nil }
		w.connect("t", "trainer").lives().works(isAssign)
		servers := []*agent{w.connect("a", "ps").lives().works(), w.connect("b", "ps").lives().works()}
		j := testJob(t)
		j.Run.Replicas = 2
		if _, err := w.jobs().Submit(t.Context(), &parleyv1.SubmitRequest{Spec: j.Canonical()}); err != nil {
			t.Fatal(err)
		}
		w.pass(300 * time.Millisecond)
		for _, s := range servers {
			for _, m := range s.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetCopy() != nil }) {
				c := m.GetCopy()
				s.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Copied{Copied: &parleyv1.Copied{Job: c.GetJob(), Range: c.GetRange(), View: c.GetView()}}})
			}
			s.beats()
		}
		w.pass(replicatedLease + 2*tickEvery)
		if got := w.members(); !slices.Equal(got, []string{"b", "t"}) {
			t.Errorf("members %v", got)
		}
	})
}

// TestCoordinatorHeldUp: the time in which the coordinator itself did not run does
// not count against the members, nor against a job.
func TestCoordinatorHeldUp(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.connect("a", "trainer")
		defer a.cancel()
		id := w.submit()
		w.server.tick(time.Now().Add(24 * time.Hour))
		if err := a.end(); err != nil {
			t.Errorf("its session has ended: %v", err)
		}
		if s := w.status(id).GetJobs()[0]; s.GetPhase() != "waiting" || s.GetSeconds() > 1 {
			t.Errorf("the job: %v", s)
		}
	})
}

// TestCoordinatorBusy: a node whose heartbeat waits for a busy coordinator is not silent, however long that takes.
func TestCoordinatorBusy(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a, b := w.connect("a", "trainer"), w.connect("b", "trainer")
		defer a.cancel()
		defer b.cancel()
		s := w.server
		s.mu.Lock()
		defer s.mu.Unlock()
		go a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{}}})
		for !s.nodes.byNode["a"].messagePending.Load() { // the time of the bubble stands while somebody waits for a lock
			runtime.Gosched()
		}
		late := s.nowLocked().Add(time.Minute)
		if s.members.leaseExpiredLocked(late, s.nodes.byNode["a"]) || !s.members.leaseExpiredLocked(late, s.nodes.byNode["b"]) {
			t.Error("the node that has spoken is given up, or the silent one is not")
		}
	})
}

// TestNodesGaveUp: when the coordinator did not run for so long that nodes have ended their
// sessions, jobs lose nobody: they wait for the nodes to come back.
func TestNodesGaveUp(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a, b := w.connect("a", "trainer", "ps"), w.connect("b", "trainer")
		id := w.submit()
		w.server.tick(time.Now().Add(10 * time.Second))
		a.cancel()
		synctest.Wait()
		if err := b.end(); param.KindOf(err) != param.Retryable {
			t.Errorf("the other session: %v", err)
		}
		w.pass(2 * tickEvery)
		if s := w.status(id).GetJobs()[0]; s.GetRestarts() != 0 || !strings.Contains(s.GetWhy(), "registers with the coordinator, which was away") {
			t.Errorf("the job: %v", s)
		}
		w.pass(reconnectWindow)
		defer w.connect("a", "trainer", "ps").lives().cancel()
		c := w.connect("c", "trainer")
		c.cancel()
		synctest.Wait()
		if got := w.members(); !slices.Equal(got, []string{"a"}) {
			t.Errorf("members %v", got)
		}
	})
}

// TestShutdownLosesNoNode: sessions that break while the coordinator shuts down cause no rollback.
func TestShutdownLosesNoNode(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		w.connect("t", "trainer").lives().works(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAssign() != nil })
		server := w.connect("s", "ps").lives().works()
		id := w.submit()
		w.pass(300 * time.Millisecond)
		w.stop()
		server.cancel()
		synctest.Wait()
		if s := w.status(id).GetJobs()[0]; s.GetPhase() != "training" || s.GetRestarts() != 0 {
			t.Errorf("phase %s, %d restarts", s.GetPhase(), s.GetRestarts())
		}
		again := w.dial("s")
		again.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Node: "s", Label: "red", Bind: "s:1"}}})
		if err := again.end(); param.KindOf(err) != param.Retryable {
			t.Errorf("a new session: %v", err)
		}
	})
}

// TestRefused: who is of another cluster, has no name, or does not begin with a
// hello is no member.
func TestRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		for name, m := range map[string]*parleyv1.AgentMessage{
			"another label": {Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Node: "a", Label: "blue", Bind: "a:1"}}},
			"no label":      {Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Node: "a", Bind: "a:1"}}},
			"no name":       {Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Label: "red", Bind: "a:1"}}},
			"no address":    {Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Label: "red", Node: "a"}}},
			"no hello":      {Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{}}},
			"nothing":       {},
		} {
			a := w.dial("a")
			a.send(m)
			if err := a.end(); param.KindOf(err) != param.Invalid {
				t.Errorf("%s: %v", name, err)
			}
			if got := w.members(); len(got) != 0 {
				t.Errorf("%s: members %v", name, got)
			}
		}
	})
}

// TestSecondSession: a node that connects anew replaces its first session, which
// is told; what the first still sends is nobody's.
func TestSecondSession(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		first := w.connect("a", "trainer").lives()
		second := w.connect("a", "trainer").lives()
		defer second.cancel()
		if err := first.end(); param.KindOf(err) != param.Stale || !strings.Contains(err.Error(), "reconnected") {
			t.Errorf("the first session: %v", err)
		}
		w.pass(10 * time.Second)
		if got := w.members(); !slices.Equal(got, []string{"a"}) || second.end() != nil {
			t.Errorf("members %v, second session %v", got, second.end())
		}
	})
}

// TestSessionBreaks takes the node out at once, without waiting for its lease.
func TestSessionBreaks(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a, b := w.connect("a", "trainer"), w.connect("b", "trainer")
		a.cancel()
		if err := b.stream.CloseSend(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := w.members(); len(got) != 0 {
			t.Errorf("members %v", got)
		}
		if err := b.end(); err != nil && !errors.Is(err, io.EOF) {
			t.Errorf("a session that was closed: %v", err)
		}
	})
}

// TestMalformed ends the session that it comes over, and nothing else.
func TestMalformed(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		id := w.submit()
		for name, m := range map[string]*parleyv1.AgentMessage{
			"nothing":      {},
			"second hello": {Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{Node: "a", Label: "red", Bind: "a:1"}}},
			"manifest":     {Body: &parleyv1.AgentMessage_Scanned{Scanned: &parleyv1.Scanned{Job: id, Train: []byte("{")}}},
			"test":         {Body: &parleyv1.AgentMessage_Scanned{Scanned: &parleyv1.Scanned{Job: id, Train: rpc.Pack(json.RawMessage("{}")), Test: []byte("]")}}},
			"summary": {Body: &parleyv1.AgentMessage_Evaluated{Evaluated: &parleyv1.Evaluated{Job: id,
				Unit: &parleyv1.Unit{Set: "train"}, Summary: []byte{1}}}},
		} {
			a := w.connect("a", "trainer")
			a.send(m)
			if err := a.end(); param.KindOf(err) != param.Invalid {
				t.Errorf("%s: %v", name, err)
			}
		}
		if phase := w.status(id).GetJobs()[0].GetPhase(); phase != "waiting" {
			t.Errorf("the job is in phase %s", phase)
		}
		if _, err := w.jobs().Stop(t.Context(), &parleyv1.StopRequest{Job: id}); err != nil {
			t.Error(err)
		}
	})
}

// TestUnknownJob: answers about jobs that are not here change nothing.
func TestUnknownJob(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.connect("a", "trainer")
		defer a.cancel()
		for _, m := range []*parleyv1.AgentMessage{
			{Body: &parleyv1.AgentMessage_Scanned{Scanned: &parleyv1.Scanned{Job: "x", Train: rpc.Pack(json.RawMessage("{}"))}}},
			{Body: &parleyv1.AgentMessage_Prepared{Prepared: &parleyv1.Prepared{Job: "x"}}},
			{Body: &parleyv1.AgentMessage_Created{Created: &parleyv1.Created{Job: "x"}}},
			{Body: &parleyv1.AgentMessage_Fenced{Fenced: &parleyv1.Fenced{Job: "x"}}},
			{Body: &parleyv1.AgentMessage_WorkerEnd{WorkerEnd: &parleyv1.WorkerEnd{Job: "x"}}},
			parleyv1.ToCoordinator(&parleyv1.Evaluated{Job: "x", Summary: new(metric.Summary).Encode()}),
			{Body: &parleyv1.AgentMessage_Saved{Saved: &parleyv1.Saved{Job: "x"}}},
			{Body: &parleyv1.AgentMessage_Refused{Refused: &parleyv1.Refused{Job: "x"}}},
			{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{
				Jobs: map[string]*parleyv1.JobProgress{"x": {
					Workers: []*parleyv1.WorkerStatus{{Worker: 9}}, Ranges: []*parleyv1.RangeStatus{{Range: 9}}}}}}},
		} {
			a.send(m)
		}
		if err := a.end(); err != nil {
			t.Errorf("the session has ended: %v", err)
		}
	})
}
