package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// memberlist does not interrupt a probe when it shuts down. The probe ends by its timeout, which may take seconds.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}

// testNode is a running member.
type testNode struct {
	*Cluster
	cancel context.CancelFunc
	done   chan error
}

type option func(*Config)

func seeds(addrs ...string) option {
	var list []Seed
	for _, addr := range addrs {
		list = append(list, Seed{Gossip: addr})
	}
	return func(c *Config) { c.Seeds = func(context.Context) ([]Seed, error) { return list, nil } }
}

func launch(t *testing.T, name string, opts ...option) *testNode {
	t.Helper()
	n := &testNode{done: make(chan error, 1)}
	cfg := Config{
		Name: name, Label: "test", RejoinEvery: 200 * time.Millisecond,
		Meta: Meta{Roles: []string{"ps", "trainer"}, Bind: "127.0.0.1:1", Started: time.Now().UnixNano()},
	}
	for _, o := range opts {
		o(&cfg)
	}
	var err error
	if n.Cluster, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	var ctx context.Context
	ctx, n.cancel = context.WithCancel(t.Context())
	go func() { n.done <- n.Run(ctx) }()
	t.Cleanup(func() { n.cancel(); n.wait(t) })
	return n
}

// wait returns Run's error; it may be called again.
func (n *testNode) wait(t *testing.T) error {
	t.Helper()
	select {
	case err := <-n.done:
		n.done <- err
		return err
	case <-time.After(time.Minute):
		t.Fatal("Run does not return")
		return nil
	}
}

// until waits for a condition and says how long it took.
func (n *testNode) until(t *testing.T, what string, ok func() bool) time.Duration {
	t.Helper()
	const limit = time.Minute
	start := time.Now()
	for !ok() {
		if time.Since(start) > limit {
			t.Fatalf("not within %v: %s; members %v", limit, what, n.Members())
		}
		time.Sleep(5 * time.Millisecond) // memberlist runs on real sockets and the wall clock
	}
	return time.Since(start)
}

func (n *testNode) untilJoined(t *testing.T, name string) {
	t.Helper()
	n.until(t, name+" joined", func() bool { return slices.Contains(names(n.Cluster), name) })
}

func (n *testNode) untilLeft(t *testing.T, name string) {
	t.Helper()
	n.until(t, name+" left", func() bool { return !slices.Contains(names(n.Cluster), name) })
}

func names(c *Cluster) []string {
	var out []string
	for _, m := range c.Members() {
		out = append(out, m.Name)
	}
	return out
}

// five starts members a to e that all know each other.
func five(t *testing.T, opts ...option) []*testNode {
	t.Helper()
	ns := []*testNode{launch(t, "a", opts...)}
	for _, name := range []string{"b", "c", "d", "e"} {
		ns = append(ns, launch(t, name, append(slices.Clone(opts), seeds(ns[0].Addr()))...))
	}
	for _, n := range ns {
		for _, m := range ns {
			n.untilJoined(t, m.cfg.Name)
		}
	}
	return ns
}

func TestFiveJoin(t *testing.T) {
	t.Parallel()
	ns := five(t)
	for _, n := range ns {
		ms := n.Members()
		if diff := cmp.Diff([]string{"a", "b", "c", "d", "e"}, names(n.Cluster)); diff != "" {
			t.Error(diff)
		}
		if diff := cmp.Diff(ns[3].cfg.Meta, ms[3].Meta); diff != "" {
			t.Error(diff)
		}
		if ms[3].Gossip != ns[3].Addr() {
			t.Errorf("d gossips at %s, is said to at %s", ns[3].Addr(), ms[3].Gossip)
		}
	}
}

func TestDeathIsSeenByAll(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for failure detection by the wall clock")
	}
	t.Parallel()
	ns := five(t)
	died := time.Now()
	ns[2].Kill()
	if err := ns[2].wait(t); !errors.Is(err, ErrKilled) {
		t.Errorf("Run of a killed member returned %v", err)
	}
	for _, i := range []int{0, 1, 3, 4} {
		ns[i].untilLeft(t, "c")
	}
	took := time.Since(died)
	t.Logf("death known by all after %v", took)
	if diff := cmp.Diff([]string{"a", "b", "d", "e"}, names(ns[0].Cluster)); diff != "" {
		t.Error(diff)
	}
}

func TestLeave(t *testing.T) {
	t.Parallel()
	var log logLines
	ns := five(t, func(c *Config) { c.Logger = log.logger() })
	left := time.Now()
	ns[0].cancel()
	if err := ns[0].wait(t); err != nil {
		t.Error(err)
	}
	for _, n := range ns[1:] {
		n.untilLeft(t, "a")
	}
	t.Logf("goodbye known by all after %v", time.Since(left))
	if text := log.text(); strings.Contains(text, "Marking a as failed") {
		t.Errorf("taken for dead:\n%s", text)
	}
	if got := ns[0].Members(); len(got) != 0 {
		t.Errorf("one that has left sees %v", got)
	}
}

// With a single peer, memberlist is still repeating the leave message when the node stops.
func TestLeaveOfTwoIsNoFailure(t *testing.T) {
	t.Parallel()
	var log logLines
	logged := func(c *Config) { c.Logger = log.logger() }
	a := launch(t, "a", logged)
	b := launch(t, "b", logged, seeds(a.Addr()))
	a.untilJoined(t, "b")
	b.untilJoined(t, "a")
	b.cancel()
	if err := b.wait(t); err != nil {
		t.Error(err)
	}
	a.untilLeft(t, "b")
	if text := log.text(); strings.Contains(text, "WARN") {
		t.Errorf("a clean stop logs:\n%s", text)
	}
}

// TestRestart brings a name back after a death and after a goodbye, on another
// port and on the same.
func TestRestart(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for failure detection by the wall clock")
	}
	t.Parallel()
	for _, death := range []bool{true, false} {
		for _, samePort := range []bool{true, false} {
			t.Run(fmt.Sprintf("death=%v/samePort=%v", death, samePort), func(t *testing.T) {
				t.Parallel()
				a := launch(t, "a")
				b := launch(t, "b", seeds(a.Addr()))
				a.untilJoined(t, "b")
				stop(b, death)
				_ = b.wait(t)
				port := 0
				if samePort {
					port = b.transport.tcp.Addr().(*net.TCPAddr).Port
				}
				again := launch(t, "b", seeds(a.Addr()), func(c *Config) { c.BindPort = port })
				want := again.cfg.Meta.Started
				took := a.until(t, "b back", func() bool {
					return slices.ContainsFunc(a.Members(), func(m Member) bool { return m.Started == want })
				})
				t.Logf("back after %v", took)
				again.untilJoined(t, "a")
			})
		}
	}
}

func stop(n *testNode, death bool) {
	if death {
		n.Kill()
	} else {
		n.cancel()
	}
}

// TestHeal starts a member whose seed comes up later.
func TestHeal(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for failure detection by the wall clock")
	}
	t.Parallel()
	later, err := New(Config{Name: "x", Label: "test"})
	if err != nil {
		t.Fatal(err)
	}
	port := later.transport.tcp.Addr().(*net.TCPAddr).Port
	addr := later.Addr()
	later.Kill()
	var log logLines
	b := launch(t, "b", seeds(addr), func(c *Config) { c.Logger = log.logger() })
	log.until(t, "cannot connect to "+addr+": connection refused")
	if b.Settled() || b.JoinFailure() == nil {
		t.Errorf("a node that cannot join a running seed is settled: %v, with the failure %v", b.Settled(), b.JoinFailure())
	}
	launch(t, "a", func(c *Config) { c.BindPort = port })
	b.untilJoined(t, "a")
	if !b.Settled() || b.JoinFailure() != nil {
		t.Errorf("a node that has joined is settled: %v, with the failure %v", b.Settled(), b.JoinFailure())
	}
}

func TestOtherLabelNeverJoins(t *testing.T) {
	t.Parallel()
	var log logLines
	a := launch(t, "a", func(c *Config) { c.Logger = log.logger() })
	b := launch(t, "b", seeds(a.Addr()), func(c *Config) { c.Label, c.RejoinEvery = "other", 20*time.Millisecond })
	b.untilJoined(t, "b")
	log.until(t, "another cluster")
	// Some twenty more attempts, and a member that does join meanwhile.
	c := launch(t, "c", seeds(a.Addr()))
	c.untilJoined(t, "a")
	time.Sleep(400 * time.Millisecond)
	if diff := cmp.Diff([]string{"a", "c"}, names(a.Cluster)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"b"}, names(b.Cluster)); diff != "" {
		t.Error(diff)
	}
	if n := log.count("another cluster"); n != 1 {
		t.Errorf("warned %d times:\n%s", n, log.text())
	}
}

// TestKey: nodes with the key find each other, and those with another one or none stay out.
func TestKey(t *testing.T) {
	t.Parallel()
	key := func(b byte) option {
		return func(c *Config) {
			c.Keys, c.RejoinEvery = [][]byte{bytes.Repeat([]byte{b}, keyBytes)}, 20*time.Millisecond
		}
	}
	a := launch(t, "a", key(1))
	other := launch(t, "other", seeds(a.Addr()), key(2))
	none := launch(t, "none", seeds(a.Addr()), func(c *Config) { c.RejoinEvery = 20 * time.Millisecond })
	b := launch(t, "b", seeds(a.Addr()), key(1))
	b.untilJoined(t, "a")
	time.Sleep(400 * time.Millisecond) // some twenty more attempts
	for n, want := range map[*testNode][]string{a: {"a", "b"}, b: {"a", "b"}, other: {"other"}, none: {"none"}} {
		if diff := cmp.Diff(want, names(n.Cluster)); diff != "" {
			t.Error(diff)
		}
	}
	// Keys change one after the other: first all nodes know the new one, then they use it.
	first, second := bytes.Repeat([]byte{1}, keyBytes), bytes.Repeat([]byte{3}, keyBytes)
	for _, keys := range [][][]byte{{first, second}, {second, first}, {second}} {
		for _, n := range []*testNode{a, b} {
			if err := n.SetKeys(keys); err != nil {
				t.Fatal(err)
			}
		}
	}
	c := launch(t, "c", seeds(a.Addr()), key(3))
	c.untilJoined(t, "a")
	if _, err := New(Config{Name: "a", Keys: [][]byte{[]byte("short")}}); err == nil || !strings.Contains(err.Error(), "5 bytes") {
		t.Errorf("a short key: %v", err)
	}
}

func TestSetMeta(t *testing.T) {
	t.Parallel()
	a := launch(t, "a")
	b := launch(t, "b", seeds(a.Addr()))
	a.untilJoined(t, "b")
	m := b.cfg.Meta
	m.Roles = []string{"trainer"}
	for range 4 {
		if err := b.SetMeta(m); err != nil {
			t.Fatal(err)
		}
	}
	m.Revision = 4
	a.until(t, "the last revision", func() bool { return a.Members()[1].Revision == m.Revision })
	if diff := cmp.Diff(m, a.Members()[1].Meta); diff != "" {
		t.Error(diff)
	}
}

func TestMetaTooLarge(t *testing.T) {
	t.Parallel()
	_, err := New(Config{Name: "a", Meta: Meta{Bind: strings.Repeat("x", MaxMeta)}})
	if err == nil || !strings.Contains(err.Error(), "512") {
		t.Errorf("got %v", err)
	}
	a := launch(t, "a")
	if err := a.SetMeta(Meta{Version: strings.Repeat("x", MaxMeta)}); err == nil {
		t.Error("SetMeta accepts what is too large")
	}
}

func TestPortInUse(t *testing.T) {
	t.Parallel()
	for _, network := range []string{"tcp", "udp"} {
		port, release := take(t, network)
		_, err := New(Config{Name: "a", BindPort: port})
		if !errors.Is(err, ErrInUse) || !strings.Contains(fmt.Sprint(err), fmt.Sprintf("127.0.0.1:%d", port)) {
			t.Errorf("%s: got %v", network, err)
		}
		release()
	}
}

// take occupies a port.
func take(t *testing.T, network string) (int, func()) {
	t.Helper()
	if network == "udp" {
		c, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		return c.LocalAddr().(*net.UDPAddr).Port, func() { _ = c.Close() }
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l.Addr().(*net.TCPAddr).Port, func() { _ = l.Close() }
}

func TestFaultsTogether(t *testing.T) {
	t.Parallel()
	_, err := New(Config{Label: strings.Repeat("x", 256), BindPort: 70000})
	for _, want := range []string{"no name", "255", "70000"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not mention %s", err, want)
		}
	}
}

func TestKillWithoutRun(t *testing.T) {
	t.Parallel()
	c, err := New(Config{Name: "a"})
	if err != nil {
		t.Fatal(err)
	}
	c.Kill()
	if _, err := net.DialTimeout("tcp", c.Addr(), time.Second); err == nil {
		t.Error("the port is still open")
	}
	if err := c.SetMeta(Meta{}); !errors.Is(err, ErrNotRunning) {
		t.Errorf("got %v", err)
	}
}

// logLines collects log lines.
type logLines struct {
	mu  sync.Mutex
	buf strings.Builder
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(b)
}

func (l *logLines) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelInfo}))
}

func (l *logLines) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

func (l *logLines) count(s string) int { return strings.Count(l.text(), s) }

func (l *logLines) until(t *testing.T, s string) {
	t.Helper()
	for range 6000 {
		if l.count(s) > 0 {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	t.Fatalf("no line with %q in\n%s", s, l.text())
}
