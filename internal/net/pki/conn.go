package pki

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"net"
	"sync"
)

const (
	// recordBytes is the maximum plaintext size of a TLS record.
	recordBytes = 16 << 10
	// batchBytes is the size of a write. One system call per record would be too slow.
	batchBytes = 128 << 10
)

// secureConn is a TLS connection that sends each Write in as few records and system calls as possible.
type secureConn struct {
	*tls.Conn
	batch *batchingConn

	mu    sync.Mutex
	plain *bufio.Writer // on Conn
}

// newSecureConn wraps a connection whose handshake is complete.
func newSecureConn(c *tls.Conn) *secureConn {
	return &secureConn{Conn: c, batch: c.NetConn().(*batchingConn), plain: bufio.NewWriterSize(c, recordBytes)}
}

// Write implements net.Conn.
func (c *secureConn) Write(b []byte) (int, error) {
	if err := c.WriteBuffers(net.Buffers{b}); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteBuffers writes several pieces as one.
func (c *secureConn) WriteBuffers(pieces net.Buffers) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.batch.hold()
	for _, b := range pieces {
		_, _ = c.plain.Write(b) // Flush has the error
	}
	err := c.plain.Flush()
	return cmp.Or(err, c.batch.release())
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
