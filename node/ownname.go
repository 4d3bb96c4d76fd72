package node

// This file turns the host names in --bind, --gossip, --http and --advertise into IP addresses. A node listens at one,
// and gossip carries nothing else.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"parley/internal/net/dial"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/internal/process/clock"
)

const (
	// nameTimeout is how long a starting node retries a host name that it cannot do without.
	nameTimeout = time.Minute
	// nameInterval is the time between two lookups.
	nameInterval = time.Second
)

// Gossip says how a node finds others.
type Gossip struct {
	Bind      string   // host:port; empty: Bind's host and the next port
	Advertise string   // host that others dial; empty: Bind's
	Join      []string // bind addresses of some other nodes; a name may stand for several
	// Resolver looks up the names above; nil for dial.System.
	Resolver *dial.Resolver

	advertisedIP string // what ResolveHosts has chosen for a name in Advertise
}

func (g *Gossip) resolver() *dial.Resolver { return cmp.Or(g.Resolver, dial.System) }

// ResolveHosts chooses IP addresses for the names in g and in the node's bind address, and returns the address to
// listen on. Call it before New, unless all hosts but those in Join are IP addresses.
func (g *Gossip) ResolveHosts(ctx context.Context, bind string, logger *slog.Logger) (listen string, err error) {
	for _, address := range append([]string{bind, g.Bind, net.JoinHostPort(g.Advertise, "0")}, g.Join...) {
		g.resolver().Prefetch(address) // so that slow lookups overlap
	}
	m := g.machine(ctx)
	listen, err = g.resolveBind(ctx, m, "--bind", bind)
	if err != nil {
		return "", err
	}
	g.Bind, err = g.resolveBind(ctx, m, "--gossip", g.Bind)
	if err != nil {
		return "", err
	}
	host, _, err := net.SplitHostPort(cmp.Or(g.Bind, listen))
	if err != nil || !dial.IsName(g.Advertise) { // New rejects a malformed address
		return listen, nil
	}
	var ips []netip.Addr
	err = AwaitName(ctx, logger, func() (err error) {
		ips, err = g.resolver().Resolve(ctx, g.Advertise)
		return err
	})
	if err != nil {
		return "", param.Errorf(param.Invalid, "--advertise: %w", err)
	}
	bound, err := netip.ParseAddr(cmp.Or(host, "::"))
	if err != nil {
		return "", err
	}
	ip, err := m.advertised(g.Advertise, ips, bound.Unmap())
	if err != nil {
		return "", err
	}
	g.advertisedIP = ip.String()
	return listen, nil
}

// ResolveHTTP returns where to listen for an address of --http. It is like --bind, except that the node can do without
// that choice: it then leaves the name to the system, with a warning.
func (g *Gossip) ResolveHTTP(ctx context.Context, address string, logger *slog.Logger) string {
	listen, err := g.resolveBind(ctx, g.machine(ctx), "--http", address)
	if err != nil {
		logger.Warn("other machines may not reach the HTTP endpoint", "error", err)
		return address
	}
	return listen
}

// machine returns the description of this machine.
func (g *Gossip) machine(ctx context.Context) machine {
	return machine{isLocal: dial.IsLocal, own: dial.OwnAddresses, source: func() netip.Addr {
		source, _ := g.SourceToSeeds(ctx) // without a route, the machine must have only one address
		return source
	}}
}

// resolveBind replaces the name in an address to listen on.
func (g *Gossip) resolveBind(ctx context.Context, m machine, flag, bind string) (string, error) {
	name, port, err := net.SplitHostPort(bind)
	if err != nil || !dial.IsName(name) {
		return bind, nil
	}
	ips, err := g.resolver().Resolve(ctx, name)
	if err != nil {
		return "", param.Errorf(param.Invalid, "%s: %w", flag, err)
	}
	ip, err := m.listening(flag, name, ips)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(ip.String(), port), nil
}

// SourceToSeeds returns the IP address from which this machine reaches the nodes in Join. The address is invalid if
// they are all on loopback or have no route. The error is that of the lookups, if none of them has succeeded.
func (g *Gossip) SourceToSeeds(ctx context.Context) (netip.Addr, error) {
	for _, join := range g.Join {
		g.resolver().Prefetch(join) // so that slow lookups overlap
	}
	var unresolved []error
	for _, join := range g.Join {
		host, _, _ := net.SplitHostPort(join)
		source, err := g.resolver().Source(ctx, host)
		if err == nil && !source.IsLoopback() {
			return source, nil
		}
		if _, failed := errors.AsType[*dial.LookupError](err); failed && dial.IsName(host) {
			unresolved = append(unresolved, err)
		}
	}
	if len(unresolved) < len(g.Join) {
		return netip.Addr{}, nil
	}
	return netip.Addr{}, dial.Join(unresolved...)
}

// AwaitName repeats a lookup until it succeeds, since the name of a container may be published some seconds after its
// start. After a minute it returns the lookup's error.
func AwaitName(ctx context.Context, logger *slog.Logger, lookup func() error) error {
	began := time.Now()
	for first := true; ; first = false {
		err := lookup()
		if err == nil || ctx.Err() != nil || time.Since(began) >= nameTimeout {
			return err
		}
		if first {
			logger.Warn("waiting for a host name to resolve", "at_most", nameTimeout, "error", err)
		}
		clock.Sleep(ctx, nameInterval)
	}
}

// machine is what the choice of an address needs to know of the local network interfaces.
type machine struct {
	isLocal func(netip.Addr) bool
	own     func() []netip.Addr // those that other machines may reach, IPv4 first
	source  func() netip.Addr   // the one that reaches the seeds; invalid if none does
}

// listening chooses where to listen among the addresses of a name.
func (m machine) listening(flag, name string, ips []netip.Addr) (netip.Addr, error) {
	if dial.MeansThisMachine(name, ips) {
		return m.inPlaceOfLoopback(flag, name, ips)
	}
	for _, ip := range meaningful(ips) {
		if m.isLocal(ip) {
			return ip, nil
		}
	}
	return netip.Addr{}, param.Errorf(param.Invalid, "%s: %s resolves to %s, which is not this machine: correct the "+
		"name in /etc/hosts or DNS. Behind NAT, listen on 0.0.0.0 and give the name to --advertise",
		flag, name, listOfIPs(ips))
}

// advertised chooses what to announce for a name with some addresses. The node listens at bound, which may stand for
// all interfaces.
func (m machine) advertised(name string, ips []netip.Addr, bound netip.Addr) (netip.Addr, error) {
	if slices.Contains(ips, bound) {
		return bound, nil
	}
	if dial.AllLoopback(ips) {
		ownName := dial.MeansThisMachine(name, ips)
		switch {
		case bound.IsUnspecified() && (rpc.IsLoopback(name) || !ownName && len(m.own()) == 0):
			return meaningful(ips)[0], nil // the cluster is meant to stay on this machine
		case bound.IsUnspecified():
			return m.inPlaceOfLoopback("--advertise", name, ips)
		case ownName && !bound.IsLoopback():
			return bound, nil
		}
	}
	// An address of another machine is taken for that of a NAT or a proxy, which forwards to this one.
	usable := slices.DeleteFunc(meaningful(ips), func(ip netip.Addr) bool {
		return m.isLocal(ip) && !bound.IsUnspecified()
	})
	if len(usable) == 0 {
		return netip.Addr{}, param.Errorf(param.Invalid, "--advertise: %s resolves to %s, but this node listens only "+
			"on %s: change --bind, correct the name in /etc/hosts or DNS, or advertise an IP address",
			name, listOfIPs(ips), bound)
	}
	if len(usable) == 1 {
		return usable[0], nil
	}
	toward := bound
	if bound.IsUnspecified() {
		toward = m.source()
	}
	// Best is the address on the way to the seeds, then one of its family (without seeds IPv4), then a local one.
	rank := func(ip netip.Addr) int {
		switch {
		case ip == toward:
			return 0
		case ip.Is6() != toward.Is6():
			return 3
		case m.isLocal(ip):
			return 1
		}
		return 2
	}
	return slices.MinFunc(usable, func(a, b netip.Addr) int { return rank(a) - rank(b) }), nil
}

// inPlaceOfLoopback returns the address that other machines have for a name that resolves to loopback here. Among
// several interfaces it does not guess.
func (m machine) inPlaceOfLoopback(flag, name string, ips []netip.Addr) (netip.Addr, error) {
	if source := m.source(); source.IsValid() {
		return source, nil
	}
	own := m.own()
	if len(own) == 1 || len(own) > 1 && own[0].Is4() && own[1].Is6() {
		return own[0], nil
	}
	has := "no other address"
	if len(own) > 0 {
		has = "several other addresses (" + listOfIPs(own) + ")"
	}
	return netip.Addr{}, param.Errorf(param.Invalid, "%s: %s resolves to %s, which other machines cannot reach, and "+
		"this machine has %s: give an IP address, or correct the name in /etc/hosts", flag, name, listOfIPs(ips), has)
}

// meaningful returns the addresses of a name that mean the most to other machines, IPv4 first. Link-local ones count
// only if there are no global ones, and loopback only if there is nothing else.
func meaningful(ips []netip.Addr) []netip.Addr {
	kept := slices.Clone(ips)
	if slices.ContainsFunc(kept, netip.Addr.IsGlobalUnicast) {
		kept = slices.DeleteFunc(kept, netip.Addr.IsLinkLocalUnicast)
	}
	if !dial.AllLoopback(kept) {
		kept = slices.DeleteFunc(kept, netip.Addr.IsLoopback)
	}
	return dial.IPv4First(kept)
}

func listOfIPs(ips []netip.Addr) string {
	var texts []string
	for _, ip := range ips {
		texts = append(texts, ip.String())
	}
	return strings.Join(texts, ", ")
}
