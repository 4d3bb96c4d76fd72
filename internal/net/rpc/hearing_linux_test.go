package rpc

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"parley/internal/net/wire"
	"parley/internal/process/clock"
)

// Both ends of an exchange hear each other, under the addresses at which they listen, until it ends.
func TestHearing(t *testing.T) {
	server, client := new(Hearing), new(Hearing)
	client.SetAddress("client:1")
	addr := serveExchange(t, TCP{Hearing: server}, echoValues)
	ctx, cancel := context.WithCancel(bounded(t))
	defer cancel()
	stream, err := OpenExchange(ctx, dial(t, TCP{Hearing: client}, addr, Data))
	if err != nil {
		t.Fatal(err)
	}
	if err := stream.SendMsg(pushOf([]float32{1}, nil)); err != nil {
		t.Fatal(err)
	}
	if err := stream.RecvMsg(new(wire.Frame)); err != nil {
		t.Fatal(err)
	}
	ends := map[string]*Hearing{"client:1": server, addr: client}
	for address, h := range ends {
		if silence, ok := h.Silence(address); !ok || silence > time.Minute {
			t.Fatalf("%s is heard: %t, %v ago", address, ok, silence)
		}
		withSocket(h.peers[address].sockets[0].conn, func(fd int) {
			if n, err := unix.GetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT); n != maxUnsent {
				t.Errorf("%d bytes may wait for %s: %v", n, address, err)
			}
		})
	}
	cancel()
	deadline := bounded(t)
	for address, h := range ends {
		for _, ok := h.Silence(address); ok; _, ok = h.Silence(address) {
			if !clock.Sleep(deadline, time.Millisecond) {
				t.Fatalf("%s is still heard after the end of the stream", address)
			}
		}
	}
}

// Packets are a sign of life before their message is complete. The few bytes at a time that a proxy sends for a dead
// node are none, however long that goes on.
func TestOnlyDataIsSignOfLife(t *testing.T) {
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer lis.Close()
	network, addr := TCP{Hearing: new(Hearing)}, lis.Addr().String()
	conn, err := network.connect(bounded(t), addr, Data)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	peer, err := lis.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	isHeardAfter := func(bytes int) bool {
		if _, err := peer.Write(make([]byte, bytes)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(conn, make([]byte, bytes)); err != nil {
			t.Fatal(err)
		}
		_, ok := network.Hearing.Silence(addr)
		return ok
	}
	for range 20 {
		if isHeardAfter(300) {
			t.Fatal("error pages are heard")
		}
	}
	if !isHeardAfter(1200) {
		t.Error("a packet of data is not heard")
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
