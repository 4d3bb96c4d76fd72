package agent

import (
	"time"

	"parley/internal/net/protocol"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// trafficMeter notes when the node's link was last busy. Heartbeats and their acknowledgements may then be stuck behind
// data, or be lost again and again, so the coordinator's silence says nothing.
type trafficMeter struct {
	bytes    int64
	measured time.Time
	busy     time.Time
}

// busyRate is the bytes per second from which a link counts as busy. One that is cut off carries far less.
const busyRate = 128 << 10

func (m *trafficMeter) note(now time.Time, c *parleyv1.Counters) {
	passed, bytes := now.Sub(m.measured), c.GetSent()+c.GetReceived()
	if passed < heartbeatEvery/2 {
		return
	}
	if float64(bytes-m.bytes) >= busyRate*passed.Seconds() {
		m.busy = now
	}
	m.bytes, m.measured = bytes, now
}

// isBusy reports whether the link was busy within the last two heartbeats.
func (m *trafficMeter) isBusy(now time.Time) bool { return now.Sub(m.busy) < 2*heartbeatEvery }

// checkLease ends the session if the coordinator is silent or replaced, or if the node is idle and gossip names
// another one.
func (s *session) checkLease(now time.Time, passed time.Duration, address string) error {
	working := len(s.agent.runners()) > 0
	s.mu.Lock()
	defer s.mu.Unlock()
	if passed > 2*heartbeatEvery {
		s.acked = s.acked.Add(passed - heartbeatEvery) // this process was stopped or overloaded, not the coordinator
	}
	if s.isTooLong(now, address) {
		silence := now.Sub(s.acked).Round(time.Millisecond)
		return param.Errorf(param.Retryable, "the coordinator has not answered for %v", silence)
	}
	if s.agent.config.Replaced(address) {
		return param.Errorf(param.NotOwner, "another coordinator is now the leader")
	}
	if a := s.agent.config.Coordinator(); !working && a != "" && a != address {
		return param.Errorf(param.NotOwner, "the coordinator is at %s now", a)
	}
	return nil
}

// isTooLong reports whether the coordinator has been silent for too long. Ending the session costs the node its place
// in its jobs, so the wait begins anew while its link is busy, unless another coordinator waits for it. The caller
// holds s.mu.
func (s *session) isTooLong(now time.Time, address string) bool {
	limit := coordinatorAge
	if s.loaded.Load() {
		limit = loadedAge
	}
	silence := now.Sub(s.acked)
	if silence <= limit {
		return false
	}
	quiet := now.Sub(s.traffic.busy) > limit
	return quiet || silence > protocol.MaxSilence || s.agent.config.Superseded(address, s.coordinator)
}

// heard returns parleyv1.Heartbeat.Heard.
func (s *session) heard() map[string]int64 {
	s.mu.Lock()
	silent := s.silent
	s.mu.Unlock()
	heard := map[string]int64{}
	for _, address := range silent {
		if silence, ok := s.agent.config.Hearing.Silence(address); ok {
			heard[address] = int64(silence)
		}
	}
	return heard
}
