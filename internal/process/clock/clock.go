// Package clock has the wait that drivers use between retries and polls, the signal that wakes a waiting
// goroutine, and a cheap clock for intervals. It is safe for concurrent use.
package clock

import (
	"context"
	"time"
)

// Sleep waits for a duration. It returns false as soon as ctx ends.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Wake signals on a channel of capacity 1 without blocking. If a signal is pending, the receiver will wake up anyway.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// began is an arbitrary origin for Monotonic.
var began = time.Now()

// Monotonic returns a time that is good only for measuring intervals. It reads one clock of the system where time.Now
// reads two, which matters in rounds of a few microseconds.
func Monotonic() time.Time { return began.Add(time.Since(began)) }
