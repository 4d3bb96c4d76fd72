package source

import (
	"net/http"
	"time"
)

// IdleTimeoutTransport is an HTTP transport that cancels requests which make no progress for some
// time, however long they take in total.
type IdleTimeoutTransport struct {
	stallTransport
	pool *http.Transport
}

// NewIdleTimeoutTransport returns a transport with the given idle timeout.
func NewIdleTimeoutTransport(patience time.Duration) *IdleTimeoutTransport {
	pool := newTransport()
	return &IdleTimeoutTransport{stallTransport{next: pool, patience: patience}, pool}
}

// bounded returns a transport with the same connections, for a client that reads whole responses into memory.
func (p *IdleTimeoutTransport) bounded() http.RoundTripper {
	return &stallTransport{next: p.pool, patience: p.patience, limit: maxResponseBytes}
}

// CloseIdleConnections ends the connections that no request uses.
func (p *IdleTimeoutTransport) CloseIdleConnections() { p.pool.CloseIdleConnections() }
