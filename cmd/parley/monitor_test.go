package main

import (
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/internal/net/pki"
	"parley/node"
)

// askMonitor returns the status and the body of a response.
func askMonitor(t *testing.T, method, url, token string) (int, string) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/json")
	q.Header.Set("Authorization", "Bearer "+token)
	reply, err := (&http.Client{Timeout: time.Minute}).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	body, _ := io.ReadAll(reply.Body)
	return reply.StatusCode, string(body)
}

// The token of an earlier command opens the endpoint, and no other does.
func TestMonitorToken(t *testing.T) {
	var keys *pki.Identity
	var tokens []string
	home := t.TempDir()
	for _, home := range []string{t.TempDir(), home, home} {
		t.Setenv("HOME", home)
		t.Setenv("XDG_CONFIG_HOME", home)
		identity, dir, err := monitorKeys(t.Context(), "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		token, _ := pki.FirstToken(dir, pki.Admin)
		keys, tokens = identity, append(tokens, token.Text())
	}
	m, err := node.NewMonitor("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- m.Run(t.Context(), keys, version, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() { <-ended })
	for token, want := range map[string]int{"": 401, tokens[0]: 401, tokens[1]: 200} {
		if code, text := askMonitor(t, "GET", "http://"+m.Address()+"/metrics", token); code != want {
			t.Errorf("status %d, want %d: %s", code, want, text)
		}
	}
	if code, text := askMonitor(t, "POST", "http://"+m.Address()+"/v1/jobs", tokens[1]); code != http.StatusForbidden {
		t.Errorf("submitting has the status %d: %s", code, text)
	}
}
