package coordserver

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	parleyv1 "parley/proto/parley/v1"
)

// trained returns a job that has trained on a new node.
func (w *world) trained(q *parleyv1.SubmitRequest) (id string, n *agent) {
	w.t.Helper()
	n = w.connect("n", "ps", "trainer").lives().works()
	q.Spec = testJob(w.t).Canonical()
	reply, err := w.jobs().Submit(w.t.Context(), q)
	if err != nil {
		w.t.Fatal(err)
	}
	w.pass(time.Second)
	return reply.GetJob(), n
}

func detached() *parleyv1.SubmitRequest {
	return &parleyv1.SubmitRequest{Claim: &parleyv1.Claim{File: "claim"}}
}

// delivers answers the order to deliver, which must come.
func (w *world) delivers(a *agent, id string, found bool) {
	w.t.Helper()
	w.pass(2 * tickEvery)
	if len(a.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetDeliver() != nil })) == 0 {
		w.t.Fatalf("node %s was not asked", a.name)
	}
	a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Delivered{Delivered: &parleyv1.Delivered{Job: id, Found: found}}})
	synctest.Wait()
}

func TestDoneAfterDelivery(t *testing.T) {
	aloneAndInGroup(t, "interrupted", func(t *testing.T, dirs stores) {
		var id string
		dirs.run(t, 0, func(_ *testing.T, w *world) {
			id, _ = w.trained(detached())
			w.expect(id, "saving", "writes the results")
		})
		dirs.run(t, len(dirs)-1, func(_ *testing.T, w *world) {
			w.delivers(w.connect("c").lives(), id, false)
			w.expect(id, "saving", "writes the results") // other nodes are still coming back
			w.connect("n")
			w.pass(2 * tickEvery)
			w.delivers(w.connect("n").lives(), id, true) // the answer of its first session is lost
			w.expect(id, "done", "")
		})
		dirs.run(t, 0, func(_ *testing.T, w *world) { w.expect(id, "done", "") })
	})
	aloneAndInGroup(t, "unseen", func(t *testing.T, dirs stores) {
		var id string
		dirs.run(t, 0, func(_ *testing.T, w *world) {
			var n *agent
			id, n = w.trained(detached())
			w.delivers(n, id, false)
			w.pass(minDeliveryBackoff + time.Second) // into the second attempt
			w.expect(id, "done", "no node sees")
		})
		dirs.run(t, len(dirs)-1, func(_ *testing.T, w *world) { w.expect(id, "done", "no node sees") })
	})
}

func TestClaimOutlivesUncommittedDelivery(t *testing.T) {
	inGroup(t, func(t *testing.T, w *world, cut *atomic.Bool, _ func()) {
		id, n := w.trained(detached())
		cut.Store(true)
		w.delivers(n, id, true)
		removes := func(m *parleyv1.CoordinatorMessage) bool { return m.GetDeliver().GetDone() }
		if len(n.orders(removes)) > 0 {
			t.Error("the next leader would not find the claim")
		}
		cut.Store(false)
		w.pass(2 * rewriteAfter)
		if len(n.orders(removes)) != 1 {
			t.Error("the claim stays")
		}
	})
}

func TestPanicInDelivery(t *testing.T) {
	inBubble(t, func(_ *testing.T, w *world) {
		id, n := w.trained(detached())
		w.withRecord(id, func(r *jobRecord) { r.delivery.asked = nil })
		w.delivers(n, id, true)
		w.expect(id, "done", "panic")
		w.pass(minDeliveryBackoff)
		w.delivers(n, id, true)
		w.expect(id, "done", "")
	})
}

func TestDoneAfterClientHasCopied(t *testing.T) {
	inBubble(t, func(t *testing.T, w *world) {
		id, _ := w.trained(&parleyv1.SubmitRequest{Copies: true})
		tell := func(ended bool, fault string) {
			_, err := w.jobs().Copying(t.Context(), &parleyv1.CopyingRequest{Job: id, Ended: ended, Error: fault})
			if err != nil {
				t.Fatal(err)
			}
		}
		for range 3 {
			w.pass(clientLease / 2)
			tell(false, "")
			w.expect(id, "saving", "writes the results")
		}
		w.pass(2 * clientLease)
		w.expect(id, "done", "has not confirmed")
		tell(true, "disk full")
		w.expect(id, "done", "disk full")
		tell(true, "")
		w.expect(id, "done", "")
	})
}

func TestResultsStayOnCluster(t *testing.T) {
	inBubble(t, func(_ *testing.T, w *world) {
		id, _ := w.trained(&parleyv1.SubmitRequest{Stays: true})
		w.expect(id, "done", "stays on the cluster")
	})
}
