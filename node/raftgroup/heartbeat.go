package raftgroup

import (
	"context"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// maxDiskStall is how long a member may wait for its disk before the others take it for dead.
const maxDiskStall = 3 * time.Second

// heartbeatRepeater keeps a slow disk from looking like a failure. While processReady blocks on the disk, it
// resends the member's last heartbeats or heartbeat responses. That is safe, because the network may duplicate
// any message too.
type heartbeatRepeater struct {
	mu    sync.Mutex
	since time.Time // when the current call of processReady began, or zero
	last  map[ID]sentHeartbeat
}

type sentHeartbeat struct {
	text []byte
	sent time.Time
}

// record remembers a message that was sent, if it is a heartbeat or the answer to one.
func (e *heartbeatRepeater) record(m *raftpb.Message, text []byte) {
	if t := m.GetType(); t == raftpb.MessageType_MsgHeartbeat || t == raftpb.MessageType_MsgHeartbeatResp {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.last[ID(m.GetTo())] = sentHeartbeat{text, time.Now()}
	}
}

// during runs one call of processReady, and repeats heartbeats while it blocks.
func (e *heartbeatRepeater) during(turn func() error) error {
	e.setStart(time.Now())
	defer e.setStart(time.Time{})
	return turn()
}

func (e *heartbeatRepeater) setStart(at time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.since = at
}

// run repeats what is due at each tick, until ctx ends.
func (e *heartbeatRepeater) run(ctx context.Context, send func(ID, []byte)) {
	for ticks := time.Tick(tickInterval); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
			e.repeat(send)
		}
	}
}

func (e *heartbeatRepeater) repeat(send func(ID, []byte)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.since.IsZero() || time.Since(e.since) < tickInterval {
		return
	}
	for to, h := range e.last {
		if time.Since(h.sent) < maxDiskStall {
			send(to, h.text)
		}
	}
}
