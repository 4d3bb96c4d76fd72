package rpc

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
)

// idleExchanger reports each stream, and keeps it open.
type idleExchanger chan struct{}

func (e idleExchanger) Exchange(stream grpc.ServerStream) error {
	e <- struct{}{}
	<-stream.Context().Done()
	return nil
}

// Both ends of an exchange hear each other, under the addresses at which they listen, until it is closed.
func TestHearing(t *testing.T) {
	server, client, opened := new(Hearing), new(Hearing), make(idleExchanger, 1)
	client.SetAddress("client:1")
	lis, err := TCP{Hearing: server}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	register := func(r grpc.ServiceRegistrar) { RegisterExchange(r, opened) }
	s := NewServer(ServerConfig{Listener: lis, Services: []func(grpc.ServiceRegistrar){register}})
	ctx, stop := context.WithCancel(bounded(t))
	done := start(func() { _ = s.Run(ctx) })
	defer func() { stop(); <-done }()
	if _, err := OpenExchange(ctx, dial(t, TCP{Hearing: client}, lis.Addr(), Data)); err != nil {
		t.Fatal(err)
	}
	receive(t, "the stream", opened)
	for address, h := range map[string]*Hearing{"client:1": server, lis.Addr(): client} {
		if silence, ok := h.Silence(address); !ok || silence > time.Minute {
			t.Errorf("%s is heard: %t, %v ago", address, ok, silence)
		}
		withSocket(h.conns[address][0], func(fd int) {
			if n, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); n != maxUnsent {
				t.Errorf("%d bytes may wait for %s: %v", n, address, err)
			}
		})
	}
	stop()
	<-done
	if _, ok := server.Silence("client:1"); ok {
		t.Error("a closed connection counts")
	}
}

// The kernel accepts connections for a suspended process, so they are no sign of life.
func TestAcceptingIsNoSignOfLife(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer lis.Close()
	network := TCP{Hearing: new(Hearing)}
	conn, err := network.connect(bounded(t), lis.Addr().String(), Data)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, ok := network.Hearing.Silence(lis.Addr().String()); ok {
		t.Error("it is heard")
	}
}
