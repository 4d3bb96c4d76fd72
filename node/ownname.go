package node

import (
	"context"
	"log/slog"
	"net"
	"time"

	"parley/internal/process/clock"
)

const (
	// ownNameTimeout is how long a node waits for its host name to resolve.
	ownNameTimeout = time.Minute
	// ownNameInterval is the time between two lookups.
	ownNameInterval = time.Second
)

// AwaitName waits until the host that a node is to advertise can be looked up: the name of a
// container may be published some seconds after its start. It waits for a minute at most. New
// then tells what is wrong with the name. lookup is nil for the system's.
func AwaitName(ctx context.Context, host string, lookup HostResolver, logger *slog.Logger) {
	if host == "" || net.ParseIP(host) != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ownNameTimeout)
	defer cancel()
	for first := true; ; first = false {
		_, err := lookup.addresses(ctx, host)
		if err == nil {
			return
		}
		if first {
			logger.Warn("waiting for the advertised host name to resolve", "name", host, "at_most", ownNameTimeout, "error", err)
		}
		if !clock.Sleep(ctx, ownNameInterval) {
			return
		}
	}
}
