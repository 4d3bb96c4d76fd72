package gossip

import (
	"bytes"
	"net"
	"slices"
	"testing"
	"time"
)

// pack encodes a message of memberlist: its type, and a map with a few short values (MessagePack).
func pack(kind byte, fields ...any) []byte {
	b := []byte{kind, 0x80 | byte(len(fields)/2)}
	for _, f := range fields {
		switch f := f.(type) {
		case string:
			b = append(append(b, 0xa0|byte(len(f))), f...)
		case []byte:
			b = append(append(b, 0xc4, byte(len(f))), f...)
		case int:
			b = append(b, 0xcd, byte(f>>8), byte(f))
		}
	}
	return b
}

// labelled puts the label of launch's clusters before a message.
func labelled(b []byte) []byte { return append([]byte("\xf4\x04test"), b...) }

// send sends a message by UDP and TCP, and returns what is answered by UDP in a moment.
func send(t *testing.T, to string, message []byte) []byte {
	t.Helper()
	udp, err := net.Dial("udp", to)
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	tcp, err := net.Dial("tcp", to)
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	for _, c := range []net.Conn{udp, tcp} {
		if _, err := c.Write(labelled(message)); err != nil {
			t.Fatal(err)
		}
	}
	_ = udp.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
	b := make([]byte, 1500)
	n, _ := udp.Read(b)
	return b[:n]
}

// TestWithoutKey: none of memberlist's messages does anything in a cluster with TLS when it comes from
// somebody who has none. In a cluster without TLS the same messages work.
func TestWithoutKey(t *testing.T) {
	t.Parallel()
	keys := func(c *Config) { c.Keys = [][]byte{bytes.Repeat([]byte{1}, keyBytes)} }
	a := launch(t, "a", keys)
	b := launch(t, "b", seeds(a.Addr()), keys)
	b.untilJoined(t, "a")
	a.untilJoined(t, "b")
	open := launch(t, "a")

	ping := pack(0, "SeqNo", 7, "Node", "a")
	alive := pack(4, "Incarnation", 9, "Node", "ghost", "Addr", []byte{127, 0, 0, 1}, "Port", 9, "Meta", []byte("{}"), "Vsn", []byte{1, 5, 5, 0, 0, 0})
	dead := pack(5, "Incarnation", 999, "Node", "b", "From", "a")
	for kind := range 256 {
		for _, body := range [][]byte{ping, alive, dead} {
			message := append([]byte{byte(kind)}, body[1:]...)
			if kind != int(body[0]) && kind > 14 && kind%16 != 0 {
				continue // memberlist has 14 kinds, and some for versions of encryption and labels
			}
			if answer := send(t, a.Addr(), message); len(answer) > 0 {
				t.Errorf("kind %d is answered with %d bytes", kind, len(answer))
			}
		}
	}
	if got := names(a.Cluster); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("the members are %v", got)
	}
	answered := false
	for n := 0; n < 100 && !answered; n++ {
		answered = len(send(t, open.Addr(), ping)) > 0
	}
	if !answered {
		t.Error("a ping is not answered without keys: the messages of this test do nothing anywhere")
	}
	send(t, open.Addr(), alive)
	open.untilJoined(t, "ghost")
}
