package serve

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func gzipped(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	io.WriteString(w, text)
	w.Close()
	return packed.String()
}

func TestSizes(t *testing.T) {
	s := newTested(t, func(c *Config) { c.Limits.Body, c.Limits.Rows = 20_000, 3000 })
	full := oslo + strings.Repeat(" ", 20_000-len(oslo))
	s.expect(200, "430", homes, full)
	s.expect(200, "430", homes, gzipped(full), "Content-Encoding", "gzip")
	s.expect(413, "body exceeds 20000 bytes", homes, full+" ")
	s.expect(413, "body exceeds 20000 bytes", homes, gzipped(full+" "), "Content-Encoding", "gzip")
	s.expect(400, "cannot read", homes, gzipped(full)[:50], "Content-Encoding", "gzip")
	s.expect(415, "use gzip", homes, oslo, "Content-Encoding", "br")
	s.expect(413, "more than 3000 rows", "/v1/models/news:predict", many(`""`, 3001))
	s.expect(413, "response exceeds", "/v1/models/clicks:predict", many("{}", 3000))
	s.expect(400, "more than 64", homes, strings.Repeat("[", 10_000))
	s.expect(400, "row 701: size", homes, "["+strings.Repeat(`[1,"a"],`, 700)+`["x","a"]]`)
	s.metric("buffer_bytes 0\n")
}

func TestRate(t *testing.T) {
	s := newTested(t, func(c *Config) { c.Limits.Rate = 0.001 })
	s.expect(200, "430", homes, oslo)
	s.expect(429, "--max-rate", homes, oslo)
	s.expect(200, "", "/readyz", "")
	s.metric(`refusals_total{code="429"} 1`)
}

func TestTooLate(t *testing.T) {
	newTested(t, func(c *Config) { c.Limits.Time = 1 }).expect(503, "--timeout", homes, many(`[1,"a"]`, 1000))
}

// TestBudget: when large requests have all their memory, the others go on.
func TestBudget(t *testing.T) {
	s := newTested(t)
	if err := (&call{server: s.Server}).reserve(int(s.memory.most)); err != nil {
		t.Fatal(err)
	}
	s.expect(503, "no memory for large", homes, oslo+strings.Repeat(" ", 2*largeBytes))
	s.expect(200, "430", homes, oslo+strings.Repeat(" ", largeBytes/2))
}

func TestTokens(t *testing.T) {
	s := newTested(t, func(c *Config) {
		c.Admit = func(_ context.Context, token string) error {
			if token != "good" {
				return errors.New("revoked")
			}
			return nil
		}
	})
	for pattern := range s.authenticatedRoutes() {
		path := strings.NewReplacer("{name}", "homes", "{version}", "1").Replace(pattern)
		s.expect(401, "authentication required", path, "")
		s.expect(401, "revoked", path, oslo, "Authorization", "Bearer bad")
	}
	s.expect(200, "430", homes, oslo, "Authorization", "Bearer good")
	s.expect(200, "", "/ping", "")
	s.expect(200, "Try a row", "/", "", "Accept", "text/html")
}

// client is a connection on which a test sends what it likes.
type client struct {
	net.Conn
	t       *testing.T
	answers *bufio.Reader
}

func dial(t *testing.T, address string) *client {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	return &client{conn, t, bufio.NewReader(conn)}
}

// post announces a body of some length, and sends the text as its beginning.
func (c *client) post(length int, headers, text string) *client {
	c.t.Helper()
	if _, err := fmt.Fprintf(c, "POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n%s\r\n%s", homes, length, headers, text); err != nil {
		c.t.Fatal(err)
	}
	return c
}

func (c *client) expect(status int, want string) {
	c.t.Helper()
	r, err := http.ReadResponse(c.answers, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	expect(c.t, r, status, want)
}

const asksFirst = "Expect: 100-continue\r\n"

func TestSlowBody(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a 2 s timeout")
	}
	address, _ := newTested(t, func(c *Config) { c.Limits.Time = 2 * time.Second }).listen()
	dial(t, address).post(len(oslo), "", oslo[:5]).expect(408, "--timeout")
}

// TestHugeBody: a client learns why it is refused, whether it asks first or sends all before it reads.
func TestHugeBody(t *testing.T) {
	address, _ := newTested(t, func(c *Config) { c.Limits.Body = 1000 }).listen()
	dial(t, address).post(2<<30, asksFirst, "").expect(413, "--max-body")
	dial(t, address).post(16<<20, "", strings.Repeat(" ", 16<<20)).expect(413, "--max-body")
}

// TestIdleConnections: connections that are left open displace neither old clients nor new ones.
func TestIdleConnections(t *testing.T) {
	s := newTested(t, func(c *Config) { c.Limits.Connections = 10 })
	address, _ := s.listen()
	old := dial(t, address)
	for range 2 { // the second answer shows that the first one has counted
		old.post(len(oslo), "", oslo).expect(200, "430")
	}
	for range 100 {
		dial(t, address)
	}
	dial(t, address).post(len(oslo), "", oslo).expect(200, "430")
	old.post(len(oslo), "", oslo).expect(200, "430")
	s.metric("displaced_connections_total 92\n")
}

func TestEndsInGoodOrder(t *testing.T) {
	address, stop := newTested(t).listen()
	c := dial(t, address).post(len(oslo), asksFirst, "")
	c.expect(100, "")
	for stop(); ; time.Sleep(time.Millisecond) {
		other, err := net.Dial("tcp", address)
		if err != nil {
			break
		}
		other.Close()
	}
	io.WriteString(c, oslo)
	c.expect(200, "430")
}
