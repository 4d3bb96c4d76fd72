// Package clock has the wait that drivers use between retries and polls. It is safe for concurrent use.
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
