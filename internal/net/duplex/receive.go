package duplex

import (
	"encoding/binary"
	"errors"
	"io"

	"parley/internal/net/wire"
	"parley/internal/param"
	"parley/internal/process/clock"
)

// Receive waits for the next message and stores it in f. After the last one, each call returns how the stream ended.
func (s *Stream) Receive(f *wire.Frame) error {
	for {
		b, end := s.dequeue()
		if b != nil {
			f.Take(b)
			return nil
		}
		if end != nil {
			return end
		}
		<-s.came
	}
}

// dequeue returns the next message or, if there is none, the stream's end.
func (s *Stream) dequeue() (*wire.Body, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.taken == len(s.mu.queue) {
		return nil, s.mu.end
	}
	b := s.mu.queue[s.mu.taken]
	s.mu.queue[s.mu.taken] = nil
	s.mu.taken++
	s.mu.held -= b.Size()
	s.grantLocked(0)
	return b, nil
}

// grantLocked returns n bytes to the peer's window. Updates are batched, and withheld while the receive queue is full.
func (s *Stream) grantLocked(n int) {
	s.mu.owed += n
	if s.mu.owed < windowUpdateBytes || s.mu.held > maxQueuedBytes {
		return
	}
	s.mu.granted += s.mu.owed
	s.queueControlLocked(appendWindow(appendWindow(nil, 0, s.mu.owed), callStreamID, s.mu.owed))
	s.mu.owed = 0
}

// read reads frames until the stream ends, and returns why.
func (s *Stream) read() error {
	for {
		if err := s.handleNext(); err != nil {
			return err
		}
	}
}

// handleNext reads and handles a frame. An error ends the connection.
func (s *Stream) handleNext() error {
	f, err := s.readFrameHeader()
	if err != nil {
		return err
	}
	switch f.kind {
	case frameData:
		return s.data(f)
	case frameHeaders:
		return s.headers(f)
	case frameSettings:
		return s.settings(f)
	case frameWindow:
		return s.handleWindowUpdate(f)
	case framePing:
		b, err := s.readFixedPayload(f, 8)
		if err == nil && f.flags&flagEnd == 0 {
			err = s.queueControl(appendFrameHeader(nil, 8, framePing, flagEnd, 0), b)
		}
		return err
	case frameReset:
		b, err := s.readFixedPayload(f, 4)
		if err != nil || f.stream != callStreamID || len(b) < 4 {
			return err
		}
		return param.Errorf(param.Retryable, "the peer reset the stream (HTTP/2 code %d)", binary.BigEndian.Uint32(b))
	case framePush, frameContinuation:
		return param.Errorf(param.Invalid, "unexpected HTTP/2 frame of type %d", f.kind)
	case frameGoAway:
		b, err := s.payload(f)
		if err == nil && (len(b) < 8 || binary.BigEndian.Uint32(b) < callStreamID || binary.BigEndian.Uint32(b[4:]) != 0) {
			err = param.Errorf(param.Retryable, "the peer is closing the connection: %.200q", b)
		}
		return err // a graceful GOAWAY lets the stream continue
	}
	_, err = s.payload(f) // other frame types are ignored
	return err
}

// data reads a DATA frame, which may hold part of a message or several.
func (s *Stream) data(f frameHeader) error {
	if f.stream != callStreamID {
		return param.Errorf(param.Invalid, "data on stream %d, which is not open", f.stream)
	}
	if err := s.consumeWindow(f.size); err != nil {
		return err
	}
	n, padding := f.size, 0
	if f.flags&flagPadded != 0 {
		b, err := s.in.ReadByte()
		if err != nil {
			return connError(err)
		}
		if n, padding = n-1-int(b), int(b); n < 0 {
			return param.Errorf(param.Invalid, "HTTP/2 frame has more padding than payload")
		}
	}
	for n > 0 {
		k, err := s.readMessagePart(n)
		if err != nil {
			return err
		}
		n -= k
	}
	if _, err := s.in.Discard(padding); err != nil {
		return connError(err)
	}
	switch {
	case f.flags&flagEnd == 0:
		return nil
	case s.server:
		return s.handleEndStream(io.EOF)
	}
	return param.Errorf(param.Retryable, "the server ended the stream without a status")
}

// consumeWindow subtracts n bytes from the receive window.
func (s *Stream) consumeWindow(n int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.window += s.mu.granted - n
	s.mu.granted = 0
	if s.window < 0 {
		return param.Errorf(param.Invalid, "the peer sent %d bytes more than its flow-control window allows", -s.window)
	}
	s.grantLocked(n)
	return nil
}

// readMessagePart reads some of n bytes of messages.
func (s *Stream) readMessagePart(n int) (int, error) {
	if s.body == nil {
		k := min(n, prefixBytes-len(s.prefix))
		at := len(s.prefix)
		s.prefix = s.prefix[:at+k]
		if _, err := io.ReadFull(s.in, s.prefix[at:]); err != nil {
			return 0, connError(err)
		}
		if len(s.prefix) < prefixBytes {
			return k, nil
		}
		return k, s.begin()
	}
	p := s.body.Next()
	k, err := s.in.Read(p[:min(n, len(p))])
	if err != nil {
		return 0, connError(err)
	}
	s.body.Add(k)
	if len(s.body.Next()) == 0 {
		return k, s.enqueue()
	}
	return k, nil
}

// prefixBytes is the size of gRPC's message prefix: a compression flag and the length.
const prefixBytes = 5

func (s *Stream) begin() (err error) {
	if s.prefix[0] != 0 {
		return param.Errorf(param.Invalid, "unsupported compressed gRPC message")
	}
	s.body, err = wire.NewBody(int(binary.BigEndian.Uint32(s.prefix[1:])))
	s.prefix = s.prefix[:0]
	return err
}

func (s *Stream) enqueue() error {
	b := s.body
	s.body = nil
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.end != nil {
		b.Release()
		return nil
	}
	if s.mu.taken > len(s.mu.queue)/2 { // reuse the consumed slots
		s.mu.queue = s.mu.queue[:copy(s.mu.queue, s.mu.queue[s.mu.taken:])]
		s.mu.taken = 0
	}
	if s.mu.queue = append(s.mu.queue, b); len(s.mu.queue)-s.mu.taken > maxQueuedMessages {
		return param.Errorf(param.Invalid, "more than %d received messages are queued", maxQueuedMessages)
	}
	s.mu.held += b.Size()
	clock.Wake(s.came)
	return nil
}

// handleEndStream handles END_STREAM. A server may still send. On a client, the returned error closes the connection.
func (s *Stream) handleEndStream(end error) error {
	if s.body != nil || len(s.prefix) > 0 {
		return param.Errorf(param.Corrupt, "the stream ended in the middle of a message")
	}
	if !s.server {
		return end
	}
	s.finish(end)
	return nil
}

func (s *Stream) settings(f frameHeader) error {
	b, err := s.readFixedPayload(f, 6)
	if err != nil || f.flags&flagEnd != 0 {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for ; len(b) > 0; b = b[6:] {
		switch value := int(binary.BigEndian.Uint32(b[2:])); binary.BigEndian.Uint16(b) {
		case settingWindow:
			if value > maxWindow {
				return param.Errorf(param.Invalid, "invalid flow-control window of %d bytes", value)
			}
			s.mu.credit += value - s.mu.initial
			s.mu.initial = value
		case settingFrame:
			if value < initialFrameSize || value >= 1<<24 {
				return param.Errorf(param.Invalid, "invalid maximum frame size of %d bytes", value)
			}
			s.mu.largest = value
		}
	}
	s.mu.greeted = true
	clock.Wake(s.room)
	return s.queueControlLocked(appendFrameHeader(nil, 0, frameSettings, flagEnd, 0))
}

func (s *Stream) handleWindowUpdate(f frameHeader) error {
	b, err := s.readFixedPayload(f, 4)
	if err != nil {
		return err
	}
	if len(b) < 4 {
		return param.Errorf(param.Invalid, "empty HTTP/2 window update")
	}
	n := int(binary.BigEndian.Uint32(b) &^ (1 << 31))
	s.mu.Lock()
	defer s.mu.Unlock()
	switch f.stream {
	case 0:
		s.mu.all += n
	case callStreamID:
		s.mu.credit += n
	}
	if n == 0 || max(s.mu.all, s.mu.credit) > maxWindow {
		return param.Errorf(param.Invalid, "invalid HTTP/2 window update of %d bytes", n)
	}
	clock.Wake(s.room)
	return nil
}

// maxControlBytes bounds the queue of control frames for a peer that does not read.
const maxControlBytes = 64 << 10

var errFlood = errors.New("the peer sends control frames without reading the responses")

// queueControl queues a control frame without blocking.
func (s *Stream) queueControl(pieces ...[]byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queueControlLocked(pieces...)
}

func (s *Stream) queueControlLocked(pieces ...[]byte) error {
	for _, p := range pieces {
		s.mu.replies = append(s.mu.replies, p...)
	}
	clock.Wake(s.reply)
	if len(s.mu.replies) > maxControlBytes {
		return param.Errorf(param.Invalid, "%w", errFlood)
	}
	return nil
}
