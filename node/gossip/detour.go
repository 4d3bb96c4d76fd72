package gossip

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"parley/internal/net/dial"
)

// detours lets gossip reach a node at the other addresses of its host name. memberlist knows one IP address for each
// member, and that may be of a family which does not get through, while calls by name use the other one.
//
// When a UDP probe fails, memberlist repeats it over TCP. So TCP finds the address that works, and UDP follows it.
type detours struct {
	resolver *dial.Resolver
	members  func() []Member

	mu struct {
		sync.Mutex
		seeds []Seed            // of the last attempt to join
		via   map[string]string // by gossip address: the other address that has accepted the last connection
	}
}

func newDetours(resolver *dial.Resolver, members func() []Member) *detours {
	d := &detours{resolver: resolver, members: members}
	d.mu.via = map[string]string{}
	return d
}

func (d *detours) setSeeds(seeds []Seed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.seeds = seeds
}

// bindOf returns the bind address of the node with a gossip address, or "".
func (d *detours) bindOf(gossip string) string {
	for _, m := range d.members() {
		if m.Gossip == gossip {
			return m.Bind
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.mu.seeds {
		if s.Gossip == gossip {
			return s.Bind
		}
	}
	return ""
}

// connect opens a TCP connection to a gossip address, or else to its port at the node's host name.
func (d *detours) connect(ctx context.Context, gossip string, timeout time.Duration) (net.Conn, error) {
	addresses := []string{gossip}
	name, _, _ := net.SplitHostPort(d.bindOf(gossip))
	announced, err := netip.ParseAddrPort(gossip)
	if err == nil && dial.IsName(name) {
		addresses = append(addresses, net.JoinHostPort(name, strconv.Itoa(int(announced.Port()))))
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	connect := func(ctx context.Context, address string) (net.Conn, error) {
		return d.resolver.Connect(ctx, address, timeout)
	}
	conn, err := dial.First(ctx, addresses, connect, func(spare net.Conn) { _ = spare.Close() })
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.mu.via, gossip)
	if err == nil && conn.RemoteAddr().String() != gossip {
		d.mu.via[gossip] = conn.RemoteAddr().String()
	}
	return conn, err
}

// destination returns where to send the packets for a gossip address.
func (d *detours) destination(gossip string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(d.mu.via[gossip], gossip)
}
