package agent

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/process/clock"
)

// A request may be slow while bytes arrive from its peer, but it always ends.
func TestCallPeer(t *testing.T) {
	for name, c := range map[string]struct {
		bytes, takes, ends time.Duration // when the last byte arrives; the time that the call needs; when it returns
		want               error
	}{
		"slow":      {bytes: time.Hour, takes: time.Minute, ends: time.Minute},
		"silent":    {takes: time.Minute, ends: peerTimeout, want: errPeerSilent},
		"frozen":    {bytes: 15 * time.Second, takes: time.Minute, ends: 15*time.Second + peerTimeout, want: errPeerSilent},
		"forgotten": {bytes: time.Hour, takes: time.Hour, ends: slowPeerTimeout, want: context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			silence := func(string) (time.Duration, bool) { return max(0, time.Since(began)-c.bytes), c.bytes > 0 }
			var progress atomic.Uint64
			_, err := callPeer(t.Context(), silence, "peer:1", &progress, func(ctx context.Context) (any, error) {
				clock.Sleep(ctx, c.takes)
				return nil, ctx.Err()
			})
			if took := time.Since(began); !errors.Is(err, c.want) || took != c.ends || (progress.Load() > 0) != (c.bytes > 0) {
				t.Errorf("%s: error %v after %v, with progress %d", name, err, took, progress.Load())
			}
		})
	}
}
