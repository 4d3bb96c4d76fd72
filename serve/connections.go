package serve

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// connections keeps the number of connections within a limit. A new one is never refused, since those who
// leave theirs open would lock all others out. Instead the one that has been silent for longest is closed.
// Connections that never had an answer are counted apart, so a flood of them displaces only its own kind.
type connections struct {
	most    int
	metrics *metrics
	mu      struct {
		sync.Mutex
		fresh, proven list.List // of net.Conn, the most silent one first
		places        map[net.Conn]place
	}
}

// place is where a connection stands.
type place struct {
	in *list.List
	at *list.Element
}

func newConnections(most int, m *metrics) *connections {
	c := &connections{most: most, metrics: m}
	c.mu.places = map[net.Conn]place{}
	return c
}

// changed is for http.Server.ConnState.
func (c *connections) changed(conn net.Conn, state http.ConnState) {
	displaced := c.note(conn, state)
	if secured, ok := displaced.(*tls.Conn); ok {
		displaced = secured.NetConn() // TLS would wait to say goodbye
	}
	if displaced != nil {
		displaced.Close()
		c.metrics.displaced.Inc()
	}
}

// note returns the connection that has to make room, if any.
func (c *connections) note(conn net.Conn, state http.ConnState) (displaced net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch p, known := c.mu.places[conn]; {
	case state == http.StateNew:
		if len(c.mu.places) >= c.most {
			longer := &c.mu.fresh
			if c.mu.proven.Len() > longer.Len() {
				longer = &c.mu.proven
			}
			displaced = longer.Front().Value.(net.Conn)
			c.removeLocked(displaced)
		}
		c.addLocked(conn, &c.mu.fresh)
	case !known:
	case state == http.StateClosed:
		c.removeLocked(conn)
	case state == http.StateIdle && p.in == &c.mu.fresh:
		c.removeLocked(conn)
		c.addLocked(conn, &c.mu.proven)
	default:
		p.in.MoveToBack(p.at)
	}
	return displaced
}

func (c *connections) addLocked(conn net.Conn, to *list.List) {
	c.mu.places[conn] = place{to, to.PushBack(conn)}
	c.metrics.connections.Inc()
}

func (c *connections) removeLocked(conn net.Conn) {
	p := c.mu.places[conn]
	p.in.Remove(p.at)
	delete(c.mu.places, conn)
	c.metrics.connections.Dec()
}
