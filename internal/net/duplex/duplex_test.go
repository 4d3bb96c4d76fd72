package duplex

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"

	"parley/internal/net/wire"
	"parley/internal/param"
)

// TestStream sends messages of all sizes up, and a status down.
func TestStream(t *testing.T) {
	t.Parallel()
	sizes := []int{0, 1, 100, 4000, 70_000, 1 << 18, 3 << 18, 1 << 22}
	end := Status{Code: 9, Text: "50% of \"it\"\nand möre", Details: []byte{0, 1, 255}}
	addr := serve(t, func(s *Stream) Status {
		v := wire.NewReceiver()
		defer v.Close()
		var f wire.Frame
		for i, n := range sizes {
			if err := s.Receive(&f); err != nil {
				t.Error(err)
				break
			}
			check(t, v, &f, uint64(i), n)
		}
		f.Release()
		if err := s.Receive(&f); err != io.EOF || s.Path() != path {
			t.Errorf("after the last message: %v; the call was of %s", err, s.Path())
		}
		return end
	})
	c, sender := dial(t, addr), wire.NewSender()
	for i, n := range sizes {
		if err := c.Send(request(sender, uint64(i), n)); err != nil {
			t.Fatal(err)
		}
	}
	c.CloseSend()
	var got *Status
	if err := drain(c); !errors.As(err, &got) || got.Code != end.Code || got.Text != end.Text || !bytes.Equal(got.Details, end.Details) {
		t.Errorf("ended with %+v", err)
	}
	if err := c.Send(request(sender, 0, 1)); err != io.EOF {
		t.Errorf("a message after the end: %v", err)
	}
}

// TestNothingAfterTheEnd: whoever has received the end of a stream cannot send on it, however
// soon it tries. The server's words are there from the start, so that many streams can end.
func TestNothingAfterTheEnd(t *testing.T) {
	var h headerCodec
	h.init()
	block := h.response()
	said := append(appendFrameHeader(appendHello(nil), len(block), frameHeaders, flagEndHeaders, callStreamID), block...)
	block = h.trailers(Status{Code: 9, Text: "that was all"})
	said = append(appendFrameHeader(said, len(block), frameHeaders, flagEnd|flagEndHeaders, callStreamID), block...)
	f := request(wire.NewSender(), 0, 1)
	for range 1000 {
		c, err := Open(t.Context(), &scriptedConn{said: bytes.NewReader(said)}, path, "")
		if err != nil {
			t.Fatal(err)
		}
		for err == nil { // Receive would sleep, which gives the stream time
			runtime.Gosched()
			_, err = c.dequeue()
		}
		if late := c.Send(f); late != io.EOF {
			t.Fatalf("after %v a message was sent: %v", err, late)
		}
		c.Close()
	}
}

// TestNobodyReceives: a sender waits when its peer takes nothing, and goes on when it
// does; replies of the peer are not in the way.
func TestNobodyReceives(t *testing.T) {
	t.Parallel()
	const n, count = 1 << 18, 100 // 100 MB
	free := make(chan struct{})
	addr := serve(t, func(s *Stream) Status {
		<-free
		if err := drain(s); err != io.EOF {
			t.Error(err)
		}
		return Status{}
	})
	c, sent := dial(t, addr), make(chan int, count)
	go func() {
		defer close(sent)
		sender := wire.NewSender()
		for i := range count {
			if err := c.Send(request(sender, 0, n)); err != nil {
				t.Error(err)
			}
			sent <- i
		}
		c.CloseSend()
	}()
	last := -1
	for quiet := false; !quiet; {
		select {
		case last = <-sent:
		case <-time.After(300 * time.Millisecond):
			quiet = true
		}
	}
	if last > (maxQueuedBytes+window)>>20+20 { // and what the system has on its way
		t.Errorf("%d MB were sent and nothing was taken", last)
	}
	close(free)
	if err := drain(c); err != io.EOF {
		t.Error(err)
	}
}

// rawCodec is a codec for grpc-go that sends frames as they are encoded, and echoes bytes.
type rawCodec struct{}

func (rawCodec) Name() string { return "parley" }
func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(*v.(*[]byte))}, nil
}
func (rawCodec) Unmarshal(data mem.BufferSlice, v any) error {
	*v.(*[]byte) = data.Materialize()
	return nil
}

// TestForeignServer talks to a server of grpc-go, with its frames of 16 KB and windows
// of 64. (TestHostile of psserver has its client talk to our server.)
func TestForeignServer(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.ForceServerCodecV2(rawCodec{}), grpc.MaxRecvMsgSize(8<<20), grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		for {
			var b []byte
			if err := s.RecvMsg(&b); err == io.EOF {
				return status.Error(codes.OutOfRange, "that was all")
			} else if err != nil {
				return err
			}
			if err := s.SendMsg(&b); err != nil {
				return err
			}
		}
	}))
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	c, sender, receiver := dial(t, l.Addr().String()), wire.NewSender(), wire.NewReceiver()
	defer receiver.Close()
	sizes := []int{1, 100_000, 0, 1 << 20}
	go func() {
		for i, n := range sizes {
			if err := c.Send(request(sender, uint64(i), n)); err != nil {
				t.Error(err)
			}
		}
		c.CloseSend()
	}()
	var f wire.Frame
	for i, n := range sizes {
		if err := c.Receive(&f); err != nil {
			t.Fatal(err)
		}
		check(t, receiver, &f, uint64(i), n)
	}
	f.Release()
	var end *Status
	if err := c.Receive(&f); !errors.As(err, &end) || end.Code != int(codes.OutOfRange) || end.Text != "that was all" {
		t.Errorf("ended with %v", err)
	}
}

// TestSilence: a peer that vanishes is given up in the time that docs/reference/waits.md
// says; one that answers pings is not.
func TestSilence(t *testing.T) {
	for name, alive := range map[string]bool{"vanished": false, "alive": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				near, far := newLine()
				ended := make(chan struct{})
				go func() {
					defer close(ended)
					if !alive {
						_, _ = far.Write(appendHello(nil))
						return
					}
					if _, _, err := Sort(far); err != nil {
						t.Error(err)
					}
					s, err := Accept(far)
					if err != nil {
						t.Error(err)
						return
					}
					kinded(t, drain(s))
					s.Close()
				}()
				c, err := Open(t.Context(), near, path, "")
				if err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				time.AfterFunc(2*time.Minute, func() { c.fail(io.EOF) })
				err = drain(c)
				took := time.Since(began)
				if alive != (err == io.EOF) || !alive && (param.KindOf(err) != param.Retryable || took > 2*pingAfter+pingTimeout) {
					t.Errorf("%v after %v", err, took)
				}
				c.Close()
				<-ended
			})
		})
	}
}

// recorded is what a client says that sends a few messages.
func recorded(t testing.TB) []byte {
	said := appendHello(nil)
	conn := &scriptedConn{said: bytes.NewReader(said)}
	s := newStream(conn, false)
	s.mu.credit, s.mu.all = window, window
	block := s.hpack.request("here", path, "")
	conn.got.Write(appendHello([]byte(preface)))
	conn.got.Write(append(appendFrameHeader(nil, len(block), frameHeaders, flagEndHeaders, callStreamID), block...))
	sender := wire.NewSender()
	for i, n := range []int{3, 0, 500} {
		if err := s.Send(request(sender, uint64(i), n)); err != nil {
			t.Fatal(err)
		}
	}
	s.CloseSend()
	return conn.got.Bytes()
}

// hear has a server hear all that a client says, and returns how its call ended.
func hear(said []byte) error {
	conn := &scriptedConn{said: bytes.NewReader(said)}
	ours, _, err := Sort(conn)
	if err != nil {
		return err
	}
	if !ours {
		return param.Errorf(param.Invalid, "not ours")
	}
	s, err := Accept(conn)
	if err != nil {
		return err
	}
	end := drain(s)
	s.Finish(Status{})
	return end
}

// TestCut ends the connection after each byte.
func TestCut(t *testing.T) {
	whole := recorded(t)
	if err := hear(whole); err != io.EOF {
		t.Fatal(err)
	}
	for n := range whole {
		if err := hear(whole[:n]); param.KindOf(err) != param.Retryable {
			t.Fatalf("%d of %d bytes: %v", n, len(whole), err)
		}
	}
}

// TestClaims: what is claimed takes no memory, and is rejected.
func TestClaims(t *testing.T) {
	whole := recorded(t)
	data := bytes.Index(whole, []byte("PW")) // the mark of the settings
	data += bytes.Index(whole[data+2:], []byte("PW")) + 2 - prefixBytes - frameHeaderBytes
	for name, change := range map[string]func(b []byte){
		"a frame of 16 MB":    func(b []byte) { b[data] = 255 },
		"a message of 4 GB":   func(b []byte) { copy(b[data+frameHeaderBytes+1:], "\xff\xff\xff\xff") },
		"an empty message":    func(b []byte) { copy(b[data+frameHeaderBytes+1:], "\x00\x00\x00\x00") },
		"compression":         func(b []byte) { b[data+frameHeaderBytes] = 1 },
		"another stream":      func(b []byte) { b[data+8] = 3 },
		"a promise":           func(b []byte) { b[data+3] = framePush },
		"more padding":        func(b []byte) { b[data+4] = flagPadded; b[data+frameHeaderBytes] = 255; b[data+1], b[data+2] = 0, 9 },
		"heads without sense": func(b []byte) { b[data+3] = frameHeaders; b[data+4] = flagEndHeaders },
	} {
		b := bytes.Clone(whole)
		change(b)
		if err := hear(b); param.KindOf(err) != param.Invalid && param.KindOf(err) != param.Corrupt {
			t.Errorf("%s: %v", name, err)
		}
	}
	pings := whole[:data:data]
	for range 10_000 {
		pings = append(appendFrameHeader(pings, 8, framePing, 0, 0), strings.Repeat("p", 8)...)
	}
	if err := hear(pings); err == nil {
		t.Error("no error")
	}
}

// FuzzServer: whatever a client says, the call ends with an error of a kind.
func FuzzServer(f *testing.F) {
	f.Add(recorded(f)[len(opening):])
	f.Fuzz(func(t *testing.T, b []byte) { kinded(t, hear(append(bytes.Clone(opening), b...))) })
}

// TestContext: the caller's context ends the stream, also while it opens.
func TestContext(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0") // nobody accepts
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(50*time.Millisecond, cancel)
	if _, err := Open(ctx, conn, path, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("opened: %v", err)
	}
}
