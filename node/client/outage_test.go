package client

import (
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// TestOffline: calls keep trying for as long as this machine is offline, and give up soon afterwards.
func TestOffline(t *testing.T) {
	const outage = 3 * time.Minute
	away := &fakeCoordinator{name: "c:1", away: 1 << 30}
	away.watch = func(int, grpc.ServerStreamingServer[parleyv1.WatchReply]) error {
		return param.Errorf(param.Retryable, "no connection")
	}
	inBubble(t, away, func(t *testing.T, network rpc.Network) {
		c := connect(t, network)
		defer c.Close()
		c.coordinator, c.group.address = "gone:1", "gone:1" // new connections fail too
		for name, call := range map[string]func(){
			"Status": func() { c.Status(t.Context(), "") },
			"Follow": func() { c.Follow(t.Context(), "j", new(eventRecorder)) },
			"Fetch":  func() { c.Fetch(t.Context(), "j", "gone:1", t.TempDir(), false) },
		} {
			began := time.Now()
			c.Offline = func() bool { return time.Since(began) < outage }
			call()
			if took := time.Since(began); took < outage || took > outage+time.Minute {
				t.Errorf("%s gave up after %v of an outage of %v", name, took, outage)
			}
		}
	})
}
