package rpc

import (
	"io"
	"net"
	"os"
	"time"
)

// lingerTime is how long a connection that this side has closed waits for its peer to close too. A container runtime
// that forwards a port takes one second to do so.
const lingerTime = 3 * time.Second

// lingeringConn is an accepted connection that ends without a TCP reset.
//
// The kernel resets a connection if data is unread when its socket is closed, or arrives later. That is common: the
// peer's TLS close_notify is under way, or the rest of a request that was rejected. A reset can destroy the last
// response, and kubectl port-forward exits at the first one, which breaks all its other connections.
type lingeringConn struct{ *net.TCPConn }

// lingering wraps a TCP connection in a lingeringConn.
func lingering(conn net.Conn) net.Conn {
	if tcp, ok := conn.(*net.TCPConn); ok {
		return lingeringConn{tcp}
	}
	return conn
}

// Close sends the end of the stream, and interrupts pending reads and writes as usual. It does not wait: a duplicate
// of the descriptor keeps the socket open in the background.
func (c lingeringConn) Close() error {
	if socket, err := c.File(); err == nil {
		_ = c.CloseWrite() // if the connection is broken, discard returns at once
		go discard(socket)
	}
	return c.TCPConn.Close()
}

// discard reads from a socket until its peer closes it or lingerTime has passed, and then closes it.
func discard(socket *os.File) {
	defer socket.Close()
	if err := socket.SetReadDeadline(time.Now().Add(lingerTime)); err == nil {
		_, _ = io.Copy(io.Discard, socket)
	}
}

// LingeringListener makes the connections of a TCP listener end without a reset, as those of a Server do.
type LingeringListener struct{ net.Listener }

// Accept implements net.Listener.
func (l LingeringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return lingering(conn), err
}
