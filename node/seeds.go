package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/net/dial"
	"parley/internal/net/pki"
	"parley/internal/net/protocol"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node/gossip"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// describeTimeout bounds the request for a seed's gossip address. It exceeds the time limit of a connection, so
	// that a silent seed is reported as such.
	describeTimeout = 2500 * time.Millisecond
	// seedsPerName is how many of the nodes behind one DNS name are asked at a time. One live member would suffice,
	// since it knows the whole cluster, but some may be dead or may not have joined it yet themselves.
	seedsPerName = 3
)

var (
	// ErrRefused says that a seed belongs to another cluster, or runs another release.
	ErrRefused = errors.New("rejected by the cluster")
	// ErrGossipInUse says that the gossip address is taken.
	ErrGossipInUse = gossip.ErrInUse

	errOnLoopback = errors.New("this node has a loopback address")
	errOwnAddress = errors.New("the seed is this node")
)

// CheckSeeds returns an error if a node of --join rejects this one, or could never reach it. Unreachable seeds are no
// error: they may start later.
func (n *Node) CheckSeeds(ctx context.Context) error {
	g, ok := n.members.(*gossipMembership)
	if !ok {
		return nil
	}
	answers := g.askSeeds(ctx, n.config.Gossip.Join)
	for _, err := range answers.failures {
		if errors.Is(err, ErrRefused) || errors.Is(err, errOnLoopback) {
			return err
		}
	}
	if len(answers.seeds) > 0 || n.config.Keys != nil {
		return nil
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

// JoinFailure returns why a node with seeds has not found any other node since its start, or nil. Such a node may be
// the coordinator of a cluster of its own.
func (n *Node) JoinFailure() error {
	if g, ok := n.members.(*gossipMembership); ok {
		return g.cluster.JoinFailure()
	}
	return nil
}

// strayed is JoinFailure, unless the node may rightly be alone: as one of its own seeds, it may be the first of them.
func (n *Node) strayed() error {
	if g, ok := n.members.(*gossipMembership); ok && g.ownSeed.Load() {
		return nil
	}
	return n.JoinFailure()
}

// waitReason says what keeps the node from being part of a cluster with a leader, or returns "".
func (n *Node) waitReason() string {
	if waits := n.raft.WaitReason(); waits != "" {
		return waits
	}
	if err := n.strayed(); err != nil {
		return "the nodes of --join: " + err.Error()
	}
	return ""
}

// seeds returns the nodes to join, and why others are missing. It keeps no answers, since a restart may change a gossip
// address. A coordinator also asks the missing members of its Raft group, because the node named by --join may be gone
// for good.
func (g *gossipMembership) seeds(ctx context.Context) ([]gossip.Seed, error) {
	joins := seedsToAsk(g.node.config.Gossip.Join, g.cluster.Members(), g.node.agent.CoordinatorName())
	if h := g.node.raft; h != nil {
		for id, address := range h.Addresses() {
			if h.LiveAddress(id) == "" && !slices.Contains(joins, address) {
				joins = append(joins, address)
			}
		}
	}
	answers := g.askSeeds(ctx, joins)
	return answers.seeds, dial.Join(answers.failures...)
}

// seedsToAsk returns a copy of the addresses of --join, without those of members. Each request takes a new connection,
// and its reply lists the whole cluster, so their cost to a common seed would grow with the square of the nodes.
//
// A node asks all its seeds unless it is registered with a coordinator whose name gossip knows. That one may otherwise
// have been restarted, and gossip takes seconds to drop its predecessor at the same address.
func seedsToAsk(joins []string, members []gossip.Member, coordinator string) []string {
	joins = slices.Clone(joins)
	if !slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Name == coordinator }) {
		return joins
	}
	return slices.DeleteFunc(joins, func(join string) bool {
		return slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Bind == join })
	})
}

// seedAnswers collects the results of asking seeds.
type seedAnswers struct {
	mu       sync.Mutex
	seeds    []gossip.Seed
	failures []error
}

func (a *seedAnswers) add(seed gossip.Seed, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case err == nil:
		a.seeds = append(a.seeds, seed)
	case !errors.Is(err, errOwnAddress):
		a.failures = append(a.failures, err)
	}
}

// askSeeds asks nodes for their gossip addresses, concurrently because stale addresses time out.
func (g *gossipMembership) askSeeds(ctx context.Context, joins []string) *seedAnswers {
	// One answer is enough to join, so it ends the wait for slow lookups. They go on, and serve the next round.
	lookups, answered := context.WithCancel(ctx)
	defer answered()
	answers := new(seedAnswers)
	var group sync.WaitGroup
	for _, join := range joins {
		group.Go(func() {
			binds, err := g.resolveSeed(lookups, join)
			if err != nil {
				answers.add(gossip.Seed{}, err)
			} else if g.askSome(ctx, binds, answers) {
				answered()
			}
		})
	}
	group.Wait()
	// A fixed order keeps the message the same from round to round.
	slices.SortFunc(answers.failures, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return answers
}

// askSome asks up to seedsPerName of the nodes behind one name, and reports whether any has answered. If none has, a
// node that is alone tries all the others too, or it would take itself for the whole cluster.
func (g *gossipMembership) askSome(ctx context.Context, binds []string, answers *seedAnswers) bool {
	picked := min(len(binds), seedsPerName)
	var group sync.WaitGroup
	var answered atomic.Bool
	for _, bind := range binds[:picked] {
		group.Go(func() {
			seed, err := g.askSeed(ctx, bind)
			answers.add(seed, err)
			answered.CompareAndSwap(false, err == nil)
		})
	}
	group.Wait()
	if answered.Load() || picked == len(binds) || len(g.cluster.Members()) > 1 {
		return answered.Load()
	}
	seed, err := dial.First(ctx, binds[picked:], g.askSeed, func(gossip.Seed) {})
	answers.add(seed, err)
	return err == nil
}

// resolveSeed returns the bind addresses for an address of --join. A DNS name may resolve to several nodes, including
// this one, and to different ones after restarts. So it is resolved on each call, and the nodes that are not yet
// members are returned in random order.
func (g *gossipMembership) resolveSeed(ctx context.Context, join string) ([]string, error) {
	host, _, err := net.SplitHostPort(join)
	if err != nil || !dial.IsName(host) {
		return []string{join}, nil
	}
	binds, err := g.node.config.Gossip.resolver().Addresses(ctx, join)
	if err != nil {
		return nil, err
	}
	if slices.Contains(binds, g.node.address) {
		g.ownSeed.Store(true)
	}
	known := []string{g.node.address}
	for _, m := range g.cluster.Members() {
		known = append(known, m.Bind)
	}
	binds = slices.DeleteFunc(binds, func(bind string) bool { return slices.Contains(known, bind) })
	rand.Shuffle(len(binds), func(i, j int) { binds[i], binds[j] = binds[j], binds[i] })
	return binds, nil
}

// askSeed asks a node, by its bind address, for its gossip address.
func (g *gossipMembership) askSeed(ctx context.Context, bind string) (seed gossip.Seed, err error) {
	n := g.node
	conn, err := n.config.Network.Dial(bind, rpc.Control)
	if err != nil {
		return seed, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	d, err := parleyv1.NewClusterClient(conn).Describe(ctx, &parleyv1.DescribeRequest{Label: n.config.Label, Node: string(n.name), Version: n.config.Version, Protocol: protocol.Version})
	switch {
	case param.KindOf(err) == param.Invalid:
		return seed, fmt.Errorf("%w: %w", ErrRefused, err)
	case err != nil && !strings.Contains(err.Error(), bind):
		return seed, fmt.Errorf("%s: %w", bind, err)
	case err != nil:
		return seed, err
	case d.GetNode() == string(n.name):
		g.ownSeed.Store(true)
		return seed, errOwnAddress
	}
	seed.Gossip = d.GetGossip()
	for _, m := range d.GetMembers() {
		if m.GetNode() == d.GetNode() {
			seed.Bind = m.GetBind()
		}
	}
	return seed, checkLoopback(g.Gossip(), bind, seed.Gossip)
}

// checkLoopback returns an error if the seed at bind is on another machine, and its or this node's gossip address is on
// loopback. One of the two would then dial itself in place of the other.
func checkLoopback(ownGossip, bind, seedGossip string) error {
	if !rpc.IsLoopback(ownGossip) && !rpc.IsLoopback(seedGossip) {
		return nil
	}
	seed, err := netip.ParseAddrPort(bind)
	if err != nil || dial.IsLocal(seed.Addr().Unmap()) {
		return nil
	}
	if rpc.IsLoopback(ownGossip) {
		return param.Errorf(param.Invalid, "%w, %s, which the node at %s cannot reach: give --bind this machine's "+
			"address on the network. If --bind or --advertise has a name, check it in /etc/hosts",
			errOnLoopback, ownGossip, bind)
	}
	return fmt.Errorf("the node at %s advertises the loopback address %s: restart it with its IP address in "+
		"--advertise, or correct its name in its /etc/hosts", bind, seedGossip)
}
