package rpc

// This file opens the TCP connections on which gRPC runs, and has the time limits for that.

import (
	"context"
	"errors"
	"net"
	"regexp"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	netdial "parley/internal/net/dial"
)

const (
	connectTimeout = 2 * time.Second
	// unansweredFor is how long Vanished waits for a connection before it considers the peer gone. TCP resends a lost
	// SYN after one second, so a single lost packet does not cause a false alarm.
	unansweredFor = 1500 * time.Millisecond
	// unresolvedFor is how long Vanished waits for the first lookup of a name.
	unresolvedFor = 500 * time.Millisecond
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
	return netdial.System.Connect(ctx, addr, connectTimeout)
}

// resolvesNames reports whether this process looks up the host names in a network's addresses.
func resolvesNames(network Network) bool {
	t, ok := network.(TCP)
	return ok && t.Tunnel == nil
}

// Resolve returns the addresses that addr stands for on a network. The first lookup of a name can take many seconds, so
// a caller with a short time limit calls Resolve before that time begins.
func Resolve(ctx context.Context, network Network, addr string) ([]string, error) {
	if !resolvesNames(network) {
		return []string{addr}, nil
	}
	return netdial.System.Addresses(ctx, addr)
}

// Prefetch starts the lookup for an address that may be dialed later.
func Prefetch(network Network, addr string) {
	if resolvesNames(network) {
		netdial.System.Prefetch(addr)
	}
}

// nameOptions make the calls on a connection wait for the lookup of its host, and shorten the errors of its dialer.
//
// gRPC counts a lookup toward MinConnectTimeout. Raising that limit would also prolong the wait for a suspended
// process, whose kernel accepts connections. So a call waits before gRPC sees it, under its own deadline.
func (t TCP) nameOptions(addr string) []grpc.DialOption {
	resolve := func(ctx context.Context, cc *grpc.ClientConn) error {
		if state := cc.GetState(); state == connectivity.Ready || state == connectivity.Shutdown {
			return nil
		}
		_, err := Resolve(ctx, t, addr)
		if err != nil && !errors.Is(ctx.Err(), context.Canceled) { // gRPC reports a cancellation itself
			return status.Error(codes.Unavailable, err.Error())
		}
		return nil
	}
	unary := func(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn,
		invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		if err := resolve(ctx, cc); err != nil {
			return err
		}
		return shortenDialError(invoke(ctx, method, request, reply, cc, options...))
	}
	stream := func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
		open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
		if err := resolve(ctx, cc); err != nil {
			return nil, err
		}
		s, err := open(ctx, desc, cc, method, options...)
		return s, shortenDialError(err)
	}
	return []grpc.DialOption{grpc.WithChainUnaryInterceptor(unary), grpc.WithChainStreamInterceptor(stream)}
}

// dialErrorPattern matches the text that gRPC puts around the error of a dialer. Of the error, only its text is left.
var dialErrorPattern = regexp.MustCompile(`^connection error: desc = "transport: Error while dialing: (.*)"$`)

// shortenDialError removes gRPC's wording from the error of a call that could not connect. Other errors stay.
func shortenDialError(err error) error {
	if status.Code(err) != codes.Unavailable {
		return err
	}
	match := dialErrorPattern.FindStringSubmatch(status.Convert(err).Message())
	if match == nil {
		return err
	}
	return status.Error(codes.Unavailable, match[1])
}

// Vanished reports whether the process at addr is gone: a connection is refused or times out. A process that is only
// busy or suspended does not count, because the kernel still accepts connections for it. Nor does one whose name does
// not resolve.
func (TCP) Vanished(addr string) bool {
	lookup, cancel := context.WithTimeout(context.Background(), unresolvedFor)
	defer cancel()
	_, err := netdial.System.Addresses(lookup, addr)
	if err != nil {
		return false
	}
	conn, err := netdial.System.Connect(context.Background(), addr, unansweredFor)
	if err == nil {
		_ = conn.Close()
		return false
	}
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, netdial.ErrNoAnswer)
}
