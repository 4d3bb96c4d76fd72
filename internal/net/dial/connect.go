package dial

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	// headStart is how long an address is tried alone before the next one joins in. It spares a healthy name all
	// connections but one.
	headStart = 100 * time.Millisecond
	// allStartedWithin shortens headStart for a name with many addresses. The last one then still has time to resend a
	// lost SYN, which TCP does after 1 s, within the 2 s that callers usually allow.
	allStartedWithin = 400 * time.Millisecond
)

// Addresses returns the numeric addresses that a "host:port" stands for. An IP address stays as it is written.
func (r *Resolver) Addresses(ctx context.Context, address string) (numeric []string, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if !IsName(host) {
		return []string{address}, nil
	}
	ips, err := r.Resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	// A node with this machine's name listens where other machines reach it, and not necessarily on loopback.
	if MeansThisMachine(host, ips) {
		ips = slices.Concat(ips, OwnAddresses())
	}
	for _, ip := range ips {
		numeric = append(numeric, net.JoinHostPort(ip.String(), port))
	}
	return numeric, nil
}

// Prefetch starts the lookup of the host in a "host:port", for a caller that may later need it in a hurry.
func (r *Resolver) Prefetch(address string) {
	host, _, err := net.SplitHostPort(address)
	if err == nil && IsName(host) {
		r.refresh(host)
	}
}

// Connect opens a TCP connection to a "host:port", at whichever of the host's addresses accepts first. within limits
// the time after the lookup, and ctx limits both. The error is a *LookupError or a *ConnectError, unless the address is
// malformed.
func (r *Resolver) Connect(ctx context.Context, address string, within time.Duration) (net.Conn, error) {
	numeric, err := r.Addresses(ctx, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	deadline, _ := ctx.Deadline() // the caller's may be earlier
	limit := max(0, time.Until(deadline))
	connect := func(ctx context.Context, at string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", at)
		if err == nil {
			return conn, nil
		}
		cause := connectCause(err, limit)
		if at == address {
			return nil, cause
		}
		host, _, _ := net.SplitHostPort(at)
		return nil, fmt.Errorf("%w at %s", cause, host)
	}
	conn, err := First(ctx, numeric, connect, func(spare net.Conn) { _ = spare.Close() })
	if err != nil {
		return nil, &ConnectError{Address: address, Err: err}
	}
	return conn, nil
}

// First tries one or more addresses side by side, and returns the first success, or else all errors. Each address has a
// short head start over the next, unless it fails sooner (RFC 8305).
//
// try must return soon after its context ends, and its result must outlive that context. discard releases a success
// that came second. First returns after the last try.
func First[T any](ctx context.Context, addresses []string, try func(context.Context, string) (T, error),
	discard func(T)) (first T, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	values := make([]T, len(addresses))
	errs := make([]error, len(addresses))
	finished := make(chan int)
	interval := min(headStart, allStartedWithin/time.Duration(len(addresses)))
	succeeded := false
	for next, running := 0, 0; ; {
		var due <-chan time.Time
		if i := next; !succeeded && i < len(addresses) {
			go func() {
				values[i], errs[i] = try(ctx, addresses[i])
				finished <- i
			}()
			next++
			running++
			due = time.After(interval)
		}
		if running == 0 {
			break
		}
		select {
		case <-due:
		case i := <-finished:
			running--
			switch {
			case errs[i] != nil:
			case succeeded:
				discard(values[i])
			default:
				first = values[i]
				succeeded = true
				cancel()
			}
		}
	}
	if succeeded {
		return first, nil
	}
	return first, Join(errs...)
}
