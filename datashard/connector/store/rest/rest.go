// Package rest is the HTTP client of the stores that have a REST API. A Server sends requests, and
// turns connection and authentication failures into messages for users.
package rest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"parley/datashard/connector/store"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/source"
)

// idleTimeout is how long a server may neither send nor take anything. It may sort many rows before
// the first one.
const idleTimeout = 5 * time.Minute

// mostText bounds how much of an error's text is read.
const mostText = 4 << 10

// Server is the client of a store with an HTTP API. It is safe for concurrent use.
type Server struct {
	// Address is what the user wrote, without user and password, for messages. Path is its path.
	Address, Path  string
	User, Password string
	base           string
	client         http.Client
}

// New returns the server of an address such as hbase://USER:PASSWORD@HOST:8080. https and schemes
// that end in +s stand for https.
func New(address, port string) (*Server, error) {
	s := &Server{Address: store.AddressOf(job.Location(address))}
	at, err := url.Parse(address)
	if err != nil || at.Hostname() == "" {
		scheme, _, _ := strings.Cut(address, "://")
		return nil, s.Invalid("is not a valid address: write %s://HOST:%s", scheme, port)
	}
	s.Path, s.User = strings.Trim(at.Path, "/"), at.User.Username()
	s.Password, _ = at.User.Password()
	scheme := "http://"
	if at.Scheme == "https" || strings.HasSuffix(at.Scheme, "+s") {
		scheme = "https://"
	}
	s.base = scheme + net.JoinHostPort(at.Hostname(), cmp.Or(at.Port(), port))
	s.client.Transport = source.NewIdleTimeoutTransport(idleTimeout)
	s.client.CheckRedirect = checkRedirect
	return s, nil
}

// checkRedirect refuses to leave TLS, since net/http sends the credentials again to the same host.
func checkRedirect(next *http.Request, via []*http.Request) error {
	const most = 10
	switch {
	case via[0].URL.Scheme == "https" && next.URL.Scheme != "https":
		return param.Errorf(param.Invalid, "the server redirects from https to http on %s, which would reveal the "+
			"credentials: give that address if it can be trusted", next.URL.Host)
	case len(via) > most:
		return param.Errorf(param.Invalid, "the server redirects more than %d times: give the final address", most)
	}
	return nil
}

// Close ends the connections.
func (s *Server) Close() { s.client.CloseIdleConnections() }

// Invalid returns an error of kind Invalid that names the server.
func (s *Server) Invalid(format string, args ...any) error {
	return param.Errorf(param.Invalid, "%s: %w", s.Address, fmt.Errorf(format, args...))
}

// Lost says that a response has broken off.
func (s *Server) Lost(err error) error {
	return fmt.Errorf("%s: the connection was lost: %w", s.Address, store.CauseOf(err))
}

// Do is Send, and fails if the response rejects the login.
func (s *Server) Do(ctx context.Context, method, path string, body []byte, headers ...string) (*http.Response, error) {
	answer, err := s.Send(ctx, method, path, body, headers...)
	if err == nil {
		err = s.CheckLogin(answer)
	}
	if err != nil {
		return nil, err
	}
	return answer, nil
}

// CheckLogin returns an error, and closes the response, if that rejects the login.
func (s *Server) CheckLogin(answer *http.Response) error {
	switch answer.StatusCode {
	case http.StatusUnauthorized:
		answer.Body.Close()
		return s.Invalid("authentication failed for the user %q: correct the user and the password", s.User)
	case http.StatusForbidden:
		return s.Invalid("permission denied for the user %q: grant read access, or name another user (%s)", s.User, TextOf(answer))
	}
	return nil
}

// Send sends a request, whose headers are pairs of names and values, and returns the response. The
// caller closes the response's body.
func (s *Server) Send(ctx context.Context, method, path string, body []byte, headers ...string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, s.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, s.Invalid("%w", err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if s.User != "" {
		r.SetBasicAuth(s.User, s.Password)
	}
	answer, err := s.client.Do(r)
	if err != nil {
		return nil, s.unreached(ctx, err)
	}
	return answer, nil
}

// unreached says why there is no answer.
func (s *Server) unreached(ctx context.Context, err error) error {
	var dial *net.OpError
	var name *net.DNSError
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &name), errors.As(err, &dial) && dial.Op == "dial":
		return s.Invalid("cannot connect: correct the host and port, or start the server (%w)", store.CauseOf(err))
	}
	if request, ok := errors.AsType[*url.Error](err); ok { // its text has the whole address
		err = request.Err
	}
	if param.KindOf(err) == param.Invalid {
		return s.Invalid("%w", err)
	}
	return s.Lost(err)
}

// TextOf returns the beginning of a response's text on one line, and closes it.
func TextOf(answer *http.Response) string {
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, mostText))
	return cmp.Or(strings.Join(strings.Fields(string(text)), " "), answer.Status)
}
