package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/internal/net/pki"
	"parley/node"
)

// invitation is the line that the first node of a cluster with keys prints for the next one.
var invitation = regexp.MustCompile(`PARLEY_TOKEN=(\S+) parley (agent .*)`)

// TestMember: a cluster has keys beyond loopback, unless it is told to have none. On loopback it
// is the other way round.
func TestMember(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		o    memberOptions
		keys bool
	}{
		{memberOptions{bind: "127.0.0.1:7700"}, false},
		{memberOptions{bind: "localhost:0", insecure: true}, false},
		{memberOptions{bind: "127.0.0.1:7700", join: []string{"127.0.0.1:1"}}, false},
		{memberOptions{bind: "127.0.0.1:7700", secure: true}, true},
		{memberOptions{bind: "10.0.0.1:7700"}, true},
		{memberOptions{bind: "0.0.0.0:7700", advertise: "first"}, true},
		{memberOptions{bind: "10.0.0.1:7700", insecure: true}, false},
	} {
		c.o.data.DataDir, c.o.label = t.TempDir(), "new label"
		m, err := c.o.credentials(t.Context(), slog.New(slog.DiscardHandler))
		if err != nil || (m != nil) != c.keys {
			t.Errorf("%s, secure %v, insecure %v: %v, %v", c.o.bind, c.o.secure, c.o.insecure, m, err)
		}
		if _, err := os.Stat(filepath.Join(c.o.data.DataDir, node.KeysDir)); (err == nil) != c.keys {
			t.Errorf("%s: the folder of keys: %v", c.o.bind, err)
		}
		if m == nil {
			continue
		}
		var said strings.Builder
		m.printJoinInstructions(&said, true, "first:7700", &c.o, 0)
		want := "agent --bind HOST:7700 --join first:7700 --label \"new label\""
		if c.o.secure {
			want = "agent --bind 127.0.0.1:0 --join first:7700 --secure --label \"new label\""
		}
		token, err := os.ReadFile(filepath.Join(m.dir, pki.TokenFile(pki.Join)))
		if err != nil {
			t.Fatal(err)
		}
		if line := invitation.FindStringSubmatch(said.String()); line == nil || line[2] != want || line[1] != strings.TrimSpace(string(token)) {
			t.Errorf("%s", said.String())
		}
		var log strings.Builder
		m.printJoinInstructions(&log, false, "first:7700", &c.o, 0)
		if strings.Contains(log.String(), strings.TrimSpace(string(token))) || !strings.Contains(log.String(), "join.token") {
			t.Errorf("a log must name the file of the token, and not have the token:\n%s", log.String())
		}
	}
}

// TestServiceName: browsers can verify a node by the name that stands for all, if the node has the cluster's keys.
func TestServiceName(t *testing.T) {
	t.Parallel()
	o := memberOptions{bind: "127.0.0.1:7700", secure: true, join: []string{"10.0.0.1:7700", "parley:7700"}}
	o.data.DataDir = t.TempDir()
	if _, err := pki.Create(filepath.Join(o.data.DataDir, node.KeysDir), pki.DefaultLife); err != nil {
		t.Fatal(err)
	}
	m, err := o.credentials(t.Context(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	shown, err := m.identity.HTTPS().GetCertificate(nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := shown.Leaf.VerifyHostname("parley"); err != nil {
		t.Error(err)
	}
	if err := shown.Leaf.VerifyHostname("10.0.0.1"); err == nil {
		t.Error("the certificate is also for another node")
	}
}
