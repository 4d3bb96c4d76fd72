package agent

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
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

const (
	// peerTimeout is how long a request to another node waits without a byte from that node. It is below the time after
	// which a worker counts as stuck.
	peerTimeout = 10 * time.Second
	// slowPeerTimeout bounds the request even if bytes keep arriving, since they may belong to other calls.
	slowPeerTimeout = 2 * time.Minute
)

var errPeerSilent = param.Errorf(param.Retryable, "no response for %v", peerTimeout)

// callPeer runs a request to the node at an address. On a saturated link the response may take long, and asking again
// would only add to the load. So the request goes on while bytes arrive from there. progress counts the seconds for
// which it has done so, and may be nil.
func callPeer[Reply any](ctx context.Context, silence func(address string) (time.Duration, bool), address string,
	progress *atomic.Uint64, call func(context.Context) (Reply, error)) (Reply, error) {
	ctx, stop := context.WithTimeout(ctx, slowPeerTimeout)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for pause := peerTimeout; clock.Sleep(ctx, pause); pause = time.Second {
			if s, ok := silence(address); !ok || s >= peerTimeout {
				cancel(errPeerSilent)
			} else if progress != nil {
				progress.Add(1)
			}
		}
	}()
	reply, err := call(ctx)
	if err != nil && context.Cause(ctx) == errPeerSilent {
		return reply, errPeerSilent
	}
	return reply, err
}
