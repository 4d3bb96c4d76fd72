package node

import (
	"sync"
	"time"
)

// storeWaitTracker records why the node is waiting for a throttled store, for its heartbeats to the
// coordinator. If several reads wait at once, it keeps the reason of the first.
type storeWaitTracker struct {
	mu struct {
		sync.Mutex
		text  string
		until time.Time
	}
}

// storeResponseTime is how long after a pause a store still counts as busy, to cover the next request.
const storeResponseTime = 2 * time.Second

func (b *storeWaitTracker) recordWait(why string, pause time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if now.After(b.mu.until) {
		b.mu.text = why
	}
	if until := now.Add(pause + storeResponseTime); until.After(b.mu.until) {
		b.mu.until = until
	}
}

// reason returns what the node waits for, "" if it does not wait.
func (b *storeWaitTracker) reason() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Now().After(b.mu.until) {
		return ""
	}
	return b.mu.text
}
