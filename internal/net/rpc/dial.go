package rpc

// This file opens the TCP connections on which gRPC runs, and has the time limits for that.

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const (
	connectTimeout = 2 * time.Second
	// unansweredFor is how long Vanished waits for a connection before it considers the peer gone. TCP resends a lost
	// SYN after one second, so a single lost packet does not cause a false alarm.
	unansweredFor = 1500 * time.Millisecond
	redialFirst   = 50 * time.Millisecond
	redialMax     = time.Second
)

// connectParams say how long gRPC waits for a connection, and how soon it tries again.
var connectParams = grpc.ConnectParams{
	Backoff:           backoff.Config{BaseDelay: redialFirst, Multiplier: 1.6, Jitter: 0.2, MaxDelay: redialMax},
	MinConnectTimeout: connectTimeout,
}

// openSocket connects to addr, through the tunnel if there is one.
func (t TCP) openSocket(ctx context.Context, addr string) (net.Conn, error) {
	if t.Tunnel != nil {
		return t.Tunnel(ctx, addr)
	}
	return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, "tcp", addr)
}

// Vanished reports whether the process at addr is gone: a connection is refused or times out. A process that is only
// busy or suspended does not count, because the kernel still accepts connections for it.
func (TCP) Vanished(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, unansweredFor)
	if err == nil {
		_ = conn.Close()
		return false
	}
	if name := new(net.DNSError); errors.As(err, &name) {
		return false
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, context.DeadlineExceeded)
}
