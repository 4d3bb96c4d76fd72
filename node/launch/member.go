package launch

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"time"

	"parley/coordinator"
	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// stopTimeout bounds the wait for a node to stop. Its process exits afterwards in any case.
const stopTimeout = 5 * time.Second

// place says where a member is in its cluster.
type place struct {
	name    string               // by which messages call the member
	address string               // the IP address at which the others reach the first member
	binds   []string             // where rank 0 may listen; nil for a port of the settings on the member's address
	first   string               // the first member's host and port; empty for that member itself
	ranks   parleyv1.RanksServer // only on rank 0
}

// member is a node in a temporary directory.
type member struct {
	*node.Node
	network rpc.TCP
	dirs    []func() (string, error) // return its data directory, and the spare ones
	remove  func()                   // removes its directories
	cancel  context.CancelFunc
	stopped chan struct{} // nil before start
	err     error         // why the node has stopped
}

// newMember creates a member's node, which listens but does not run yet. The caller closes it.
func newMember(ctx context.Context, p Process, s Settings, ca *pki.Authority, at place) (_ *member, err error) {
	roles, gossip := node.Roles, new(node.Gossip)
	if at.first != "" {
		roles, gossip.Join = []string{node.Server, node.Trainer}, []string{at.first}
		if at.address, err = addressToward(ctx, s, at.first); err != nil {
			return nil, err
		}
	}
	gossip.Advertise = at.address
	identity, err := ca.Identity(ctx, pki.Subject{Node: net.JoinHostPort(at.address, "0"), Roles: roles}, nil)
	if err != nil {
		return nil, err
	}
	dir, removeScratch, err := newScratch(s.DataDir)
	if err != nil {
		return nil, err
	}
	spares, removeSpares := spareDirs()
	remove := func() {
		removeSpares()
		removeScratch()
	}
	// Only the user who has started the nodes can submit a job, so jobs may run commands and fill the disk.
	n, err := listen(at, s.Ports, node.Config{Name: at.name, Keys: identity, Roles: roles, Label: "parley", Gossip: gossip,
		DataDir: dir, Blocks: p.Cache(s), Exec: true, MaxUploads: math.MaxInt64 / 2, StageLimit: node.DefaultStageLimit,
		SpareDirs: spares, Unattended: true, Ranks: at.ranks,
		Limits: coordinator.DefaultLimits, Version: p.Version, Logger: p.Logger})
	if err != nil {
		remove()
		return nil, err
	}
	m := &member{Node: n, network: node.Secure(identity), remove: remove}
	m.dirs = slices.Insert(slices.Clip(spares), 0, func() (string, error) { return dir, nil })
	if err := p.Inject(n, s.Chaos); err != nil {
		m.close()
		return nil, param.Errorf(param.Invalid, "%w", err)
	}
	return m, nil
}

// listen creates a node on the first ports that are free: one for calls, and one for gossip.
func listen(at place, ports Ports, config node.Config) (n *node.Node, err error) {
	gossip := withPorts(at.address, ports.from(0))
	calls := at.binds
	if calls == nil {
		calls = gossip
	}
	for len(calls) > 0 && len(gossip) > 0 {
		config.Bind, config.Gossip.Bind = calls[0], gossip[0]
		n, err = node.New(config)
		switch {
		case errors.Is(err, rpc.ErrInUse):
			calls = calls[1:]
		case errors.Is(err, node.ErrGossipInUse):
			gossip = gossip[1:]
		default:
			return n, err
		}
	}
	return nil, fmt.Errorf("too few of the ports %d-%d are free: widen --ports, since each node needs two: %w",
		ports.First, ports.Last, err)
}

// start runs the node until close.
func (m *member) start() {
	var ctx context.Context
	ctx, m.cancel = context.WithCancel(context.Background())
	m.stopped = make(chan struct{})
	go func() {
		defer close(m.stopped)
		m.err = m.Run(ctx)
	}()
}

// close stops the node without draining it, and removes its directory.
func (m *member) close() {
	defer m.remove()
	if m.stopped == nil {
		m.Close()
		return
	}
	m.cancel()
	m.Close() // saves the time of saying goodbye to nodes that are ending too
	select {
	case <-m.stopped:
	case <-time.After(stopTimeout):
	}
}

// unreachable formats an error that wraps client.ErrUnreachable.
func unreachable(format string, args ...any) error {
	return fmt.Errorf("%w: %w", client.ErrUnreachable, fmt.Errorf(format, args...))
}
