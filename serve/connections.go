package serve

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// connectionLimiter limits the number of open connections. It never rejects a new one, because clients that leave theirs
// open would lock everyone else out. Instead it closes the longest-idle connection. Connections that have not
// completed a request are in a separate list, so that a flood of them evicts only its own kind.
type connectionLimiter struct {
	most    int
	metrics *metrics
	mu      struct {
		sync.Mutex
		fresh, proven list.List // of net.Conn, longest-idle first
		places        map[net.Conn]listPosition
	}
}

type listPosition struct {
	in *list.List
	at *list.Element
}

func newConnectionLimiter(most int, m *metrics) *connectionLimiter {
	c := &connectionLimiter{most: most, metrics: m}
	c.mu.places = map[net.Conn]listPosition{}
	return c
}

// changed is the callback for http.Server.ConnState.
func (c *connectionLimiter) changed(conn net.Conn, state http.ConnState) {
	displaced := c.update(conn, state)
	if secured, ok := displaced.(*tls.Conn); ok {
		displaced = secured.NetConn() // closing the TLS layer could block on its close_notify
	}
	if displaced != nil {
		displaced.Close()
		c.metrics.displaced.Inc()
	}
}

// update records a state change, and returns the connection to evict, if any.
func (c *connectionLimiter) update(conn net.Conn, state http.ConnState) (displaced net.Conn) {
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

func (c *connectionLimiter) addLocked(conn net.Conn, to *list.List) {
	c.mu.places[conn] = listPosition{to, to.PushBack(conn)}
	c.metrics.connections.Inc()
}

func (c *connectionLimiter) removeLocked(conn net.Conn) {
	p := c.mu.places[conn]
	p.in.Remove(p.at)
	delete(c.mu.places, conn)
	c.metrics.connections.Dec()
}
