package duplex

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"parley/internal/net/wire"
	"parley/internal/param"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const path = "/service/Method"

// scriptedConn is a connection whose peer has said all that it will say.
type scriptedConn struct {
	net.Conn
	said *bytes.Reader
	mu   sync.Mutex
	got  bytes.Buffer
}

func (c *scriptedConn) Read(p []byte) (int, error) { return c.said.Read(p) }

func (c *scriptedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.got.Write(p)
}

func (c *scriptedConn) Close() error                { return nil }
func (c *scriptedConn) SetDeadline(time.Time) error { return nil }
func (c *scriptedConn) RemoteAddr() net.Addr        { return &net.TCPAddr{} }

// pipeBuffer is one direction of a connection in memory, which takes whatever is written.
type pipeBuffer struct {
	come   sync.Cond
	bytes  bytes.Buffer
	closed bool
}

// memoryConn is one end of such a connection.
type memoryConn struct {
	scriptedConn
	in, out *pipeBuffer
}

func newLine() (near, far *memoryConn) {
	a, b := &pipeBuffer{come: sync.Cond{L: new(sync.Mutex)}}, &pipeBuffer{come: sync.Cond{L: new(sync.Mutex)}}
	return &memoryConn{in: a, out: b}, &memoryConn{in: b, out: a}
}

func (c *memoryConn) Read(p []byte) (int, error) {
	c.in.come.L.Lock()
	defer c.in.come.L.Unlock()
	for c.in.bytes.Len() == 0 && !c.in.closed {
		c.in.come.Wait()
	}
	return c.in.bytes.Read(p)
}

func (c *memoryConn) Write(p []byte) (int, error) {
	c.out.come.L.Lock()
	defer c.out.come.L.Unlock()
	if c.out.closed {
		return 0, net.ErrClosed
	}
	c.out.come.Broadcast()
	return c.out.bytes.Write(p)
}

func (c *memoryConn) Close() error {
	for _, h := range []*pipeBuffer{c.in, c.out} {
		h.come.L.Lock()
		h.closed = true
		h.come.Broadcast()
		h.come.L.Unlock()
	}
	return nil
}

// request is a frame with one push of n values.
func request(s *wire.Sender, id uint64, n int) *wire.Frame {
	r := wire.Request{ID: id, Job: "j", Push: true, Values: make([]float32, n), Offsets: make([]uint32, n)}
	for i := range r.Values {
		r.Values[i], r.Offsets[i] = float32(i)+float32(id), uint32(i)
	}
	return &wire.Frame{Requests: []wire.Request{r}, Sender: s}
}

// check reads the push of a frame.
func check(t testing.TB, v *wire.Receiver, f *wire.Frame, id uint64, n int) {
	t.Helper()
	var r wire.Request
	if count, err := v.Open(f); count != 1 || err != nil {
		t.Fatalf("%d requests, %v", count, err)
	}
	if err := v.Request(f, &r); err != nil {
		t.Fatal(err)
	}
	if r.ID != id || len(r.Values) != n || n > 0 && r.Values[n-1] != float32(n-1)+float32(id) {
		t.Fatalf("request %d with %d values, want %d with %d", r.ID, len(r.Values), id, n)
	}
	r.Hold().Release()
}

// serve accepts connections on loopback, and runs handle for each call that comes.
func serve(t testing.TB, handle func(*Stream) Status) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var group sync.WaitGroup
	t.Cleanup(func() { l.Close(); group.Wait() })
	group.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			group.Go(func() {
				defer conn.Close()
				ours, _, err := Sort(conn)
				if !ours || err != nil {
					t.Errorf("ours: %v, %v", ours, err)
					return
				}
				if s, err := Accept(conn); err == nil {
					s.Finish(handle(s))
				}
			})
		}
	})
	return l.Addr().String()
}

// call opens a stream to addr.
func dial(t testing.TB, addr string) *Stream {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(ctx, conn, path, "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// drain receives until the stream ends.
func drain(s *Stream) error {
	var f wire.Frame
	defer f.Release()
	for {
		if err := s.Receive(&f); err != nil {
			return err
		}
	}
}

func kinded(t testing.TB, err error) {
	t.Helper()
	if err != io.EOF && param.KindOf(err) == param.Unknown {
		t.Fatalf("an error without a kind: %v", err)
	}
}
