package node

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/coordinator"
	"parley/internal/net/dial"
	"parley/internal/net/rpc"
	"parley/node/client"
	"parley/node/gossip"
)

// fakeDNS plays a name server that knows one name. Its addresses may change.
type fakeDNS struct{ addresses atomic.Pointer[[]string] }

func (n *fakeDNS) set(addresses ...string) { n.addresses.Store(&addresses) }

func (n *fakeDNS) lookup(_ context.Context, _, host string) (ips []netip.Addr, err error) {
	if found := n.addresses.Load(); found != nil && host == "cluster" {
		return parseIPs(strings.Join(*found, " ")), nil
	}
	return nil, &net.DNSError{IsNotFound: true}
}

// startGossiping runs a node at an IP address of this machine that joins by the name
// "cluster". All nodes of a test have the same port, as pods do.
func startGossiping(t *testing.T, names *fakeDNS, ip, port, roles string) *runningNode {
	t.Helper()
	n, err := New(Config{Network: rpc.TCP{}, Bind: net.JoinHostPort(ip, port), Roles: strings.Split(roles, ","), DataDir: t.TempDir(), Version: "test",
		Limits: coordinator.DefaultLimits, Gossip: &Gossip{Bind: net.JoinHostPort(ip, "0"), Join: []string{"cluster:" + port}, Resolver: dial.NewResolver(names.lookup)}, HTTP: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &runningNode{Node: n, cancel: cancel, done: make(chan error, 1)}
	go func() { r.done <- n.Run(ctx) }()
	t.Cleanup(r.end)
	return r
}

func (r *runningNode) end() {
	r.cancel()
	r.done <- <-r.done // it may be called again
}

// untilRegistered waits until a node has a coordinator.
func (r *runningNode) untilRegistered(t *testing.T) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); !r.agent.InSession(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("node %s has no coordinator; it knows %v", r.Name(), r.members.Members())
		}
	}
}

// freePort returns a port that is free at the loopback addresses that a test uses.
func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return port
}

// TestJoinByName: nodes find each other by a name that cannot be looked up at first, then
// stands for the node itself and one where nobody answers too, and later for the new
// address of a coordinator that was started again.
func TestJoinByName(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	names, port := &fakeDNS{}, freePort(t)
	first := startGossiping(t, names, "127.0.0.2", port, "coordinator")
	server := startGossiping(t, names, "127.0.0.3", port, "ps")
	for deadline := time.Now().Add(20 * time.Second); first.JoinFailure() == nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("a node does not tell that it cannot join")
		}
	}
	if err := first.ready(); err == nil || !strings.Contains(err.Error(), "cannot resolve cluster: no such name") {
		t.Errorf("the readiness of a coordinator that has not found its cluster: %v", err)
	}
	cl, err := client.Connect(t.Context(), rpc.TCP{}, first.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if !strings.Contains(cl.Stray(), "cannot resolve cluster") {
		t.Errorf("the warning for its clients: %q", cl.Stray())
	}
	if server.agent.InSession() {
		t.Fatal("a node has a coordinator, whose name nobody knows")
	}
	names.set("127.0.0.3", "127.0.0.9", "127.0.0.2")
	server.untilRegistered(t)
	if err := first.JoinFailure(); err != nil {
		t.Errorf("after the join: %v", err)
	}

	first.end()
	names.set("127.0.0.3", "127.0.0.4")
	startGossiping(t, names, "127.0.0.4", port, "coordinator").untilRegistered(t)
	server.untilRegistered(t)
	if bind, _ := server.members.Coordinator(); bind != "127.0.0.4:"+port {
		t.Errorf("the coordinator is at %q", bind)
	}
}

// TestSeedsOfName checks that a node finds the one live seed among many behind a name, in one round.
func TestSeedsOfName(t *testing.T) {
	names, port := &fakeDNS{}, freePort(t)
	names.set("127.0.0.2")
	live := startGossiping(t, names, "127.0.0.2", port, "coordinator")
	live.untilRegistered(t)
	if err := live.ready(); err != nil && strings.Contains(err.Error(), "--join") {
		t.Errorf("a node that is its only seed: %v", err)
	}
	many := &fakeDNS{}
	many.set(strings.Fields("127.0.0.2 127.0.0.3 127.0.0.4 127.0.0.5 127.0.0.6 127.0.0.7 127.0.0.8 127.0.0.9")...)
	n, err := New(Config{Network: rpc.TCP{}, Bind: "127.0.0.3:" + port, Roles: []string{Server}, DataDir: t.TempDir(),
		Version: "test", Gossip: &Gossip{Bind: "127.0.0.3:0", Resolver: dial.NewResolver(many.lookup)},
		Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	for range 20 {
		answers := n.members.(*gossipMembership).askSeeds(t.Context(), []string{"cluster:" + port})
		if len(answers.seeds) != 1 || answers.seeds[0].Gossip != live.Gossip() || len(answers.failures) > seedsPerName {
			t.Fatalf("found %v, with the failures %v", answers.seeds, answers.failures)
		}
	}
}

// TestSeedsToAsk: a node leaves a seed in peace only while gossip knows both it and the node's coordinator.
func TestSeedsToAsk(t *testing.T) {
	joins := []string{"a:1", "b:1"}
	members := []gossip.Member{{Name: "a:1-first", Meta: gossip.Meta{Bind: "a:1"}}}
	for coordinator, want := range map[string][]string{
		"a:1-first":     {"b:1"},
		"a:1-restarted": {"a:1", "b:1"},
		"":              {"a:1", "b:1"},
	} {
		if got := seedsToAsk(joins, members, coordinator); !slices.Equal(got, want) {
			t.Errorf("with the coordinator %q it asks %v, want %v", coordinator, got, want)
		}
	}
}

func TestCheckLoopback(t *testing.T) {
	const elsewhere = "192.0.2.77" // reserved for documentation, and only compared
	for _, c := range []struct{ own, bind, seed, want string }{
		{"127.0.0.3:7701", "127.0.0.2:7700", "127.0.0.2:7701", ""},
		{"10.0.0.2:7701", elsewhere + ":7700", elsewhere + ":7701", ""},
		{"127.0.0.1:7701", elsewhere + ":7700", elsewhere + ":7701", "this node has a loopback address"},
		{"10.0.0.2:7701", elsewhere + ":7700", "127.0.1.1:7701", "advertises the loopback address 127.0.1.1:7701"},
	} {
		err := checkLoopback(c.own, c.bind, c.seed)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestAskedByName: the HTTP endpoint may be asked by the name that nodes join by, as programs in
// the same network do, and by no other.
func TestAskedByName(t *testing.T) {
	n := startGossiping(t, &fakeDNS{}, "127.0.0.2", freePort(t), "coordinator")
	for host, want := range map[string]int{"cluster:7780": http.StatusOK, "example.org": http.StatusForbidden} {
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.HTTP()+"/v1/openapi.json", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Host = host
		reply, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(q)
		if err != nil {
			t.Fatal(err)
		}
		reply.Body.Close()
		if reply.StatusCode != want {
			t.Errorf("asked as %s it answers %s", host, reply.Status)
		}
	}
}
