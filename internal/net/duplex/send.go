package duplex

import (
	"encoding/binary"
	"io"
	"net"
	"time"

	"parley/internal/net/wire"
)

// Send writes a message without copying it, and blocks on flow control. io.EOF means that the stream has ended: Receive
// says how.
func (s *Stream) Send(f *wire.Frame) error {
	segments, err := f.Encode()
	if err != nil {
		return err
	}
	defer func() {
		for _, x := range segments {
			x.Home.Put(x.Data)
		}
	}()
	left := f.Size() + prefixBytes
	binary.BigEndian.PutUint32(s.before[1:], uint32(f.Size()))
	s.pieces = append(s.pieces[:0], s.before[:])
	for _, x := range segments {
		s.pieces = append(s.pieces, *x.Data)
	}
	for rest := s.pieces; left > 0; {
		n, err := s.awaitWindow(left)
		if err != nil {
			return err
		}
		if rest, err = s.write(rest, n); err != nil {
			return err
		}
		left -= n
	}
	clear(s.pieces)
	return nil
}

// awaitWindow waits for the send window to open, and reserves up to n bytes of it.
func (s *Stream) awaitWindow(n int) (int, error) {
	for {
		s.mu.Lock()
		n := min(n, s.mu.credit, s.mu.all, s.mu.largest, frameBytes)
		if n > 0 {
			s.mu.credit -= n
			s.mu.all -= n
		}
		s.mu.Unlock()
		if s.ctx.Err() != nil {
			return 0, io.EOF
		}
		if n > 0 {
			return n, nil
		}
		select {
		case <-s.room:
		case <-s.ctx.Done():
		}
	}
}

// write writes the first n bytes of pieces as a frame of data and returns the rest.
func (s *Stream) write(pieces [][]byte, n int) ([][]byte, error) {
	w := &s.writing
	w.Lock()
	defer w.Unlock()
	w.vector = append(w.vector[:0], appendFrameHeader(w.head[:0], n, frameData, 0, callStreamID))
	for n > 0 {
		k := min(n, len(pieces[0]))
		w.vector = append(w.vector, pieces[0][:k])
		n -= k
		if pieces[0] = pieces[0][k:]; len(pieces[0]) == 0 {
			pieces = pieces[1:]
		}
	}
	if err := s.writeVector(); err != nil {
		s.fail(connError(err))
		return nil, io.EOF
	}
	s.moved.Add(1)
	return pieces, nil
}

// writeVector writes the pieces of a frame as one.
func (s *Stream) writeVector() error {
	w := &s.writing
	if c, ok := s.conn.(interface{ WriteBuffers(net.Buffers) error }); ok { // an encrypted connection
		return c.WriteBuffers(w.vector)
	}
	w.out = w.vector // WriteTo uses it up
	_, err := w.out.WriteTo(s.conn)
	return err
}

// writeControlLoop writes the queued control frames until the stream ends.
func (s *Stream) writeControlLoop() {
	for {
		select {
		case <-s.reply:
		case <-s.ctx.Done():
			return
		}
		if err := s.flush(nil); err != nil {
			s.fail(connError(err))
		}
	}
}

// flush writes the queued control frames, and then the stream's final frames in last, if any.
func (s *Stream) flush(last []byte) error {
	w := &s.writing
	w.Lock()
	defer w.Unlock()
	s.mu.Lock()
	w.replies, s.mu.replies = s.mu.replies, w.replies[:0]
	s.mu.Unlock()
	b := append(w.replies, last...)
	if w.closed || len(b) == 0 {
		return nil
	}
	w.closed = last != nil
	_, err := s.conn.Write(b)
	return err
}

// CloseSend says that no message follows.
func (s *Stream) CloseSend() {
	s.writing.Lock()
	defer s.writing.Unlock()
	if _, err := s.conn.Write(appendFrameHeader(nil, 0, frameData, flagEnd, callStreamID)); err != nil {
		s.fail(connError(err))
	}
}

// Finish sends a server's status, waits up to linger for the client to close, and closes the stream.
func (s *Stream) Finish(end Status) {
	block := s.hpack.trailers(end)
	b := append(appendFrameHeader(nil, len(block), frameHeaders, flagEnd|flagEndHeaders, callStreamID), block...)
	b = binary.BigEndian.AppendUint32(appendFrameHeader(b, 4, frameReset, 0, callStreamID), 0) // the client need not end its part
	b = append(appendFrameHeader(b, 8, frameGoAway, 0, 0), 0, 0, 0, callStreamID, 0, 0, 0, 0)
	late := time.AfterFunc(linger, func() { s.fail(io.EOF) })
	defer late.Stop()
	_ = s.flush(b) // a client that does not get it sees the connection end
	if c, ok := s.conn.(interface{ CloseWrite() error }); ok {
		_ = c.CloseWrite() // Close could discard what the client has not read
	}
	s.finish(io.EOF)
	s.group.Wait()
}
