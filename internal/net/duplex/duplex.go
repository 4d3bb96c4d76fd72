// Package duplex is the transport for pulls and pushes between processes. The main type is Stream: one
// bidirectional gRPC stream of wire.Frames on a dedicated HTTP/2 connection.
//
// The package implements only the part of HTTP/2 that gRPC needs for one stream. A message travels in frames
// of a megabyte, straight from the sender's memory to the socket and from there to its destination, whereas
// grpc-go splits messages into 16 KB and copies each piece on both sides. The package honors the peer's frame
// size, flow-control windows and pings, so it interoperates with grpc-go (docs/adr/0021-data-connections.md).
//
// internal/net/rpc opens Streams with Open. On the server, Sort tells this package's connections from others on
// the same port, and Accept takes them.
//
// One goroutine may Send while another Receives. Everything else is safe for concurrent use. Each Stream has
// three goroutines, which end with its connection: readLoop always reads, so that window updates and pings
// never wait behind an unconsumed message; writeControlLoop writes control frames, so that the reader never
// blocks on the peer; keepAlive detects a dead peer.
package duplex

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/clock"
)

const (
	// frameBytes is the maximum frame size: a megabyte of values plus headers. A frame takes one system call.
	frameBytes = 1<<20 + 1<<16
	// window is the flow-control window, and windowUpdateBytes the threshold for a WINDOW_UPDATE.
	window            = 16 << 20
	windowUpdateBytes = 4 << 20
	// maxQueuedBytes bounds the receive queue: beyond it, the window is not replenished.
	maxQueuedBytes = 16 << 20
	// maxQueuedMessages bounds the length of the receive queue. No Parley peer has as many open requests.
	maxQueuedMessages = 1 << 16

	// bufferBytes is the size of the read buffer. Most of a larger message bypasses it.
	bufferBytes = 16 << 10

	// handshakeTimeout bounds Open and Accept.
	handshakeTimeout = 2 * time.Second
	// An idle connection is pinged after pingAfter, and closed after another pingTimeout. That is long, because the ping
	// may wait behind a frame on a saturated link. Leases notice a vanished node much sooner.
	pingAfter   = 10 * time.Second
	pingTimeout = 50 * time.Second
	// linger is how long a server waits for its peer to close, so that the trailers are not lost.
	linger = time.Second
)

// Status is how a call ended: a code of gRPC, a text, and the details as a serialized
// google.rpc.Status.
type Status struct {
	Code    int
	Text    string
	Details []byte
}

// Error returns the server's message.
func (s *Status) Error() string { return s.Text }

// Stream is one call. Receive reports how it ended: with io.EOF, the server's *Status, or a connection error.
type Stream struct {
	conn   net.Conn
	reader io.Reader // conn
	in     *bufio.Reader
	server bool
	path   string // of the call
	caller string // see Caller
	hpack  headerCodec

	ctx    context.Context // its cause is why the stream ended
	cancel context.CancelCauseFunc
	group  sync.WaitGroup
	moved  atomic.Int64 // system calls that moved bytes

	writing struct {
		sync.Mutex // held while a frame is written
		vector     [][]byte
		out        net.Buffers
		head       [frameHeaderBytes]byte
		replies    []byte
		closed     bool // the final frame was written
	}

	// Used only by Send.
	pieces [][]byte
	before [prefixBytes]byte

	// Used only by readLoop.
	scratch     [frameHeaderBytes]byte
	prefix      []byte // of the incoming message
	body        *wire.Body
	window      int  // what the peer may still send
	headersSeen bool // the peer's request or response headers have arrived

	mu struct {
		sync.Mutex
		credit, all int // send windows of the stream and of the connection
		initial     int // the peer's SETTINGS_INITIAL_WINDOW_SIZE
		largest     int // the peer's SETTINGS_MAX_FRAME_SIZE
		greeted     bool
		replies     []byte // queued control frames
		queue       []*wire.Body
		taken       int   // messages consumed from the queue
		held        int   // bytes in the queue
		owed        int   // bytes read since the last WINDOW_UPDATE
		granted     int   // window granted but not yet counted by readLoop
		end         error // returned once the queue is empty; nil while the stream is open
	}
	room  chan struct{} // capacity 1: credit has grown, or the settings came
	came  chan struct{} // capacity 1: the queue has grown, or the end came
	reply chan struct{} // capacity 1: there are replies
}

func newStream(conn net.Conn, server bool) *Stream {
	s := &Stream{conn: conn, in: bufio.NewReaderSize(nil, bufferBytes), server: server, window: window,
		room: make(chan struct{}, 1), came: make(chan struct{}, 1), reply: make(chan struct{}, 1)}
	s.reader = countingReader{newSocketReader(conn), &s.moved}
	s.in.Reset(s.reader)
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.mu.credit, s.mu.all, s.mu.initial, s.mu.largest = initialWindow, initialWindow, initialWindow, initialFrameSize
	s.hpack.init()
	s.prefix = make([]byte, 0, prefixBytes)
	return s
}

func (s *Stream) start() {
	s.group.Go(s.readLoop)
	s.group.Go(s.writeControlLoop)
	s.group.Go(s.keepAlive)
}

// readLoop reads until the stream ends. After a protocol error a server discards input until the peer has the handler's
// status: closing a socket with unread data resets it, which drops what was written.
func (s *Stream) readLoop() {
	err := s.read()
	if s.server && param.KindOf(err) != param.Retryable {
		s.end(err)
		_, _ = io.Copy(io.Discard, s.conn)
	}
	s.fail(err)
}

// Context ends with the stream.
func (s *Stream) Context() context.Context { return s.ctx }

// Path is the method that was called.
func (s *Stream) Path() string { return s.path }

// Caller is the address that the client has given as its own, or empty. Nothing verifies it.
func (s *Stream) Caller() string { return s.caller }

// Close closes the connection and waits for the stream's goroutines.
func (s *Stream) Close() {
	s.fail(context.Canceled)
	s.group.Wait()
}

// fail ends the stream for a reason, unless it has ended.
func (s *Stream) fail(err error) {
	s.end(err)
	_ = s.conn.Close()
}

// end ends the stream with an error. It makes Send fail before Receive does, so that a caller who has seen the end
// cannot send any more.
func (s *Stream) end(err error) {
	s.cancel(err)
	s.finish(context.Cause(s.ctx))
}

// finish records the error that Receive returns after the last message.
func (s *Stream) finish(err error) {
	s.mu.Lock()
	s.mu.end = cmp.Or(s.mu.end, err)
	s.mu.Unlock()
	clock.Wake(s.came)
}

// countingReader counts the reads that brought something.
type countingReader struct {
	io.Reader
	moved *atomic.Int64
}

func (c countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if n > 0 {
		c.moved.Add(1)
	}
	return n, err
}

// keepAlive pings an idle connection, and fails it if there is no response. It never blocks on the connection,
// which may be stuck in either direction.
func (s *Stream) keepAlive() {
	last, asked := int64(-1), false
	timer := time.NewTimer(pingAfter)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-s.ctx.Done():
			return
		}
		next := pingAfter
		switch now := s.moved.Load(); {
		case now != last:
			last, asked = now, false
		case asked:
			s.fail(param.Errorf(param.Retryable, "no response from the peer for %v", pingAfter+pingTimeout))
			return
		default:
			asked, next = true, pingTimeout
			// If the control queue is full, the ping goes unanswered and the timeout ends the stream.
			_ = s.queueControl(appendFrameHeader(nil, 8, framePing, 0, 0), make([]byte, 8))
		}
		timer.Reset(next)
	}
}

// connError marks a connection error as retryable.
func connError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return param.Errorf(param.Retryable, "the peer closed the connection")
	}
	return param.Errorf(param.Retryable, "the connection broke: %w", err)
}
