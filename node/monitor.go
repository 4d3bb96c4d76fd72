package node

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"

	"parley/internal/net/pki"
	"parley/internal/net/rpc"
	"parley/internal/param"
	"parley/node/httpapi"
)

// Monitor is a read-only HTTP endpoint for the cluster of one command, whose nodes have no endpoints of their own. It
// runs in the command's process, and reaches the nodes as the command does. It is safe for concurrent use.
type Monitor struct {
	listener net.Listener
	backend  apiBackend
	cluster  atomic.Pointer[watchedCluster] // nil before the first Watch
}

// watchedCluster says how a Monitor reaches its cluster.
type watchedCluster struct {
	network     rpc.Network
	coordinator string
}

// NewMonitor binds an address, which Run serves. The error is rpc.ErrInUse if it is taken.
func NewMonitor(address string) (*Monitor, error) {
	if err := checkAddress("http", address, true); err != nil {
		return nil, err
	}
	l, err := listenForHTTP(address)
	if err != nil {
		return nil, err
	}
	m := &Monitor{listener: l}
	m.backend = apiBackend{leader: monitorLeader{m}, dial: m.dial, ready: m.ready}
	return m, nil
}

// Address returns the address that is bound.
func (m *Monitor) Address() string { return m.listener.Addr().String() }

// Close releases the address.
func (m *Monitor) Close() { m.listener.Close() }

// Watch shows the cluster with this coordinator from now on. A command may start one cluster after another.
func (m *Monitor) Watch(network rpc.Network, coordinator string) {
	m.cluster.Store(&watchedCluster{network, coordinator})
	m.backend.close()
}

// Run serves until ctx ends. With keys it serves HTTPS and requires one of their tokens. They may be nil only on a
// loopback address. The keys are not those of the cluster, so their tokens open nothing but this endpoint.
func (m *Monitor) Run(ctx context.Context, keys *pki.Identity, version string, logger *slog.Logger) error {
	defer m.backend.close()
	if err := rpc.CheckBind(m.Address(), keys != nil); err != nil {
		return err
	}
	config := httpapi.Config{ReadOnly: true, Reporter: &m.backend, Follower: &m.backend, Members: m.gather,
		Version: version, Leads: func() bool { return m.ready() == nil }}
	return serveEndpoint(ctx, m.listener, m.Address(), keys, config, logger)
}

func (m *Monitor) ready() error {
	if m.cluster.Load() == nil {
		return param.Errorf(param.Retryable, "the command is still preparing its job, or starting its nodes")
	}
	return nil
}

func (m *Monitor) dial(address string, class rpc.Class) (rpc.Conn, error) {
	return m.cluster.Load().network.Dial(address, class)
}

// monitorLeader is the leaderFinder of a Monitor, whose cluster has a single coordinator.
type monitorLeader struct{ *Monitor }

func (m monitorLeader) Coordinator() (bind string, self bool) {
	if c := m.cluster.Load(); c != nil {
		bind = c.coordinator
	}
	return bind, false
}

func (monitorLeader) Replaced(string) bool { return false }

func (monitorLeader) Group() []string { return nil }
