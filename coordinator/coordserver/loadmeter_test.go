package coordserver

import (
	"testing"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// A trainer has the longer lease if its rounds are long and busy, but not for what it has done before it had workers.
func TestLeaseOfTrainerUnderLoad(t *testing.T) {
	const beat = 250 * time.Millisecond
	for name, c := range map[string]struct {
		reading, rounds int64 // heartbeats without workers; rounds for each heartbeat
		loaded          bool
	}{"long rounds": {loaded: true}, "short rounds": {rounds: 1}, "after reading": {reading: 20, rounds: 1}} {
		inBubble(t, func(t *testing.T, w *world) {
			a := w.connect("a", "trainer")
			defer a.cancel()
			for i := range int64(40) {
				h := &parleyv1.Heartbeat{Counters: &parleyv1.Counters{Cpu: i * int64(beat)}}
				if i >= c.reading {
					h.Jobs = withWorkers(&parleyv1.WorkerStatus{Round: param.Round(i * c.rounds)})
				}
				a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: h}})
				w.pass(beat)
			}
			w.pass(DefaultLease)
			if kept := len(w.members()) == 1; kept != c.loaded {
				t.Errorf("%s: it is a member after the usual lease: %t", name, kept)
			}
		})
	}
}

// A server with long, busy rounds may be silent for longer than others, but a frozen one is noticed within 15 s.
func TestLeaseUnderLoad(t *testing.T) {
	const beat = 250 * time.Millisecond
	for name, c := range map[string]struct {
		cpu, bytes, rounds int64 // for each of the first 20 heartbeats
		beats              int64
		loaded             bool
	}{
		"processor":    {cpu: int64(beat), beats: 40, loaded: true},
		"link":         {bytes: 1 << 20, beats: 40, loaded: true},
		"short rounds": {cpu: int64(beat), bytes: 1 << 20, rounds: 1, beats: 40},
		"waiting":      {cpu: int64(beat / 10), bytes: 1000, beats: 40},
		"long ago":     {cpu: int64(beat), beats: 400},
	} {
		inBubble(t, func(t *testing.T, w *world) {
			a := w.connect("a", "ps")
			for i := range c.beats {
				n := min(i, 20)
				a.send(&parleyv1.AgentMessage{Body: &parleyv1.AgentMessage_Heartbeat{Heartbeat: &parleyv1.Heartbeat{
					Counters: &parleyv1.Counters{Cpu: n * c.cpu, Received: n * c.bytes},
					Jobs:     map[string]*parleyv1.JobProgress{"j": {Ranges: []*parleyv1.RangeStatus{{Version: param.Version(n * c.rounds)}}}}}}})
				w.pass(beat)
			}
			w.pass(10 * time.Second)
			if kept := len(w.members()) == 1; kept != c.loaded {
				t.Errorf("%s: it is a member after 10 s of silence: %t", name, kept)
			}
			w.pass(4 * time.Second)
			if len(w.members()) > 0 {
				t.Errorf("%s: it is never lost", name)
			}
		})
	}
}
