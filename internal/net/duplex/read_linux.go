package duplex

import (
	"io"
	"net"
	"syscall"
)

// lowWaterReader reads from a TCP connection with SO_RCVLOWAT, so that it wakes up only when most of the
// requested bytes have arrived: a wake-up per packet costs more than the copy.
type lowWaterReader struct {
	raw     syscall.RawConn
	attempt func(fd uintptr) bool // the method value try, stored to avoid an allocation
	p       []byte
	n       int
	err     error
	low     int // the current SO_RCVLOWAT
}

// newSocketReader returns a reader of conn that fills large buffers, and returns what is available for small ones.
func newSocketReader(conn net.Conn) io.Reader {
	tcp, ok := conn.(syscall.Conn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	s := &lowWaterReader{raw: raw, low: 1}
	s.attempt = s.try
	return s
}

func (s *lowWaterReader) Read(p []byte) (int, error) {
	s.p, s.n, s.err = p, 0, nil
	if err := s.raw.Read(s.attempt); err != nil {
		return s.n, err
	}
	if s.n == 0 && s.err == nil {
		return 0, io.EOF
	}
	return s.n, s.err
}

// try reads the available bytes without blocking. It returns false if Read must wait for more.
func (s *lowWaterReader) try(fd uintptr) bool {
	for s.n < len(s.p) {
		n, err := syscall.Read(int(fd), s.p[s.n:])
		switch {
		case err == syscall.EINTR:
		case err == syscall.EAGAIN:
			s.wakeAt(fd, len(s.p)-s.n)
			return false
		case err != nil:
			s.err = err
			return true
		case n == 0:
			return true
		case len(s.p) <= bufferBytes: // another call would only find that nothing more has arrived
			s.n = n
			return true
		default:
			s.n += n
		}
	}
	return true
}

func (s *lowWaterReader) wakeAt(fd uintptr, n int) {
	if len(s.p) <= bufferBytes {
		n = 1
	}
	if n != s.low && syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, n) == nil {
		s.low = n
	}
}
