package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"parley/internal/net/pki"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node/gossip"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// describeTimeout bounds the request for a seed's gossip address.
	describeTimeout = 2 * time.Second
	// lookupTimeout bounds a DNS lookup.
	lookupTimeout = 2 * time.Second
	// seedsPerName is how many of the nodes behind one DNS name are asked at a time. One live member would suffice,
	// since it knows the whole cluster, but some may be dead or may not have joined it yet themselves.
	seedsPerName = 3
)

var (
	// ErrRefused says that a seed belongs to another cluster, or runs a build that this one does not work with.
	ErrRefused = errors.New("rejected by the cluster")
	// ErrGossipInUse says that the gossip address is taken.
	ErrGossipInUse = gossip.ErrInUse
)

// HostResolver returns the addresses of a host name.
type HostResolver func(ctx context.Context, host string) ([]string, error)

// addresses resolves host within lookupTimeout. A nil HostResolver uses the system's.
func (l HostResolver) addresses(ctx context.Context, host string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if l == nil {
		l = net.DefaultResolver.LookupHost
	}
	return l(ctx, host)
}

// CheckSeeds returns an error if a node of --join rejects this one. Unreachable seeds are no error: they may start later.
func (n *Node) CheckSeeds(ctx context.Context) error {
	g, ok := n.members.(*gossipMembership)
	if !ok {
		return nil
	}
	found, refused := g.askSeeds(ctx, n.config.Gossip.Join)
	if refused != nil || len(found) > 0 || n.config.Keys != nil {
		return refused
	}
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	for _, join := range n.config.Gossip.Join {
		if wanted, _ := pki.Wanted(ctx, join); wanted {
			return param.Errorf(param.Invalid, "the node at %s requires TLS and authentication, and this node has no credentials: start it with the join command that the cluster's first node printed", join)
		}
	}
	return nil
}

// seeds returns the gossip addresses of the nodes to join. It asks those nodes each time, since a restart may change a
// gossip address. A coordinator also asks the missing members of its Raft group, because the node named by --join may
// be gone for good.
func (g *gossipMembership) seeds(ctx context.Context) []string {
	joins := slices.Clone(g.node.config.Gossip.Join)
	if h := g.node.raft; h != nil {
		for id, address := range h.Addresses() {
			if h.LiveAddress(id) == "" && !slices.Contains(joins, address) {
				joins = append(joins, address)
			}
		}
	}
	seeds, _ := g.askSeeds(ctx, joins)
	return seeds
}

// askSeeds asks nodes for their gossip addresses, concurrently because stale addresses time out. refused is a seed's rejection.
func (g *gossipMembership) askSeeds(ctx context.Context, joins []string) (seeds []string, refused error) {
	var group sync.WaitGroup
	var mu sync.Mutex // guards the results
	for _, join := range joins {
		for _, bind := range g.resolveSeed(ctx, join) {
			group.Go(func() {
				address, err := g.node.seedGossip(ctx, bind)
				mu.Lock()
				defer mu.Unlock()
				switch {
				case err == nil:
					seeds = append(seeds, address)
				case errors.Is(err, ErrRefused):
					refused = err
				default:
					g.node.config.Logger.Debug("seed node does not respond", "seed", bind, "error", err)
				}
			})
		}
	}
	group.Wait()
	return seeds, refused
}

// resolveSeed returns the bind addresses for an address of --join. A DNS name may resolve to several nodes, including
// this one, and to different ones after restarts. So it is resolved on each call, and up to seedsPerName of the nodes
// that are not yet members are picked at random.
func (g *gossipMembership) resolveSeed(ctx context.Context, join string) (binds []string) {
	host, port, err := net.SplitHostPort(join)
	if err != nil || net.ParseIP(host) != nil {
		return []string{join}
	}
	found, err := g.node.config.Gossip.Lookup.addresses(ctx, host)
	if err != nil {
		g.node.config.Logger.Debug("cannot resolve the name of a seed node yet", "seed", join, "error", err)
		return nil
	}
	known := []string{g.node.address}
	for _, m := range g.cluster.Members() {
		known = append(known, m.Bind)
	}
	for _, ip := range found {
		if bind := net.JoinHostPort(ip, port); !slices.Contains(known, bind) {
			binds = append(binds, bind)
		}
	}
	rand.Shuffle(len(binds), func(i, j int) { binds[i], binds[j] = binds[j], binds[i] })
	return binds[:min(len(binds), seedsPerName)]
}

// seedGossip asks a node, by its bind address, for its gossip address.
func (n *Node) seedGossip(ctx context.Context, bind string) (string, error) {
	conn, err := n.config.Network.Dial(bind, rpc.Control)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	d, err := parleyv1.NewClusterClient(conn).Describe(ctx, &parleyv1.DescribeRequest{Label: n.config.Label, Node: string(n.name), Version: n.config.Version, Protocol: protocol.Version})
	if err == nil {
		err = protocol.Check(protocol.Own(n.name, n.config.Version), protocol.Of(d))
	}
	if param.KindOf(err) == param.Invalid {
		return "", fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return d.GetGossip(), err
}
