package coordserver

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// firewall answers the coordinator's dial-backs. It drops those to the addresses that it blocks.
type firewall struct{ blocked sync.Map }

func (f *firewall) install(c *Config) {
	c.DialBack = func(ctx context.Context, bind string, _ param.NodeID) *parleyv1.LinkFailure {
		if _, blocked := f.blocked.Load(bind); !blocked {
			return nil
		}
		select {
		case <-time.After(2 * time.Second):
		case <-ctx.Done():
		}
		return &parleyv1.LinkFailure{Address: bind, Error: "no answer"}
	}
}

func (w *world) unreachable() (nodes []string) {
	for _, m := range w.status("").GetMembers() {
		if len(m.GetUnreachable()) > 0 {
			nodes = append(nodes, m.GetNode())
		}
	}
	return nodes
}

// beat sends the same heartbeat for a while.
func (w *world) beat(a *agent, h *parleyv1.Heartbeat, d time.Duration) {
	for range d / (250 * time.Millisecond) {
		a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: h}})
		w.pass(250 * time.Millisecond)
	}
}

func isCreateOrder(m *parleyv1.CoordinatorMessage) bool { return m.GetCreate() != nil }

func TestJobWithOnlyAnUnreachableServerSaysWhyAndEnds(t *testing.T) {
	var f firewall
	f.blocked.Store("s:1", true)
	inBubbleWith(t, f.install, func(t *testing.T, w *world) {
		w.connect("t", "trainer").lives().works()
		server := w.connect("s", "ps").lives().works()
		id := w.submit()
		w.pass(3 * time.Second)
		const cause = "node s gets no work: node c cannot reach s:1: no answer"
		if j := w.status(id).GetJobs()[0]; !strings.Contains(j.GetWhy(), cause) {
			t.Errorf("the job %s", j.GetWhy())
		}
		w.pass(28 * time.Second)
		if j := w.status(id).GetJobs()[0]; j.GetPhase() != "failed" || !strings.Contains(j.GetCause(), cause) {
			t.Errorf("the job is %s: %s", j.GetPhase(), j.GetCause())
		}
		if orders := server.orders(isCreateOrder); len(orders) > 0 || server.end() != nil {
			t.Errorf("the server has got %v, and its session has ended with %v", orders, server.end())
		}

		f.blocked.Clear()
		id = w.submit()
		w.pass(10 * time.Second)
		if j := w.status(id).GetJobs()[0]; j.GetPhase() != "done" || w.unreachable() != nil {
			t.Errorf("without the firewall the job is %s, and %v are unreachable", j.GetPhase(), w.unreachable())
		}
	})
}

func TestIdleNodesAreDialedAgain(t *testing.T) {
	var f firewall
	inBubbleWith(t, f.install, func(t *testing.T, w *world) {
		server := w.connect("s", "ps")
		f.blocked.Store("s:1", true)
		w.beat(server, &parleyv1.Heartbeat{Idle: true}, 18*time.Second)
		if got := w.unreachable(); !slices.Equal(got, []string{"s"}) {
			t.Errorf("unreachable: %v", got)
		}
	})
}

func TestReportedServerIsLostAndReturns(t *testing.T) {
	var f firewall
	inBubbleWith(t, f.install, func(t *testing.T, w *world) {
		trainer := w.connect("t", "trainer").works(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAssign() != nil })
		bad := w.connect("s1", "ps").lives().works()
		good := w.connect("s2", "ps").lives().works()
		id := w.submit()
		w.beat(trainer, &parleyv1.Heartbeat{}, time.Second)

		failures := []*parleyv1.LinkFailure{{Address: "s1:1", Error: "no answer"}, {Address: "gone:1", Error: "no answer"}}
		w.beat(trainer, &parleyv1.Heartbeat{Unreached: failures, LinkBusy: true}, 10*time.Second)
		if got := w.unreachable(); got != nil {
			t.Fatalf("timeouts on a busy link have made %v unreachable", got)
		}
		w.beat(trainer, &parleyv1.Heartbeat{Unreached: failures}, 5*time.Second)
		creates := good.orders(isCreateOrder)
		if len(creates) != 2 || len(creates[1].GetCreate().GetRanges()) != 2 || w.status(id).GetJobs()[0].GetRestarts() != 1 {
			t.Fatalf("the job has not rolled back to the other server: %v", creates)
		}
		for what, orders := range map[string][]*parleyv1.CoordinatorMessage{
			"the server was not told to drop the job": bad.orders(func(m *parleyv1.CoordinatorMessage) bool {
				return m.GetEnd().GetDisowned()
			}),
			"the others were not told of it": good.orders(func(m *parleyv1.CoordinatorMessage) bool {
				return slices.Equal(m.GetAbsent().GetLeftOut(), []string{"s1"})
			}),
			"the trainer was not told of the vacant address": trainer.orders(func(m *parleyv1.CoordinatorMessage) bool {
				return slices.Equal(m.GetAck().GetVacant(), []string{"gone:1"})
			}),
		} {
			if len(orders) == 0 {
				t.Error(what)
			}
		}

		w.beat(trainer, &parleyv1.Heartbeat{}, 3*time.Second)
		moves := good.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetYield().GetTo() == "s1:1" })
		if w.unreachable() != nil || len(moves) == 0 {
			t.Errorf("the server has not returned: %v are unreachable, and %d ranges move to it", w.unreachable(), len(moves))
		}
	})
}

func TestNodesAreToldOfALostOneUntilItsAddressIsTaken(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		survivor := w.connect("t1", "trainer").lives()
		absent := func() []string {
			lists := survivor.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAbsent() != nil })
			return lists[len(lists)-1].GetAbsent().GetAddresses()
		}
		w.connect("t2", "trainer")
		w.pass(10 * time.Second)
		if got := absent(); !slices.Equal(got, []string{"t2:1"}) {
			t.Errorf("after the lease: %v", got)
		}
		w.connect("t2", "trainer")
		if got := absent(); len(got) > 0 {
			t.Errorf("after its return: %v", got)
		}
	})
}
