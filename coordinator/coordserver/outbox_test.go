package coordserver

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestEncodeLeavesDictionaries: under the lock, no order copies the dictionaries of the data, as packing
// or hashing them would.
func TestEncodeLeavesDictionaries(t *testing.T) {
	j, train, now := testJob(t), testManifest(), time.Now()
	j.Model.Init = "earlier"
	train.Transform = fmt.Appendf(nil, "%q", bytes.Repeat([]byte("name"), 1<<20))
	r := newRecord("j", j, Config{Limits: coordinator.DefaultLimits}, now, now)
	r.machine.Join(now, coordinator.Member{Node: "a", Trainer: true, Server: true})
	r.machine.Step(now, "a", coordinator.ScanResponse{Train: train})
	for name, o := range map[string]coordinator.Order{
		"prepare": coordinator.NewOrder(new(parleyv1.Prepare)),
		"create":  coordinator.NewOrder(new(parleyv1.Create)),
		"commit":  {Message: parleyv1.ToAgent(new(parleyv1.Commit)), Checkpoint: new(coordinator.CheckpointContents)},
		"save":    coordinator.NewOrder(new(parleyv1.Save)),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		fill := r.complete(o)
		runtime.ReadMemStats(&after)
		if n := after.TotalAlloc - before.TotalAlloc; fill == nil || n > 1<<20 {
			t.Errorf("%s allocates %d bytes under the lock", name, n)
		}
	}
}

// TestSlowOrder: while an order is packed, heartbeats are answered and other jobs run. Later orders of
// its own job wait.
func TestSlowOrder(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		isScan := func(m *parleyv1.CoordinatorMessage) bool { return m.GetScan() != nil }
		a := w.connect("a", "ps", "trainer").lives().works(isScan)
		id, s := w.submit(), w.server
		s.mu.Lock()
		slow := &parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Drained{Drained: &parleyv1.Drained{}}}
		s.driver.postLocked(s.jobs.byID[param.JobID(id)], outgoingOrder{s.nodes.byNode["a"], slow, func() { <-time.After(time.Minute) }, nil})
		s.mu.Unlock()
		w.pass(time.Second)
		if _, err := w.jobs().Stop(t.Context(), &parleyv1.StopRequest{Job: id}); err != nil {
			t.Fatal(err)
		}
		w.submit()
		w.pass(50 * time.Second)
		late := func(m *parleyv1.CoordinatorMessage) bool { return m.GetDrained() != nil || m.GetEnd() != nil }
		acks := a.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAck() != nil })
		if len(acks) < 190 || len(a.orders(isScan)) != 2 || len(a.orders(late)) > 0 {
			t.Fatalf("%d heartbeats were answered, and there are the orders %v and %v", len(acks), a.orders(isScan), a.orders(late))
		}
		w.pass(20 * time.Second)
		if got := a.orders(late); len(got) != 2 || got[1].GetEnd() == nil {
			t.Errorf("orders %v", got)
		}
	})
}

// TestSlowAnswer: a node whose answer takes longer than any lease to arrive keeps its session, and hears that.
func TestSlowAnswer(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		a := w.connect("a", "ps", "trainer")
		id := w.submit()
		scanned := &parleyv1.Scanned{Job: id, Fault: parleyv1.FaultOf(fmt.Errorf("%s", bytes.Repeat([]byte("x"), 3<<20)))}
		err := rpc.SendPieces(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Scanned{Scanned: scanned}}, a.write, func(p *parleyv1.Piece) error {
			w.pass(time.Second)
			return a.write(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Piece{Piece: p}})
		})
		acks := a.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAck() != nil })
		if err != nil || a.end() != nil || len(acks) < 5 {
			t.Fatalf("%d answers in 13 s; errors %v and %v", len(acks), err, a.end())
		}
		if got := w.status(id).GetJobs()[0]; len(got.GetCause()) < 3<<20 {
			t.Errorf("the job is %s, with a cause of %d bytes", got.GetPhase(), len(got.GetCause()))
		}
	})
}
