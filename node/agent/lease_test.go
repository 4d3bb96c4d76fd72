package agent

import (
	"testing"
	"time"

	"parley/internal/net/protocol"
	parleyv1 "parley/proto/parley/v1"
)

// A node waits for a silent coordinator while its own link is busy, but not forever, and not if there is a successor.
func TestSilentCoordinator(t *testing.T) {
	for name, c := range map[string]struct {
		busy, ends time.Duration // when the traffic ends, and when the session does
		superseded bool
	}{
		"quiet link":  {ends: coordinatorAge},
		"a burst":     {busy: 20 * time.Second, ends: 20*time.Second + coordinatorAge},
		"always busy": {busy: time.Hour, ends: protocol.MaxSilence},
		"restarted":   {busy: time.Hour, ends: coordinatorAge, superseded: true},
	} {
		s := newSession(&Agent{config: Config{Coordinator: func() string { return "" }, // gossip has lost it
			Replaced: func(string) bool { return false }, Superseded: func(_, _ string) bool { return c.superseded }}}, nil)
		var silence time.Duration
		for ; silence < time.Hour && s.checkLease(s.acked.Add(silence), heartbeatEvery, "c:1") == nil; silence += heartbeatEvery {
			s.traffic.note(s.acked.Add(silence), &parleyv1.Counters{Received: int64(min(silence, c.busy).Seconds() * 1e6)})
		}
		if silence != c.ends+heartbeatEvery {
			t.Errorf("%s: the session ends after %v, want %v", name, silence, c.ends)
		}
	}
}
