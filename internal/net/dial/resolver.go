// Package dial resolves the host names of nodes, and opens TCP connections to them. Gossip, gRPC, the exchange of
// tokens and the commands all use it, so that a name means the same to each of them.
//
// The main type is Resolver, and a process shares the one in System. A lookup has a time limit of its own, and goes on
// when its caller gives up, so that the next attempt finds the answer. The addresses of a name are dialed side by side.
// Errors are one short line with the address and the cause, fit to show to users.
//
// Everything is safe for concurrent use.
package dial

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// lookupTimeout bounds a lookup. The system waits 5 s for a dead name server before it asks the next one, and does
	// so again for each search domain, of which a Kubernetes pod has three or four.
	lookupTimeout = 30 * time.Second
	// reuseFor is how long the result of a lookup, good or bad, is used without asking again. A command dials several
	// times in a row, and should wait for a slow name server only once.
	reuseFor = time.Second
	// answerGrace is how long a caller waits for a new answer if there is an old one. A healthy name server answers
	// sooner, so a changed address is used at the first attempt.
	answerGrace = 250 * time.Millisecond
	// forgetAfter is how long an unused name is remembered. It bounds the table where nodes keep getting new names.
	forgetAfter = 24 * time.Hour
)

// System asks the system's resolver: /etc/hosts and the name servers of /etc/resolv.conf, or their equivalents.
var System = NewResolver(net.DefaultResolver.LookupNetIP)

// LookupFunc returns the addresses of a host name, as net.Resolver.LookupNetIP does.
type LookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// Resolver looks up host names, and remembers the last good answer for each.
type Resolver struct {
	lookup LookupFunc

	mu struct {
		sync.Mutex
		names  map[string]*record
		logger *slog.Logger
	}
}

// record is what a Resolver knows of one name.
type record struct {
	addresses []netip.Addr  // the last good answer; nil if there was none, or the name has ceased to exist
	failure   error         // of the last lookup; nil if it succeeded
	began     time.Time     // when the pending lookup began, or else the last one
	ended     time.Time     // when the last lookup ended
	slow      bool          // the last lookup took longer than answerGrace
	pending   chan struct{} // closed when the pending lookup ends; nil if there is none
}

// NewResolver returns a Resolver that gets its answers from lookup.
func NewResolver(lookup LookupFunc) *Resolver {
	r := &Resolver{lookup: lookup}
	r.mu.names = map[string]*record{}
	r.mu.logger = slog.New(slog.DiscardHandler)
	return r
}

// SetLogger sets the log for failures that callers do not see, because they get the last good answer instead.
func (r *Resolver) SetLogger(logger *slog.Logger) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.logger = logger
}

// Resolve returns the IP addresses of a host, at least one, in the system's order of preference. An IP address resolves
// to itself. Only the first lookup of a name can take long: later, the last good answer stands in for a name server
// that is slow or down. The error is a *LookupError.
func (r *Resolver) Resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	ip, err := netip.ParseAddr(host)
	if err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	current, known := r.refresh(host)
	if known.pending != nil && (known.addresses == nil || !known.slow) {
		var impatient <-chan time.Time
		if known.addresses != nil {
			impatient = time.After(answerGrace - time.Since(known.began))
		}
		select {
		case <-known.pending:
		case <-impatient:
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case current.addresses != nil:
		return slices.Clone(current.addresses), nil
	case current.failure != nil:
		return nil, current.failure
	}
	return nil, &LookupError{Host: host, Err: errPending}
}

// refresh starts a lookup of a name, unless one is pending or has just ended. It returns the name's record, and
// a copy to read without the lock.
func (r *Resolver) refresh(host string) (*record, record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.mu.names[host]
	if known == nil {
		r.forgetUnusedLocked()
		known = new(record)
		r.mu.names[host] = known
	}
	if known.pending == nil && time.Since(known.ended) >= reuseFor {
		known.pending = make(chan struct{})
		known.began = time.Now()
		go r.update(host, known)
	}
	return known, *known
}

func (r *Resolver) forgetUnusedLocked() {
	for host, known := range r.mu.names {
		if known.pending == nil && time.Since(known.began) > forgetAfter {
			delete(r.mu.names, host)
		}
	}
}

// update looks a name up, and stores the result in its record.
func (r *Resolver) update(host string, known *record) {
	addresses, err := r.ask(host)
	r.mu.Lock()
	before, logger := *known, r.mu.logger
	// A name server that denies the name is believed, as in RFC 8767: the old address may be another node's by now.
	if err == nil || errors.Is(err, ErrNoSuchName) {
		known.addresses = addresses
	}
	known.failure = err
	known.ended = time.Now()
	known.slow = known.ended.Sub(known.began) > answerGrace
	known.pending = nil
	stale := err != nil && known.addresses != nil
	r.mu.Unlock()

	switch {
	case stale && before.failure == nil:
		logger.Warn("a host name does not resolve: using its last known addresses", "addresses", before.addresses,
			"error", err)
	case err == nil && before.failure != nil && before.addresses != nil:
		logger.Info("a host name resolves again", "name", host, "addresses", addresses)
	}
	close(before.pending)
}

// ask performs one lookup.
func (r *Resolver) ask(host string) (addresses []netip.Addr, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	found, err := r.lookup(ctx, "ip", host)
	if err != nil || len(found) == 0 {
		return nil, &LookupError{Host: host, Err: cmp.Or(lookupCause(err), ErrNoSuchName)}
	}
	for _, ip := range found {
		if !slices.Contains(addresses, ip.Unmap()) {
			addresses = append(addresses, ip.Unmap())
		}
	}
	return addresses, nil
}
