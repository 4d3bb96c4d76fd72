package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/net/protocol"
	"parley/internal/param"
	"parley/node/gossip"
	parleyv1 "parley/proto/parley/v1"
)

// gossipMembership is a membership that follows gossip.
type gossipMembership struct {
	node    *Node
	cluster *gossip.Cluster
	// grouped is when a Raft group of coordinators was last seen, or nil if never.
	grouped atomic.Pointer[time.Time]
	// ownSeed says that this node has found itself among its seeds.
	ownSeed atomic.Bool

	mu   sync.Mutex
	meta gossip.Meta // this node's metadata
}

func (g *gossipMembership) updateMeta(change func(*gossip.Meta)) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.meta)
	return g.cluster.SetMeta(g.meta)
}

func newGossip(n *Node) (*gossipMembership, error) {
	g := &gossipMembership{node: n}
	host, port, err := gossipAddress(n)
	if err != nil {
		return nil, err
	}
	if err := checkAddress("gossip", net.JoinHostPort(host, strconv.Itoa(port)), n.config.Insecure || n.config.Keys != nil); err != nil {
		return nil, err
	}
	g.meta = gossip.Meta{Roles: n.config.Roles, Bind: n.address, Started: time.Now().UnixNano(), Version: n.config.Version}
	var keys [][]byte
	if k := n.config.Keys; k != nil {
		keys, g.meta.Keys, g.meta.Keeps = k.GossipKeys(), k.Version(), k.Keeps()
	}
	advertise := cmp.Or(n.config.Gossip.advertisedIP, n.config.Gossip.Advertise)
	if advertise == "" && unspecified(host) {
		advertise, _, _ = net.SplitHostPort(n.address)
	}
	g.cluster, err = gossip.New(gossip.Config{
		Name: string(n.name), Label: n.config.Label, Keys: keys, BindAddr: host, BindPort: port, AdvertiseAddr: advertise,
		Meta: g.meta, Seeds: g.seeds, Logger: n.config.Logger.With("node", n.name),
	})
	if errors.Is(err, gossip.ErrInUse) && n.config.Gossip.Bind == "" {
		err = fmt.Errorf("%w with --gossip", err)
	}
	return g, err
}

// gossipAddress returns the configured address, or else the port after the bind port. If that is ephemeral, so is the
// gossip port.
func gossipAddress(n *Node) (host string, port int, err error) {
	address := cmp.Or(n.config.Gossip.Bind, n.listener.Addr())
	host, text, err := net.SplitHostPort(address)
	if err == nil {
		port, err = strconv.Atoi(text)
	}
	if err != nil {
		return "", 0, param.Errorf(param.Invalid, "gossip address %q is not host:port, such as 127.0.0.1:7701", address)
	}
	if n.config.Gossip.Bind != "" {
		return host, port, nil
	}
	if _, asked, _ := net.SplitHostPort(n.config.Bind); asked == "0" {
		return host, 0, nil
	}
	return host, port + 1, nil
}

// Run gossips until ctx ends.
func (g *gossipMembership) Run(ctx context.Context) error {
	var telling sync.WaitGroup
	defer telling.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if n := g.node; n.coord != nil && n.raft == nil {
		telling.Go(func() { g.announceJobs(ctx, n.coord.Used()) })
	}
	return g.cluster.Run(ctx)
}

// Gossip is the address to join by.
func (g *gossipMembership) Gossip() string { return g.cluster.Addr() }

// Coordinator returns the Raft leader or, without a group, the oldest live coordinator. It is only a hint: the
// coordinator's sessions are authoritative.
func (g *gossipMembership) Coordinator() (bind string, self bool) {
	if !g.cluster.Settled() {
		return "", false // until gossip settles, each new coordinator would take itself for the leader
	}
	if h := g.node.raft; h != nil {
		if leader, term := h.Leader(); leader != 0 {
			g.grouped.Store(new(time.Now()))
			return h.AddressOf(leader), term > 0
		}
	}
	members := g.cluster.Members()
	if len(groupIn(members)) > 0 {
		g.grouped.Store(new(time.Now()))
		return leaderOf(members, g.node.address), false
	}
	oldest := oldestOf(members, g.hadGroup())
	return oldest.Bind, oldest.Name == string(g.node.name)
}

// hadGroup reports whether a Raft group was seen so recently that nodes may still be working on its jobs.
func (g *gossipMembership) hadGroup() bool {
	seen := g.grouped.Load()
	return seen != nil && time.Since(*seen) < protocol.OrphanAge
}

// oldestOf returns the oldest standalone coordinator, which leads if there is no Raft group, or the zero Member. If
// hadGroup is set, it skips coordinators without jobs: such a leader would cancel the nodes' work, although the group
// may be back in a moment.
func oldestOf(members []gossip.Member, hadGroup bool) (oldest gossip.Member) {
	for _, m := range members {
		if !slices.Contains(m.Roles, Coordinator) || m.Council.ID != 0 || hadGroup && !m.Council.Old {
			continue
		}
		if oldest.Name == "" || m.Started < oldest.Started || m.Started == oldest.Started && m.Name < oldest.Name {
			oldest = m
		}
	}
	return oldest
}

// Group returns the addresses of the members of the Raft group, or nil if there is none.
func (g *gossipMembership) Group() []string {
	if h := g.node.raft; h != nil && h.Joined() && !h.Removed() {
		return append(h.PeerAddresses(), g.node.address)
	}
	return groupIn(g.cluster.Members())
}

func groupIn(members []gossip.Member) (binds []string) {
	for _, m := range members {
		if m.Council.Belongs && !m.Council.Out {
			binds = append(binds, m.Bind)
		}
	}
	return binds
}

// Leader returns the address of another node that says that it leads the group, "" if none does.
func (g *gossipMembership) Leader() string { return leaderOf(g.cluster.Members(), g.node.address) }

// Peers implements rafthost.Gossip.
func (g *gossipMembership) Peers() []gossip.Member { return g.cluster.Members() }

// Settled implements rafthost.Gossip.
func (g *gossipMembership) Settled() bool { return g.cluster.Settled() }

// Announce implements rafthost.Gossip. A new leader tells each node directly, since it gives up on replaceable nodes
// that have not registered within a second.
func (g *gossipMembership) Announce(state gossip.RaftState) error {
	err := g.updateMeta(func(m *gossip.Meta) { m.Council = state })
	if err == nil && state.Leads > 0 {
		g.cluster.TellAll()
	}
	return err
}

// leaderOf returns the member that leads in the highest term. A node knows better than gossip whether it leads itself.
func leaderOf(members []gossip.Member, self string) (bind string) {
	term := uint64(0)
	for _, m := range members {
		if m.Council.Leads > term && m.Bind != self {
			bind, term = m.Bind, m.Council.Leads
		}
	}
	return bind
}

// announceJobs publishes that a standalone coordinator has jobs, so that no Raft group is bootstrapped without them.
func (g *gossipMembership) announceJobs(ctx context.Context, used <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-used:
		_ = g.updateMeta(func(m *gossip.Meta) { m.Council.Old = true }) // takes effect when gossip starts, if it does not run yet
	}
}

// Replaced reports whether another Raft member has taken over from the leader at address.
func (g *gossipMembership) Replaced(address string) bool {
	leader, _ := g.Coordinator()
	return g.hadGroup() && replacedIn(g.cluster.Members(), leader, address)
}

// superseded implements agent.Config.Superseded: the coordinator was restarted, or its Raft group has another leader.
// That gossip merely misses it means nothing, since probes are lost on a saturated link too.
func (n *Node) superseded(address, name string) bool {
	restarted := func(m *parleyv1.Member) bool { return m.GetBind() == address && m.GetNode() != name }
	leader, _ := n.members.Coordinator()
	deposed := len(n.members.Group()) > 0 && leader != "" && leader != address
	return deposed || slices.ContainsFunc(n.members.Members(), restarted)
}

// replacedIn reports whether leader is known and differs from address. It returns false unless address is among the
// members, because a gossip view that lacks it may be stale, and name an earlier leader.
func replacedIn(members []gossip.Member, leader, address string) bool {
	return leader != "" && leader != address && slices.ContainsFunc(members, func(m gossip.Member) bool { return m.Bind == address })
}

// Members returns who is there.
func (g *gossipMembership) Members() (out []*parleyv1.Member) {
	for _, m := range g.cluster.Members() {
		out = append(out, &parleyv1.Member{Node: m.Name, Bind: m.Bind, Roles: m.Roles})
	}
	return out
}
