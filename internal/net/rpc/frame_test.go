package rpc

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// exchangeFunc is a function as an Exchanger.
type exchangeFunc func(grpc.ServerStream) error

func (f exchangeFunc) Exchange(stream grpc.ServerStream) error { return f(stream) }

// serveExchange serves a handler until the test ends, and returns its address.
func serveExchange(t *testing.T, network TCP, handler exchangeFunc) string {
	t.Helper()
	lis, err := network.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveExchangeOn(t, lis, handler)
	return lis.Addr()
}

func serveExchangeOn(t *testing.T, lis Listener, handler exchangeFunc) {
	register := func(r grpc.ServiceRegistrar) { RegisterExchange(r, handler) }
	s := NewServer(ServerConfig{Listener: lis, Services: []func(grpc.ServiceRegistrar){register}})
	done := start(func() { _ = s.Run(context.Background()) })
	t.Cleanup(func() {
		s.Kill()
		<-done
	})
}

// pushOf returns a frame with one push. It has a Sender of its own, and so needs a Receiver of its own.
func pushOf(values []float32, done func()) *wire.Frame {
	push := wire.Request{Job: "j", Push: true, Values: values, Done: done}
	return &wire.Frame{Sender: wire.NewSender(), Requests: []wire.Request{push}}
}

// readPush reads a frame of pushOf.
func readPush(frame *wire.Frame) (push wire.Request, err error) {
	receiver := wire.NewReceiver()
	if _, err := receiver.Open(frame); err != nil {
		return push, err
	}
	err = receiver.Request(frame, &push)
	return push, err
}

// echoValues sends each frame of pushOf back, from the memory in which it has arrived.
func echoValues(stream grpc.ServerStream) error {
	var frame wire.Frame
	for {
		if err := stream.RecvMsg(&frame); err != nil {
			return err
		}
		push, err := readPush(&frame)
		if err != nil {
			return err
		}
		if err := stream.SendMsg(pushOf(push.Values, push.Hold().Done)); err != nil {
			return err
		}
	}
}

// Frames of all sizes arrive intact, although their sender overwrites the values as soon as it gets them back. It gets
// each back once.
func TestFramesAndTheirMemory(t *testing.T) {
	stream, err := OpenExchange(bounded(t), dial(t, TCP{}, serveExchange(t, TCP{}, echoValues), Data))
	if err != nil {
		t.Fatal(err)
	}
	const framing = 104 / 4 // the floats that a frame of pushOf takes beside its values
	const fullPart = partBytes/4 - framing
	sizes := []int{1, 255, 4095, 4096, 4097, fullPart - 1, fullPart, fullPart + 1, 3 * partBytes, MaxMessage/4 + 1, 2}
	valuesOf := func(n int) []float32 {
		values := make([]float32, n)
		for i := range values {
			values[i] = float32(n + i)
		}
		return values
	}
	returned := make(chan int, 2*len(sizes))
	sent := start(func() {
		for _, n := range sizes {
			values := valuesOf(n)
			done := func() {
				clear(values)
				returned <- n
			}
			if stream.SendMsg(pushOf(values, done)) != nil {
				return // RecvMsg has the error
			}
		}
	})
	var frame wire.Frame
	for _, n := range sizes {
		if err := stream.RecvMsg(&frame); err != nil {
			t.Fatal(err)
		}
		if echo, err := readPush(&frame); err != nil || !slices.Equal(echo.Values, valuesOf(n)) {
			t.Fatalf("%d values come back as %d others: %v", n, len(echo.Values), err)
		}
	}
	<-sent
	var got []int
	for range sizes {
		got = append(got, receive(t, "the values", returned))
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(sizes))) || len(returned) > 0 {
		t.Errorf("the sender gets back %v and %d more", got, len(returned))
	}
}

// A server that does not read holds little more than the window, and a blocked sender returns when its call ends.
func TestBackPressure(t *testing.T) {
	addr := serveExchange(t, TCP{}, func(stream grpc.ServerStream) error {
		<-stream.Context().Done()
		return nil
	})
	conn := dial(t, TCP{}, addr, Data)
	stream, err := OpenExchange(bounded(t), conn)
	if err != nil {
		t.Fatal(err)
	}
	megabyte := make([]float32, 1<<18)
	var sent atomic.Int64
	ended := start(func() {
		for sent.Load() < 64 && stream.SendMsg(pushOf(megabyte, nil)) == nil {
			sent.Add(1)
		}
	})
	for last := int64(-1); sent.Load() != last; { // until it makes no more progress
		last = sent.Load()
		time.Sleep(100 * time.Millisecond)
	}
	if n := sent.Load(); n > 17 {
		t.Errorf("%d MB were sent", n)
	}
	conn.Close()
	receive(t, "the end of the sender", ended)
}

// lossyConn is a connection that loses all that it receives once lost is set.
type lossyConn struct {
	net.Conn
	lost *atomic.Bool
}

func (c lossyConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || !c.lost.Load() {
			return n, err
		}
	}
}

// Pings keep an idle stream open, and end one whose peer is no longer heard. The next stream has a new connection.
func TestBlackHole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lis := bufconn.Listen(1 << 20)
		serveExchangeOn(t, &tcpListener{lis: lis, close: lis.Close}, echoValues)
		var lost *atomic.Bool // of the latest connection
		conn := dial(t, TCP{Tunnel: func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := lis.DialContext(ctx)
			lost = new(atomic.Bool)
			return lossyConn{conn, lost}, err
		}}, "server:1", Data)
		for range 2 {
			stream, err := OpenExchange(t.Context(), conn)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Hour)
			if err := errors.Join(stream.SendMsg(pushOf(nil, nil)), stream.RecvMsg(new(wire.Frame))); err != nil {
				t.Fatal(err)
			}
			lost.Store(true)
			began := time.Now()
			err = stream.RecvMsg(new(wire.Frame))
			if took := time.Since(began); param.KindOf(err) != param.Retryable || took > time.Minute+time.Second {
				t.Fatalf("after %v the stream ends with %v", took, err)
			}
		}
	})
}

// scriptedParts is a stream that receives the given messages, in buffers of three bytes.
type scriptedParts [][]byte

func (*scriptedParts) SendMsg(any) error { return io.EOF }

func (s *scriptedParts) RecvMsg(m any) error {
	if len(*s) == 0 {
		return io.EOF
	}
	message := bytes.Clone((*s)[0])
	defer clear(message) // as gRPC reuses it
	*s = (*s)[1:]
	var buffers mem.BufferSlice
	for piece := range slices.Chunk(message, 3) {
		buffers = append(buffers, mem.SliceBuffer(piece))
	}
	return bufferedCodec.Unmarshal(buffers, m)
}

// Every protobuf encoding of a part is understood, and parts that do not fit together are an error.
func TestEncodingsOfParts(t *testing.T) {
	values := []float32{1, 2, 3}
	var whole []byte
	for _, segment := range panics.Must(pushOf(values, nil).Encode()) {
		whole = append(whole, *segment.Data...)
	}
	part := func(data []byte, remaining int) []byte {
		return panics.Must(proto.Marshal(&parleyv1.FramePart{Data: data, Remaining: uint32(remaining)}))
	}
	head, tail := whole[:7], whole[7:]
	unknownField := protowire.AppendString(protowire.AppendTag(nil, 9, protowire.BytesType), "later")
	for name, parts := range map[string]scriptedParts{
		"one part":         {part(whole, 0)},
		"two parts":        {part(head, len(tail)), part(tail, 0)},
		"an empty part":    {part(nil, len(whole)), part(whole, 0)},
		"the other order":  {slices.Concat(part(head, 0), part(nil, len(tail))), part(tail, 0)},
		"a repeated field": {slices.Concat(part(tail, 0), part(whole, 0))},
		"unknown fields":   {slices.Concat(unknownField, part(whole, 0), unknownField)},
		"a padded varint":  {slices.Concat([]byte{0x08, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0}, part(whole, 0))},
	} {
		var frame wire.Frame
		if err := (&frameStream{parts: &parts}).receive(&frame); err != nil {
			t.Errorf("%s: %v", name, err)
		} else if push, err := readPush(&frame); err != nil || !slices.Equal(push.Values, values) {
			t.Errorf("%s: %v, %v", name, push.Values, err)
		}
	}
	for name, x := range map[string]struct {
		parts scriptedParts
		kind  param.ErrorKind
	}{
		"no protobuf":     {scriptedParts{whole}, param.Invalid},
		"a cut message":   {scriptedParts{part(whole, 0)[:20]}, param.Invalid},
		"a missing part":  {scriptedParts{part(head, len(tail))}, param.Corrupt},
		"too long a part": {scriptedParts{part(head, len(tail)), part(whole, 0)}, param.Corrupt},
		"a short part":    {scriptedParts{part(head, len(tail)), part(head, 0)}, param.Corrupt},
		"4 GB":            {scriptedParts{part(head, 1<<32-1)}, param.Corrupt},
	} {
		if err := (&frameStream{parts: &x.parts}).receive(new(wire.Frame)); param.KindOf(err) != x.kind {
			t.Errorf("%s: %v is of kind %v, want %v", name, err, param.KindOf(err), x.kind)
		}
	}
}
