package rpc

import (
	"net"
	"slices"
	"sync"
	"time"
)

// Hearing tells when a node last received a byte from each other node, on its connections for Data. That is a sign of
// life which gets through a saturated link, where heartbeats may not (docs/adr/0004-membership.md).
//
// The kernel keeps that time for each socket, so the data path pays nothing for it. Only Linux reports it: elsewhere no
// node is ever heard. A Hearing is safe for concurrent use, and a nil one hears nothing.
type Hearing struct {
	mu    sync.Mutex
	self  string
	conns map[string][]net.Conn // TCP connections, by the address at which their peer listens
}

// SetAddress sets the address at which this node listens. It tells that to the servers of its pulls and pushes, which
// otherwise could not know whom they hear.
func (h *Hearing) SetAddress(self string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.self = self
}

func (h *Hearing) address() string {
	if h == nil {
		return ""
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.self
}

// add watches a connection with the node at an address, until it is closed.
func (h *Hearing) add(address string, conn net.Conn) {
	if h == nil || address == "" {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.conns == nil {
		h.conns = map[string][]net.Conn{}
	}
	for peer, conns := range h.conns {
		h.conns[peer] = slices.DeleteFunc(conns, isClosed)
		if len(h.conns[peer]) == 0 {
			delete(h.conns, peer)
		}
	}
	h.conns[address] = append(h.conns[address], conn)
}

// Silence returns the time since the last byte from the node at an address. ok is false if no open connection has
// received any.
func (h *Hearing) Silence(address string) (silence time.Duration, ok bool) {
	if h == nil {
		return 0, false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, conn := range h.conns[address] {
		if s, heard := socketSilence(conn); heard && (!ok || s < silence) {
			silence, ok = s, true
		}
	}
	return silence, ok
}

func isClosed(conn net.Conn) bool { return !withSocket(conn, func(int) {}) }

// withSocket calls use with the descriptor of a connection, and reports whether that is an open socket.
func withSocket(conn net.Conn, use func(fd int)) bool {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return false
	}
	raw, err := tcp.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) { use(int(fd)) }) == nil
}
