package rpc

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// TestLingeringEnds: Close takes effect at once on both sides, and a peer that keeps sending cannot hold the socket for
// longer than lingerTime.
func TestLingeringEnds(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	peer, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	conn, err := LingeringListener{l}.Accept()
	if err != nil {
		t.Fatal(err)
	}
	pending := make(chan error)
	go func() { _, err := conn.Read(make([]byte, 1)); pending <- err }()

	closed := time.Now()
	conn.Close()
	if err := <-pending; !errors.Is(err, net.ErrClosed) {
		t.Errorf("a pending read returns %v", err)
	}
	if _, err := peer.Read(make([]byte, 1)); err != io.EOF || time.Since(closed) >= lingerTime {
		t.Errorf("the peer reads %v after %v", err, time.Since(closed))
	}
	for err == nil && time.Since(closed) < 5*lingerTime {
		time.Sleep(10 * time.Millisecond)
		_, err = peer.Write([]byte("more"))
	}
	if open := time.Since(closed); err == nil || open < lingerTime {
		t.Errorf("after %v the peer's write returns %v", open, err)
	}
}
