package reach

import (
	"context"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/internal/net/rpc"
	parleyv1 "parley/proto/parley/v1"
)

// node answers echoes, and holds each Describe until its caller gives up, as a server holds a pull.
type node struct {
	parleyv1.UnimplementedClusterServer
	echoes atomic.Int32
}

func (n *node) Echo(_ context.Context, r *parleyv1.EchoRequest) (*parleyv1.EchoReply, error) {
	n.echoes.Add(1)
	return Answer("n", r)
}

func (n *node) Describe(ctx context.Context, _ *parleyv1.DescribeRequest) (*parleyv1.DescribeReply, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// serve runs a server at an address until the test ends. Without a node it has no services.
func serve(t *testing.T, address string, n *node) string {
	listener, err := rpc.TCP{}.Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	config := rpc.ServerConfig{Listener: listener}
	if n != nil {
		config.Services = append(config.Services, func(r grpc.ServiceRegistrar) { parleyv1.RegisterClusterServer(r, n) })
	}
	go rpc.NewServer(config).Run(t.Context())
	return listener.Addr()
}

// path is a network path to a node. While it is narrow, a connection stalls at its first large packet. While it is
// closed, it resets new connections.
type path struct {
	address        string
	narrow, closed atomic.Bool
}

func newPath(t *testing.T, to string) *path {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	p := &path{address: listener.Addr().String()}
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go p.forward(near, to)
		}
	}()
	return p
}

func (p *path) forward(near net.Conn, to string) {
	defer near.Close()
	far, err := net.Dial("tcp", to)
	if err != nil {
		return
	}
	defer far.Close()
	if p.closed.Load() {
		return
	}
	go io.Copy(near, far)
	for packet := make([]byte, 64<<10); ; {
		n, err := near.Read(packet)
		if err != nil {
			return
		}
		if n > 1400 && p.narrow.Load() {
			io.Copy(io.Discard, near)
			return
		}
		far.Write(packet[:n])
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	address := serve(t, "127.0.0.1:0", new(node))
	if f := Check(t.Context(), rpc.TCP{}, address, "n"); f != nil {
		t.Errorf("a healthy node: %v", f)
	}
	if f := Check(t.Context(), rpc.TCP{}, serve(t, "127.0.0.1:0", nil), "n"); f == nil {
		t.Error("a server that is no node has passed")
	}
	if f := Check(t.Context(), rpc.TCP{}, address, "m"); !strings.Contains(f.GetError(), "another node answers there, n") {
		t.Errorf("the address of another node: %v", f)
	}
	vacant, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	vacant.Close()
	f := Check(t.Context(), rpc.TCP{}, vacant.Addr().String(), "")
	if f.GetError() != "connection refused" || f.GetAddress() != vacant.Addr().String() {
		t.Errorf("a closed port: %v", f)
	}
}

func TestCheckNamesTheMTU(t *testing.T) {
	t.Parallel()
	p := newPath(t, serve(t, "127.0.0.1:0", new(node)))
	p.narrow.Store(true)
	if f := Check(t.Context(), rpc.TCP{}, p.address, "n"); !strings.Contains(f.GetError(), "MTU") || f.GetRefused() {
		t.Errorf("got %v", f)
	}
}

// watch starts a monitor, and a call through it that gets no answer.
func watch(t *testing.T, address string) *Monitor {
	m := NewMonitor(rpc.TCP{}, nil, slog.New(slog.DiscardHandler))
	go m.Run(t.Context())
	conn, err := m.Network().Dial(address, rpc.Data)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go parleyv1.NewClusterClient(conn).Describe(t.Context(), &parleyv1.DescribeRequest{})
	return m
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within a minute: %s", what)
		}
	}
}

func TestMonitorReportsAFailedCallUntilThePeerIsBack(t *testing.T) {
	t.Parallel()
	p := newPath(t, serve(t, "127.0.0.1:0", new(node)))
	p.closed.Store(true)
	m := watch(t, p.address)
	eventually(t, "a report", func() bool { return len(m.Failures()) == 1 })
	p.closed.Store(false)
	eventually(t, "no report", func() bool { return len(m.Failures()) == 0 })
}

func TestMonitorChecksSilentPeers(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several timeouts")
	}
	t.Parallel()
	n := new(node)
	p := newPath(t, serve(t, "127.0.0.1:0", n))
	m := watch(t, p.address)
	eventually(t, "a check", func() bool { return n.echoes.Load() > 0 })
	if f := m.Failures(); f != nil {
		t.Fatalf("a peer that only computes is reported: %v", f)
	}
	p.narrow.Store(true)
	eventually(t, "a report", func() bool { return len(m.Failures()) == 1 })
	if f := m.Failures()[0]; !strings.Contains(f.GetError(), "MTU") || f.GetHeard() {
		t.Errorf("got %v", f)
	}
	m.Forget([]string{p.address})
	if f := m.Failures(); f != nil {
		t.Errorf("a vacant address is still reported: %v", f)
	}
}

// The calls to a lost node end as soon as a check confirms that it is gone, and work again when it is back.
func TestMonitorGivesUpOnAbsentPeers(t *testing.T) {
	t.Parallel()
	n := new(node)
	p := newPath(t, serve(t, "127.0.0.1:0", n))
	hearing := new(rpc.Hearing)
	m := NewMonitor(rpc.TCP{Hearing: hearing}, hearing, slog.New(slog.DiscardHandler))
	go m.Run(t.Context())
	conn, err := m.Network().Dial(p.address, rpc.Data)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client := parleyv1.NewClusterClient(conn)
	echoes := func() bool {
		_, err := client.Echo(t.Context(), &parleyv1.EchoRequest{})
		return err == nil
	}
	ended := make(chan error, 1)
	go func() {
		_, err := client.Describe(t.Context(), &parleyv1.DescribeRequest{})
		ended <- err
	}()

	m.SetAbsent([]string{p.address})
	eventually(t, "a check", func() bool { return n.echoes.Load() >= 2 })
	if !echoes() || len(ended) > 0 {
		t.Fatal("the monitor has given up on an absent node that answers")
	}

	m.SetAbsent(nil)
	p.closed.Store(true) // which leaves the open connection alone
	m.SetAbsent([]string{p.address})
	if err := <-ended; status.Code(err) != codes.Unavailable {
		t.Fatalf("the open call has ended with %v", err)
	}
	m.Forget([]string{p.address})
	p.closed.Store(false)
	if echoes() || !m.HasGivenUp(p.address) || m.Failures() != nil {
		t.Errorf("a vacant address is called, or reported: %v", m.Failures())
	}
	m.SetAbsent(nil)
	eventually(t, "an answer", echoes)
}
