package launch

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/yamux"
	"golang.org/x/sync/errgroup"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/report/display"
	"parley/node/client"
)

// concurrentLogins stays below the ten logins at a time that a jump host allows by default.
const concurrentLogins = 8

// hostCluster is a Cluster whose members are started by ssh. All traffic of the command goes through ssh.
type hostCluster struct {
	process  Process
	settings Settings
	lost     func(error)
	hosts    []*host
	closing  atomic.Bool
}

// host is the command's connection to one member.
type host struct {
	name     string
	shell    *shell
	session  *yamux.Session
	control  net.Conn
	messages *json.Decoder // from control
	hostGreeting
	hostReport
}

// Hosts returns a cluster of hosts from ParseHosts, which Connect starts. lost is called if the first host is lost, since
// no job continues without it.
func Hosts(names []string, p Process, s Settings, lost func(error)) Cluster {
	c := &hostCluster{process: p, settings: s, lost: lost}
	for _, name := range names {
		c.hosts = append(c.hosts, &host{name: name})
	}
	return c
}

// Connect implements Cluster. It can be called once.
func (c *hostCluster) Connect(ctx context.Context) (*client.Client, error) {
	program, err := openProgram(c.process.Version)
	if err != nil {
		return nil, fmt.Errorf("cannot read this program to copy it to the hosts: %w", err)
	}
	defer program.Close()
	if err := each(ctx, c.hosts, func(ctx context.Context, h *host) error { return c.greet(ctx, h, program) }); err != nil {
		return nil, err
	}
	first, order := c.hosts[0], hostOrder{Settings: c.settings, Secret: rand.Text(), Toward: c.meetingPoint()}
	derive := sync.OnceValues(func() (*pki.Authority, error) { return pki.Derive(order.Secret, "") })
	go derive() // while the hosts do the same
	if err := c.start(ctx, first, order); err != nil {
		return nil, err
	}
	others := order
	others.First = first.Address
	others.Toward, _, _ = net.SplitHostPort(first.Address)
	if err := each(ctx, c.hosts[1:], func(ctx context.Context, h *host) error { return c.start(ctx, h, others) }); err != nil {
		return nil, err
	}
	ca, err := derive()
	if err != nil {
		return nil, err
	}
	network, err := adminNetwork(context.WithoutCancel(ctx), ca)
	if err != nil {
		return nil, err
	}
	network.Tunnel = c.dial
	var nodes []string
	for _, h := range c.hosts {
		nodes = append(nodes, h.Node)
	}
	return connectToAll(ctx, network, first.Address, c.settings.Within, c.process.Warn, func() []string { return nodes }, func(missing []int) error {
		var names []string
		for _, i := range missing {
			names = append(names, c.hosts[i].name)
		}
		return fmt.Errorf("%s did not join %s at %s. %s", display.Abbreviate(names, namesShown), first.name, first.Address, networkAdvice)
	})
}

// each calls a function for all hosts concurrently, until one call fails.
func each(ctx context.Context, hosts []*host, do func(context.Context, *host) error) error {
	group, inner := errgroup.WithContext(ctx)
	group.SetLimit(concurrentLogins)
	for _, h := range hosts {
		group.Go(func() error {
			if inner.Err() != nil {
				return nil
			}
			return do(inner, h)
		})
	}
	err := group.Wait()
	return cmp.Or(context.Cause(ctx), err)
}

// greet logs in to a host, starts ServeHost there, and receives its greeting.
func (c *hostCluster) greet(ctx context.Context, h *host, p *program) (err error) {
	if h.shell, err = openShell(h.name, c.settings.Within); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { h.shell.end(cancelGrace) })()
	if err := p.run(h.shell, c.process.Warn); err != nil {
		return err
	}
	if h.session, err = yamux.Client(h.shell, sessionConfig()); err != nil {
		return err
	}
	if h.control, err = h.session.Open(); err == nil {
		h.messages = json.NewDecoder(h.control)
		err = h.messages.Decode(&h.hostGreeting)
	}
	if err != nil {
		return h.shell.explain("start Parley", err)
	}
	return nil
}

// cancelGrace is how long a host has to clean up after a launch was cancelled. An ssh that is still connecting ignores
// the end of its input, and is killed after this time.
const cancelGrace = 500 * time.Millisecond

// meetingPoint returns the address toward which the first host should listen. That is the one at which ssh has reached
// it, unless ssh came by loopback, as for this machine itself or through a tunnel. Then it is another machine's address.
func (c *hostCluster) meetingPoint() string {
	first := c.hosts[0]
	for _, h := range c.hosts {
		if !rpc.IsLoopback(h.Reached) {
			return h.Reached
		}
		if h.Hostname != first.Hostname && h.Outer != "" {
			return h.Outer
		}
	}
	return first.Reached
}

// start has a host start its member, and watches the connection from then on.
func (c *hostCluster) start(ctx context.Context, h *host, order hostOrder) error {
	defer context.AfterFunc(ctx, func() { h.shell.end(cancelGrace) })()
	order.Name = h.name
	_ = h.control.SetDeadline(time.Now().Add(c.settings.Within + 2*dialTimeout))
	if err := cmp.Or(json.NewEncoder(h.control).Encode(order), h.messages.Decode(&h.hostReport)); err != nil {
		return cmp.Or(context.Cause(ctx), h.shell.explain("start a node", err))
	}
	_ = h.control.SetDeadline(time.Time{})
	h.shell.relayErrors(func(line string) {
		if !c.closing.Load() {
			c.process.Warn(h.name + ": " + line)
		}
	})
	go func() {
		<-h.session.CloseChan()
		switch {
		case c.closing.Load():
		case h == c.hosts[0]:
			c.lost(unreachable("the connection to %s has ended, and the job cannot continue without the first host", h.name))
		default:
			c.process.Warn("the connection to " + h.name + " has ended: the job continues on the other hosts")
		}
	}()
	return nil
}

// dial connects to the member at an address, through the ssh connection to its host.
func (c *hostCluster) dial(_ context.Context, address string) (net.Conn, error) {
	for _, h := range c.hosts {
		if at, err := netip.ParseAddrPort(address); err == nil && h.Address == address {
			stream, err := h.session.Open()
			if err != nil {
				return nil, fmt.Errorf("%s: %w", h.name, err)
			}
			return tunnel{stream, net.TCPAddrFromAddrPort(at)}, nil
		}
	}
	return nil, fmt.Errorf("no host has the address %s", address)
}

// tunnel is a stream of a session that behaves like a TCP connection to a member.
type tunnel struct {
	net.Conn
	member net.Addr
}

func (t tunnel) RemoteAddr() net.Addr { return t.member }

// Close also ends pending reads, which would otherwise wait for the other side to close.
func (t tunnel) Close() error {
	_ = t.SetDeadline(time.Now())
	return t.Conn.Close()
}

// Close implements Cluster. It returns when the hosts have cleaned up, or have had the time to.
func (c *hostCluster) Close(context.Context, Ending) {
	c.closing.Store(true)
	var group sync.WaitGroup
	for _, h := range c.hosts {
		if h.shell == nil {
			continue
		}
		group.Go(func() {
			grace := 2 * stopTimeout
			if h.Node != "" && h.session.IsClosed() {
				grace = cancelGrace
			} else if h.Node != "" {
				go h.control.Close() // it may block on a dead link
				select {
				case <-h.session.CloseChan():
				case <-time.After(grace):
					grace = 0
				}
			}
			h.shell.end(grace)
		})
	}
	group.Wait()
}
