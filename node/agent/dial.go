package agent

import (
	"sync"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
)

// dialer shares connections: one for each address and class.
type dialer struct {
	network rpc.Network
	mu      sync.Mutex
	conns   map[dialTarget]rpc.Conn
}

type dialTarget struct {
	address string
	class   rpc.Class
}

func (d *dialer) dial(address string, class rpc.Class) (rpc.Conn, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := dialTarget{address, class}
	if c := d.conns[t]; c != nil {
		return c, nil
	}
	c, err := d.network.Dial(address, class)
	if err == nil {
		d.conns[t] = c
	}
	return c, err
}

// drop closes a connection, so that the next call of dial makes a new one.
func (d *dialer) drop(address string, class rpc.Class) {
	d.mu.Lock()
	defer d.mu.Unlock()
	t := dialTarget{address, class}
	if c := d.conns[t]; c != nil {
		c.Close()
		delete(d.conns, t)
	}
}

func (d *dialer) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.conns {
		c.Close()
	}
	clear(d.conns)
}

// data returns the connection to a node for parameters and rows.
func (d *dialer) data(address string) (grpc.ClientConnInterface, error) {
	return d.dial(address, rpc.Data)
}
