package duplex

import (
	"bytes"
	"context"
	"io"
	"net"
	"time"
)

// Open starts a call of the method at path on a new connection, which the stream then owns. It returns once the
// server's HTTP/2 settings have arrived. The stream ends with ctx. caller, which may be empty, is for the server's
// Stream.Caller.
func Open(ctx context.Context, conn net.Conn, path, caller string) (*Stream, error) {
	s := newStream(conn, false)
	stop := context.AfterFunc(ctx, func() { s.fail(ctx.Err()) })
	context.AfterFunc(s.ctx, func() { stop() })
	block := s.hpack.request(conn.RemoteAddr().String(), path, caller)
	b := appendHello([]byte(preface))
	b = append(appendFrameHeader(b, len(block), frameHeaders, flagEndHeaders, callStreamID), block...)
	return s, s.handshake(b, func() bool { return s.mu.greeted })
}

// Accept takes over a connection that Sort has identified as a duplex one, and returns once the client's request
// headers have arrived.
func Accept(conn net.Conn) (*Stream, error) {
	s := newStream(conn, true)
	s.in.Reset(io.MultiReader(bytes.NewReader(opening[len(preface):]), s.reader))
	return s, s.handshake(appendHello(nil), func() bool { return s.path != "" })
}

// handshake writes hello, and handles frames until done returns true.
func (s *Stream) handshake(hello []byte, done func() bool) error {
	_ = s.conn.SetDeadline(time.Now().Add(handshakeTimeout))
	_, err := s.conn.Write(hello)
	if err != nil {
		err = connError(err)
	}
	for err == nil && !done() {
		err = s.handleNext()
	}
	if err == nil {
		err = s.flush(nil)
	}
	if err != nil {
		s.fail(err)
		return context.Cause(s.ctx)
	}
	_ = s.conn.SetDeadline(time.Time{})
	s.start()
	return nil
}

// opening is how connections of this package begin.
var opening = appendHello([]byte(preface))[:len(preface)+frameHeaderBytes+2]

// Sort reads the first bytes of a connection to tell whether it was opened by this package. If ours is true, pass conn
// to Accept. Otherwise use others, which wraps conn and replays the bytes that were read. The caller sets a deadline.
func Sort(conn net.Conn) (ours bool, others net.Conn, err error) {
	b := make([]byte, 0, len(opening))
	for len(b) < len(opening) && bytes.HasPrefix(opening, b) {
		n, err := conn.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if err != nil {
			return false, nil, connError(err)
		}
	}
	if bytes.Equal(b, opening) {
		return true, nil, nil
	}
	return false, &prefixedConn{conn, io.MultiReader(bytes.NewReader(b), conn)}, nil
}

// prefixedConn is a connection that first replays bytes which were already read from it.
type prefixedConn struct {
	net.Conn
	reader io.Reader
}

func (c *prefixedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
