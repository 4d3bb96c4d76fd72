package launch

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/yamux"
	"golang.org/x/sync/errgroup"

	"parley/internal/linalg/buffer"
	"parley/internal/net/pki"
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

	open, life  context.Context // open ends when Close is called, and life when that waits no longer
	close, end  context.CancelFunc
	maintained  bool // each host has a goroutine in maintainers
	maintainers sync.WaitGroup
	impatient   atomic.Bool // the command was interrupted, and does not wait for the end of an outage
}

// host is the command's connection to one member.
type host struct {
	name          string
	shell         *shell
	link          atomic.Pointer[link]
	node, address string      // of its member
	script        string      // attaches a new link
	gone          atomic.Bool // its member has ended or was given up
}

// Hosts returns a cluster of hosts from ParseHosts, which Connect starts. lost is called if the first host is lost, since
// no job continues without it.
func Hosts(names []string, p Process, s Settings, lost func(error)) Cluster {
	c := &hostCluster{process: p, settings: s, lost: lost}
	c.open, c.close = context.WithCancel(context.Background())
	c.life, c.end = context.WithCancel(context.Background())
	c.hosts = buffer.Map(names, func(name string) *host { return &host{name: name} })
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
	ca, err := c.startMembers(ctx)
	if err != nil {
		return nil, err
	}
	err = each(ctx, c.hosts, func(ctx context.Context, h *host) error {
		answer, err := c.ask(ctx, h, "prepare for reconnecting", request{Action: lingerAction})
		h.script = answer.Script
		return err
	})
	if err != nil {
		return nil, err
	}
	c.maintained = true
	for _, h := range c.hosts {
		c.maintainers.Go(func() { c.maintain(h) })
	}
	context.AfterFunc(ctx, func() { time.AfterFunc(patience, func() { c.impatient.Store(true) }) })
	return c.newClient(ctx, ca)
}

// newClient returns a client that uses the links, once all members have joined the first.
func (c *hostCluster) newClient(ctx context.Context, ca *pki.Authority) (*client.Client, error) {
	network, err := adminNetwork(context.WithoutCancel(ctx), ca)
	if err != nil {
		return nil, err
	}
	network.Tunnel = c.dial
	first := c.hosts[0]
	nodes := func() []string { return buffer.Map(c.hosts, func(h *host) string { return h.node }) }
	explain := func(missing []int) error {
		names := buffer.Map(missing, func(i int) string { return c.hosts[i].name })
		return fmt.Errorf("%s did not join %s at %s. %s",
			display.Abbreviate(names, namesShown), first.name, first.address, networkAdvice)
	}
	cl, err := connectToAll(ctx, network, first.address, c.settings.Within, c.process.Warn, nodes, explain)
	if err == nil {
		cl.Offline = c.offline
	}
	return cl, err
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

// greet logs in to a host, and starts ServeHost there.
func (c *hostCluster) greet(ctx context.Context, h *host, p *program) (err error) {
	if h.shell, err = openShell(h.name, c.settings.Within); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { h.shell.end(cancelGrace) })()
	if err := p.run(h.shell, c.settings, c.process.Warn); err != nil {
		return err
	}
	h.link.Store(newLink(yamux.Client, h.shell, h.shell, false))
	return nil
}

// cancelGrace is how long a host has to clean up after a launch was cancelled. An ssh that is still connecting ignores
// the end of its input, and is killed after this time.
const cancelGrace = 500 * time.Millisecond

// closeTimeout is how long the hosts have to clean up at the end, and to be reconnected for that.
const closeTimeout = 15 * time.Second

// ask sends a host a request of the launch's start. doing completes "cannot" in an error.
func (c *hostCluster) ask(ctx context.Context, h *host, doing string, r request) (reply, error) {
	limited, cancel := context.WithTimeout(ctx, c.settings.Within+2*dialTimeout)
	defer cancel()
	r.Settings, r.Name = c.settings, h.name
	answer, err := h.link.Load().call(limited, r)
	switch {
	case ctx.Err() != nil:
		return answer, context.Cause(ctx)
	case err != nil:
		return answer, h.shell.explain(doing, err)
	case answer.Error != "":
		return answer, fmt.Errorf("%s: cannot %s: %s", h.name, doing, answer.Error)
	}
	return answer, nil
}

// routeError says that one host does not reach another at the address that was tried.
type routeError struct{ error }

// startMembers tries the addresses of the first host in turn, until it and all the others reach each other.
func (c *hostCluster) startMembers(ctx context.Context) (*pki.Authority, error) {
	offer, err := c.ask(ctx, c.hosts[0], "start a node", request{Action: offerAction})
	if err != nil {
		return nil, err
	}
	var failures []string
	for _, address := range offer.Addresses {
		secret := rand.Text() // a new one keeps out the members of the last attempt
		derive := sync.OnceValues(func() (*pki.Authority, error) { return pki.Derive(secret, "") })
		go derive() // while the hosts do the same
		err := c.startAt(ctx, address, secret)
		if err == nil {
			return derive()
		}
		if !errors.As(err, new(routeError)) {
			return nil, err
		}
		failures = append(failures, err.Error())
	}
	return nil, fmt.Errorf("%s. %s", strings.Join(failures, "; "), networkAdvice)
}

// startAt starts the first member on an IP address, and each other one on its own address toward that.
func (c *hostCluster) startAt(ctx context.Context, address, secret string) error {
	start := func(ctx context.Context, h *host, first string) error {
		r := request{Action: startAction, Secret: secret, Address: address, First: first}
		answer, err := c.ask(ctx, h, "start a node", r)
		h.node, h.address = answer.Node, answer.Address
		return err
	}
	first := c.hosts[0]
	if err := start(ctx, first, ""); err != nil {
		return err
	}
	// Only ctx cancels a start: one that was abandoned could overtake that of the next attempt.
	return each(ctx, c.hosts[1:], func(attempt context.Context, h *host) error {
		if err := start(ctx, h, first.address); err != nil {
			return err
		}
		if err := c.checkRoute(attempt, h, first); err != nil {
			return err
		}
		return c.checkRoute(attempt, first, h)
	})
}

// checkRoute returns a routeError unless the member of one host reaches that of another.
func (c *hostCluster) checkRoute(ctx context.Context, from, to *host) (err error) {
	for range 2 { // a moment of overload or packet loss must not fail the launch
		var answer reply
		answer, err = c.ask(ctx, from, "reach "+to.name, request{Action: reachAction, Address: to.address})
		if answer.Error == "" {
			return err
		}
	}
	return routeError{err}
}

// dial connects to the member at an address, through the ssh connection to its host.
func (c *hostCluster) dial(_ context.Context, address string) (net.Conn, error) {
	for _, h := range c.hosts {
		if at, err := netip.ParseAddrPort(address); err == nil && h.address == address {
			stream, err := h.link.Load().send(request{Action: tunnelAction})
			if err != nil {
				return nil, fmt.Errorf("%s: %w", h.name, err)
			}
			return tunnel{stream, net.TCPAddrFromAddrPort(at)}, nil
		}
	}
	return nil, fmt.Errorf("no host has the address %s", address)
}

// tunnel is a stream of a link that behaves like a TCP connection to a member.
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
	c.close()
	defer time.AfterFunc(closeTimeout, c.end).Stop()
	for _, h := range c.hosts {
		if !c.maintained && h.shell != nil {
			c.maintainers.Go(func() { h.shell.end(closeTimeout) })
		}
	}
	c.maintainers.Wait()
}
