package pki

import (
	"cmp"
	"crypto/tls"
	"net"
	"sync"
)

// batchBytes is the size of a write. One system call per TLS record of 16 KB would be too slow.
const batchBytes = 128 << 10

// secureConn is a TLS connection that sends each Write in as few records and system calls as possible.
type secureConn struct {
	*tls.Conn
	batch *batchingConn

	mu sync.Mutex // held by Write
}

// newSecureConn wraps a connection whose handshake is complete.
func newSecureConn(c *tls.Conn) *secureConn {
	return &secureConn{Conn: c, batch: c.NetConn().(*batchingConn)}
}

// Write implements net.Conn.
func (c *secureConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.batch.hold()
	_, err := c.Conn.Write(b)
	if err := cmp.Or(err, c.batch.release()); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Close skips TLS's close_notify, which blocks for up to 5 s if the peer does not read. The protocols above mark their own end.
func (c *secureConn) Close() error { return c.batch.Close() }

// batchingConn is the connection below TLS. Between hold and release it batches records into large writes.
type batchingConn struct {
	net.Conn

	mu   sync.Mutex
	held bool
	out  []byte
}

func newBatchingConn(conn net.Conn) *batchingConn { return &batchingConn{Conn: conn} }

// Write implements net.Conn.
func (l *batchingConn) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.out = append(l.out, b...)
	if l.held && len(l.out) < batchBytes {
		return len(b), nil
	}
	return len(b), l.flush()
}

// hold buffers writes, up to batchBytes at a time, until release.
func (l *batchingConn) hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = true
}

func (l *batchingConn) release() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held = false
	return l.flush()
}

// flush writes the buffer. The caller holds the lock.
func (l *batchingConn) flush() error {
	if len(l.out) == 0 {
		return nil
	}
	_, err := l.Conn.Write(l.out)
	l.out = l.out[:0]
	return err
}
