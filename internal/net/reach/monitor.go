package reach

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"parley/internal/net/rpc"
	parleyv1 "parley/proto/parley/v1"
)

const (
	// scanEvery is how often a Monitor looks at its connections. Each scan begins at most one check of a peer that is
	// merely silent, so that the checks of a long round cost little even among hundreds of nodes.
	scanEvery = 500 * time.Millisecond
	// silentAfter is how long calls may wait for any answer before their peer is checked.
	silentAfter = 3 * time.Second
	// silentAgain and failingAgain are the least times from one check of a peer to the next.
	silentAgain  = 5 * time.Second
	failingAgain = scanEvery
	// reportAfter is the number of attempts in a row that must fail before the coordinator is told.
	reportAfter = 2
	// heardWithin is how recent data from a peer must be to show that its link is at work.
	heardWithin = time.Second
)

// Monitor finds the peers that a node cannot reach. While calls are answered, it sends nothing. It is safe for concurrent
// use, and a nil one finds nothing.
type Monitor struct {
	network rpc.Network
	hearing *rpc.Hearing
	logger  *slog.Logger
	began   time.Time

	mu     sync.Mutex
	conns  map[*watchedConn]struct{}
	peers  map[string]*peer // by address: those that are suspected, or were checked recently
	absent []string         // as in SetAbsent
}

// peer is the state of the checks of one address.
type peer struct {
	suspected bool // a call has failed since the last check began
	vacant    bool // it is absent, and the cluster has no node there, so its last failure stands without further checks
	checking  bool
	checked   time.Time             // when the last check ended
	failures  int                   // the number of attempts in a row that have failed
	failure   *parleyv1.LinkFailure // of the last check; nil if it has succeeded
}

func (p *peer) isReported() bool { return p.failures >= reportAfter }

// NewMonitor returns a monitor of calls over gRPC. hearing, which may be nil, is that of the network.
func NewMonitor(network rpc.Network, hearing *rpc.Hearing, logger *slog.Logger) *Monitor {
	return &Monitor{network: network, hearing: hearing, logger: logger, began: time.Now(),
		conns: map[*watchedConn]struct{}{}, peers: map[string]*peer{}}
}

// clock returns a monotonic time that fits an atomic integer.
func (m *Monitor) clock() time.Duration { return time.Since(m.began) }

func (m *Monitor) add(c *watchedConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns[c] = struct{}{}
}

func (m *Monitor) remove(c *watchedConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.conns, c)
}

// suspect has an address checked soon.
func (m *Monitor) suspect(address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peerLocked(address).suspected = true
}

func (m *Monitor) peerLocked(address string) *peer {
	if m.peers[address] == nil {
		m.peers[address] = new(peer)
	}
	return m.peers[address]
}

// Run checks peers until ctx ends, and then forgets their failures. A node runs it for as long as a session lasts.
func (m *Monitor) Run(ctx context.Context) {
	if m == nil {
		return
	}
	var checks sync.WaitGroup
	ticker := time.NewTicker(scanEvery)
	defer ticker.Stop()
	for ctx.Err() == nil {
		select {
		case <-ticker.C:
			m.scan(ctx, &checks)
		case <-ctx.Done():
		}
	}
	checks.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.peers)
	m.absent = nil
}

// scan begins the checks that are due.
func (m *Monitor) scan(ctx context.Context, checks *sync.WaitGroup) {
	m.mu.Lock()
	defer m.mu.Unlock()
	begin := func(address string, silent *watchedConn) {
		p := m.peerLocked(address)
		p.checking = true
		p.suspected = false
		checks.Go(func() { m.check(ctx, address, p, silent) })
	}
	for address, p := range m.peers {
		troubled := p.suspected || p.failure != nil
		switch idle := time.Since(p.checked); {
		case p.checking || p.vacant:
		case troubled && idle >= failingAgain:
			begin(address, nil)
		case !troubled && idle >= m.silentAgainLocked():
			delete(m.peers, address)
		}
	}
	// The order of a map is random, so the nodes of a stalled job begin with different peers.
	for c := range m.conns {
		if m.peers[c.address] == nil && c.unansweredFor() >= silentAfter && !m.receivesFrom(c.address) {
			begin(c.address, c)
			return
		}
	}
}

// silentAgainLocked returns the time after which a silent peer is checked again. It leaves every other one its turn.
func (m *Monitor) silentAgainLocked() time.Duration {
	return max(silentAgain, time.Duration(len(m.conns))*scanEvery)
}

// check examines a peer. Most that are silent only compute, and answer on the connection that is waiting for them. The
// others are called on a new connection. If that works, the old one is congested, or its pings will soon replace it.
func (m *Monitor) check(ctx context.Context, address string, p *peer, silent *watchedConn) {
	unanswered := silent != nil && echoLarge(ctx, silent.Conn) != nil
	var failure *parleyv1.LinkFailure
	if silent == nil || unanswered {
		failure = Check(ctx, m.network, address, "")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p.checking = false
	p.checked = time.Now()
	p.failure = failure
	if failure == nil {
		p.failures = 0
		return
	}
	if m.hasGivenUpLocked(address) {
		m.hearing.Disconnect(address)
	}
	wasReported := p.isReported()
	p.failures++
	if unanswered {
		p.failures++
	}
	if p.isReported() && !wasReported && ctx.Err() == nil {
		m.logger.Warn("cannot reach a node", "address", address, "error", failure.GetError())
	}
}

// receivesFrom reports whether bytes arrive from an address, even if they have not added up to a message.
func (m *Monitor) receivesFrom(address string) bool {
	silence, heard := m.hearing.Silence(address)
	return heard && silence < heardWithin
}

// Failures returns the peers that cannot be reached, sorted by address.
func (m *Monitor) Failures() (failures []*parleyv1.LinkFailure) {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(m.peers)) {
		if p := m.peers[address]; p.isReported() && !p.vacant {
			failure := proto.CloneOf(p.failure)
			failure.Heard = m.receivesFrom(address) || m.answersLocked(address)
			failures = append(failures, failure)
		}
	}
	return failures
}

// answersLocked reports whether a call to an address has just had an answer.
func (m *Monitor) answersLocked(address string) bool {
	for c := range m.conns {
		if answered := time.Duration(c.answered.Load()); c.address == address && m.clock()-answered < heardWithin {
			return true
		}
	}
	return false
}

// Forget stops checking addresses at which the cluster has no node.
func (m *Monitor) Forget(addresses []string) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, address := range addresses {
		if m.hasGivenUpLocked(address) {
			m.peers[address].vacant = true
		} else {
			delete(m.peers, address)
		}
	}
}
