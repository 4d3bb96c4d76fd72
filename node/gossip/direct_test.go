package gossip

import (
	"bytes"
	"log/slog"
	"testing"
	"time"
)

// TestTellAll: a change reaches a member although no gossip does, and although another member is dead.
func TestTellAll(t *testing.T) {
	t.Parallel()
	keys := func(c *Config) { c.Keys = [][]byte{bytes.Repeat([]byte{1}, keyBytes)} }
	leader := launch(t, "leader", keys)
	dead := launch(t, "dead", seeds(leader.Addr()), keys)
	server := launch(t, "server", seeds(leader.Addr()), keys)
	leader.untilJoined(t, "dead")
	leader.untilJoined(t, "server")
	server.untilJoined(t, "leader")
	defer leader.Kill() // leaving would wait for gossip
	defer server.Kill()
	dead.Kill()
	if err := server.transport.udp.Close(); err != nil {
		t.Fatal(err)
	}

	began := time.Now()
	meta := leader.cfg.Meta
	meta.Council.Leads = 7
	if err := leader.SetMeta(meta); err != nil {
		t.Fatal(err)
	}
	leader.TellAll()
	server.until(t, "the new leader", func() bool { return server.members.find("leader").Council.Leads == 7 })
	if took := time.Since(began); took >= leader.cfg.tuned().PushPullInterval/2 {
		t.Errorf("after %v, the change may have come with an exchange of the full state", took)
	}
}

// TestNewestMetaWins: gossip and direct messages may arrive in any order.
func TestNewestMetaWins(t *testing.T) {
	table := newMembers(slog.New(slog.DiscardHandler))
	byGossip := func(m Meta) { table.put(Member{Name: "a", Meta: m}) }
	directly := func(m Meta) { table.updateMeta("a", m) }
	for _, step := range []struct {
		name           string
		deliver        func(Meta)
		started        int64
		revision, want uint64
	}{
		{"a sender that is no member", directly, 0, 1, 0},
		{"its join", byGossip, 1, 1, 1},
		{"a direct message ahead of gossip", directly, 1, 3, 3},
		{"late gossip", byGossip, 1, 2, 3},
		{"newer gossip", byGossip, 1, 5, 5},
		{"a late direct message", directly, 1, 4, 5},
		{"a new process under the same name", byGossip, 2, 1, 1},
		{"a direct message of its predecessor", directly, 1, 6, 1},
	} {
		step.deliver(Meta{Started: step.started, Revision: step.revision})
		if got := table.find("a").Revision; got != step.want {
			t.Errorf("after %s: revision %d, want %d", step.name, got, step.want)
		}
	}
}
