package main

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"parley/node/exit"
)

// TestHealth asks an agent that speaks plain HTTP, as on loopback, and one that speaks HTTPS.
func TestHealth(t *testing.T) {
	for _, start := range []func(http.Handler) *httptest.Server{httptest.NewServer, httptest.NewTLSServer} {
		s := start(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			switch q.URL.Path {
			case "/healthz":
				w.Write([]byte("ok\n"))
			case "/readyz":
				http.Error(w, "no coordinator yet", http.StatusServiceUnavailable)
			}
		}))
		host := s.Listener.Addr().String()
		ask := func(path string) (string, error) {
			var out bytes.Buffer
			err := health(t.Context(), &out, host, path)
			return out.String(), err
		}
		if out, err := ask("/healthz"); err != nil || out != "ok\n" {
			t.Errorf("healthz of %s: %q, %v", s.URL, out, err)
		}
		if _, err := ask("/readyz"); exit.Code(err) != exit.Failed || !strings.Contains(err.Error(), "no coordinator yet") {
			t.Errorf("readyz of %s: %v", s.URL, err)
		}
		s.Close()
		if _, err := ask("/readyz"); exit.Code(err) != exit.Unreachable || !strings.Contains(err.Error(), host) {
			t.Errorf("where nobody listens: %v", err)
		}
	}
}
