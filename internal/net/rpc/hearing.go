package rpc

import (
	"net"
	"slices"
	"sync"
	"time"
)

// minArrival is the number of bytes that must arrive at a socket between two inspections to be a sign of life. It is
// less than one full packet, and more than what a proxy sends on behalf of a dead node: answers to pings, and error
// pages.
const minArrival = 1 << 10

// Hearing tells when a node last received data from each other node, on its connections for Data. That is a sign of
// life which gets through a saturated link, where heartbeats may not (docs/adr/0004-membership.md).
//
// Each message of an Exchange counts. So do the packets of any call, since a large message may take seconds on such a
// link. The kernel notes these for each socket, so the data path pays nothing for them, but only Linux reports them.
//
// A Hearing is safe for concurrent use, and a nil one hears nothing.
type Hearing struct {
	mu    sync.Mutex
	self  string
	peers map[string]*heardPeer // by the address at which they listen
}

// heardPeer is a node with which this one has connections.
type heardPeer struct {
	sockets []*heardSocket
	last    time.Time // of the latest sign of life; zero if there was none
}

// heardSocket is a TCP connection.
type heardSocket struct {
	conn     net.Conn
	received uint64 // bytes, at the last inspection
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

// add watches a connection with the node at an address, until it is closed or remove is called.
func (h *Hearing) add(address string, conn net.Conn) (remove func()) {
	if h == nil || address == "" {
		return func() {}
	}
	socket := &heardSocket{conn: conn}
	socket.received, _ = socketArrivals(conn)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.peers == nil {
		h.peers = map[string]*heardPeer{}
	}
	for other := range h.peers {
		h.removeLocked(other, (*heardSocket).isClosed)
	}
	if h.peers[address] == nil {
		h.peers[address] = &heardPeer{}
	}
	h.peers[address].sockets = append(h.peers[address].sockets, socket)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.removeLocked(address, func(s *heardSocket) bool { return s == socket })
	}
}

// removeLocked stops watching some sockets of a node, and forgets the node with its last one.
func (h *Hearing) removeLocked(address string, matches func(*heardSocket) bool) {
	peer := h.peers[address]
	if peer == nil {
		return
	}
	peer.sockets = slices.DeleteFunc(peer.sockets, matches)
	if len(peer.sockets) == 0 {
		delete(h.peers, address)
	}
}

// noteMessage records that a message from the node at an address has just been received.
func (h *Hearing) noteMessage(address string) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if peer := h.peers[address]; peer != nil {
		peer.last = time.Now()
	}
}

// Silence returns the time since the last sign of life from the node at an address. ok is false if there was none, or
// if no connection with that node is open.
func (h *Hearing) Silence(address string) (silence time.Duration, ok bool) {
	if h == nil {
		return 0, false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeLocked(address, (*heardSocket).isClosed)
	peer := h.peers[address]
	if peer == nil {
		return 0, false
	}
	for _, socket := range peer.sockets {
		received, last := socketArrivals(socket.conn)
		if received >= socket.received+minArrival && last.After(peer.last) {
			peer.last = last
		}
		socket.received = received
	}
	if peer.last.IsZero() {
		return 0, false
	}
	return time.Since(peer.last), true
}

// Disconnect closes the watched connections with the node at an address, which ends their calls as unavailable.
func (h *Hearing) Disconnect(address string) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeLocked(address, func(s *heardSocket) bool {
		_ = s.conn.Close() // gRPC may have closed it already
		return true
	})
}

func (s *heardSocket) isClosed() bool { return !withSocket(s.conn, func(int) {}) }

// withSocket calls use with the descriptor of a connection, and reports whether that is an open socket.
func withSocket(conn net.Conn, use func(fd int)) bool {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return false
	}
	raw, err := tcp.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) { use(int(fd)) }) == nil
}
