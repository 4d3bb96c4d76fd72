package source

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"parley/internal/param"
)

// maxResponseBytes bounds responses of object stores that are not data. A page of a listing has 1000
// keys of up to 1 KiB, which escaping makes three times as long.
const maxResponseBytes = 16 << 20

// newTransport returns a transport for HTTP/1.1: its parallel connections read
// ranges faster than the streams of one HTTP/2 connection do.
func newTransport() *http.Transport {
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            (&net.Dialer{Timeout: 30 * time.Second}).DialContext,
		TLSHandshakeTimeout:    30 * time.Second,
		MaxIdleConns:           64,
		MaxIdleConnsPerHost:    32, // as many readers as a node may have
		IdleConnTimeout:        time.Minute,
		ExpectContinueTimeout:  time.Second,
		MaxResponseHeaderBytes: 64 << 10,
		DisableCompression:     true, // ranges are of the bytes that are stored
	}
}

var (
	errStalled = errors.New("no progress")
	errTooLong = param.Errorf(param.Corrupt, "the server's response exceeds the size limit")
)

// stallTransport cancels requests that make no progress for a while. A response that is not being
// read does not count as stalled: its reader is busy.
type stallTransport struct {
	next     http.RoundTripper
	patience time.Duration
	limit    int64 // of bodies that are no range of an object; 0 for none
}

// RoundTrip implements [http.RoundTripper].
func (w *stallTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	timer := time.AfterFunc(w.patience, func() { cancel(errStalled) })
	out := req.Clone(ctx)
	if out.Header.Get("Accept-Encoding") == "" {
		out.Header.Set("Accept-Encoding", "identity")
	}
	if req.Body != nil && req.Body != http.NoBody {
		out.Body = &watchedRequestBody{ReadCloser: req.Body, progress: func() { timer.Reset(w.patience) }}
	}
	resp, err := w.next.RoundTrip(out)
	timer.Stop()
	if err != nil {
		err = stalled(ctx, err)
		cancel(nil)
		return nil, err
	}
	body := &watchedResponseBody{body: resp.Body, ctx: ctx, cancel: cancel, timer: timer, patience: w.patience, left: -1}
	if w.limit > 0 && req.Header.Get("Range") == "" {
		body.left = w.limit
	}
	resp.Body = body
	return resp, nil
}

// stalled returns errStalled if the idle timeout caused err, and err otherwise.
func stalled(ctx context.Context, err error) error {
	if errors.Is(context.Cause(ctx), errStalled) {
		return errStalled
	}
	return err
}

// watchedRequestBody reports progress whenever the body of a request is read.
type watchedRequestBody struct {
	io.ReadCloser
	progress func()
}

func (s *watchedRequestBody) Read(p []byte) (int, error) {
	s.progress()
	return s.ReadCloser.Read(p)
}

// watchedResponseBody fails a read of a response that stalls or exceeds its limit.
type watchedResponseBody struct {
	body     io.ReadCloser
	ctx      context.Context
	cancel   context.CancelCauseFunc
	timer    *time.Timer
	patience time.Duration
	left     int64 // to be read, or negative for no bound
}

func (r *watchedResponseBody) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, errTooLong
	}
	if r.left > 0 {
		p = p[:min(int64(len(p)), r.left)]
	}
	r.timer.Reset(r.patience)
	n, err := r.body.Read(p)
	r.timer.Stop()
	if r.left > 0 {
		r.left -= int64(n)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = stalled(r.ctx, err)
	}
	return n, err
}

func (r *watchedResponseBody) Close() error {
	r.timer.Stop()
	err := r.body.Close()
	r.cancel(nil)
	return err
}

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
