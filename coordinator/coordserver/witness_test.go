package coordserver

import (
	"slices"
	"testing"
	"time"

	"parley/internal/net/protocol"
	parleyv1 "parley/proto/parley/v1"
)

// A silent node stays while another one receives its bytes, but not forever. Once they end, it is lost as soon as any.
func TestWitness(t *testing.T) {
	const beat = 250 * time.Millisecond
	for name, c := range map[string]struct {
		role        string
		cpu         time.Duration // for each heartbeat before the silence
		bytes, lost time.Duration // when the last byte arrives, and when the node is lost, since its last heartbeat
		restarted   bool
	}{
		"frozen trainer":           {role: "trainer", lost: DefaultLease},
		"busy trainer":             {role: "trainer", bytes: 20 * time.Second, lost: 20*time.Second + DefaultLease},
		"never heard again":        {role: "ps", bytes: time.Hour, lost: protocol.MaxSilence},
		"frozen with full buffers": {role: "ps", cpu: beat, bytes: 7 * time.Second, lost: loadedLease},
		"busy under load":          {role: "ps", cpu: beat, bytes: 30 * time.Second, lost: 30*time.Second + heardFor},
		"restarted":                {role: "trainer", bytes: time.Hour, lost: DefaultLease, restarted: true},
	} {
		inBubble(t, func(t *testing.T, w *world) {
			silent, witness := w.connect("a", c.role), w.connect("b", "trainer")
			defer witness.cancel()
			send := func(a *agent, h *parleyv1.Heartbeat) {
				a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: h}})
			}
			for i := range int64(20) {
				w.pass(beat)
				send(witness, &parleyv1.Heartbeat{})
				send(silent, &parleyv1.Heartbeat{Jobs: withWorkers(&parleyv1.WorkerStatus{}), Counters: &parleyv1.Counters{Cpu: i * int64(c.cpu)}})
			}
			began := time.Now()
			if c.restarted {
				w.pass(beat)
				successor := w.dial("a2")
				defer successor.cancel()
				successor.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Hello{Hello: &parleyv1.Hello{
					Node: "a2", Label: "red", Bind: "a:1"}}})
			}
			for slices.Contains(w.members(), "a") && time.Since(began) < 2*protocol.MaxSilence {
				w.pass(beat)
				acks := witness.orders(func(m *parleyv1.CoordinatorMessage) bool { return m.GetAck() != nil })
				heard := map[string]int64{}
				for _, address := range acks[len(acks)-1].GetAck().GetSilent() {
					heard[address] = int64(max(0, time.Since(began)-c.bytes))
				}
				send(witness, &parleyv1.Heartbeat{Heard: heard})
			}
			if after := time.Since(began); after < c.lost || after > c.lost+2*beat {
				t.Errorf("%s: it was lost after %v, want %v", name, after, c.lost)
			}
		})
	}
}
