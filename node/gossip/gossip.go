// Package gossip provides cluster membership and failure detection. Its main type is Cluster. Given a node
// name, a cluster label, addresses and seed nodes, it yields the live Members.
// Package node creates one Cluster per agent. Only this package imports memberlist.
//
// Membership is only a hint: detecting a failure takes seconds, and in a network partition each side continues
// as a cluster of its own. Leases and terms, over gRPC, are authoritative.
//
// All methods are safe for concurrent use. New binds the sockets and starts nothing. Run owns the goroutines.
package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"parley/internal/net/dial"
)

var (
	// ErrInUse says that the gossip address is taken; the text names it.
	ErrInUse = errors.New("address already in use")
	// ErrKilled is what Run returns after Kill.
	ErrKilled = errors.New("cluster member killed")
	// ErrNotRunning rejects what only a running member can do.
	ErrNotRunning = errors.New("cluster member is not running")
)

const (
	// joinTime bounds the wait for a pending join before leaving.
	joinTime = 100 * time.Millisecond
	// leaveTime bounds the broadcast of the leave message.
	leaveTime = 400 * time.Millisecond
)

// Cluster is one node's view of the cluster membership.
type Cluster struct {
	cfg       Config
	transport *transport
	members   *memberTable
	keys      *memberlist.Keyring // nil without keys
	killed    chan struct{}
	kill      sync.Once
	tell      chan struct{}         // capacity 1: TellAll has been called
	settled   atomic.Bool           // the seeds were joined, or none of them was running
	failure   atomic.Pointer[error] // of the last attempt to join the seeds

	// setting is held by SetMeta, so that the revisions reach memberlist in their order.
	setting struct {
		sync.Mutex
		revision uint64 // the last Meta.Revision
	}
	mu struct {
		sync.Mutex
		meta []byte                 // packed
		list *memberlist.Memberlist // nil unless running
		ran  bool
	}
}

// New checks the configuration and takes the gossip address: an error that is
// ErrInUse says that it is taken. Nothing is sent or answered before Run; a
// Cluster that is never run must be ended with Kill.
func New(cfg Config) (*Cluster, error) {
	cfg.setDefaults()
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	c := &Cluster{cfg: cfg, killed: make(chan struct{}), tell: make(chan struct{}, 1)}
	c.members = newMembers(cfg.Logger)
	var err error
	if c.mu.meta, err = cfg.Meta.pack(); err != nil {
		return nil, err
	}
	if len(cfg.Keys) > 0 {
		if c.keys, err = memberlist.NewKeyring(cfg.Keys, cfg.Keys[0]); err != nil {
			return nil, fmt.Errorf("gossip: %w", err)
		}
	}
	if c.transport, err = listen(&c.cfg, newDetours(dial.System, c.Members)); err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	return c, nil
}

// Addr is the address that this node advertises for gossip, with the actual port.
func (c *Cluster) Addr() string { return c.transport.addr.String() }

// Members returns the live members, this node included while it runs, sorted by
// name. Callers must not change them.
func (c *Cluster) Members() []Member { return c.members.list() }

// Settled reports whether this node has joined its seeds, or has found none of them running. Until then, the absence of
// other members means nothing.
func (c *Cluster) Settled() bool { return c.settled.Load() || c.members.metOthers() }

// Run gossips until ctx ends, then leaves within half a second and returns nil. After Kill it returns ErrKilled. It can
// be called once. Timers of memberlist may still fire afterwards, without effect.
func (c *Cluster) Run(ctx context.Context) error {
	list, err := c.start()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	joining := make(chan struct{})
	wg.Go(func() { defer close(joining); c.rejoin(ctx, list) })
	wg.Go(func() { c.sendDirectly(ctx, list) })
	select {
	case <-ctx.Done():
		c.leave(list, joining)
	case <-c.killed:
		err = ErrKilled
	}
	cancel()
	c.setList(nil)
	c.members.close()
	c.transport.closeAll()
	_ = list.Shutdown() // never fails in memberlist 0.7
	wg.Wait()
	return err
}

// start creates the memberlist, which starts its goroutines at once.
func (c *Cluster) start() (*memberlist.Memberlist, error) {
	c.mu.Lock()
	ran := c.mu.ran
	c.mu.ran = true
	c.mu.Unlock()
	if ran {
		return nil, errors.New("gossip: Run called twice")
	}
	mc := c.cfg.tuned()
	mc.Transport, mc.Keyring = c.transport, c.keys
	mc.Logger = log.New(newLogWriter(c.cfg.Logger, c.transport.ctx), "", 0)
	mc.Delegate, mc.Events, mc.Conflict = (*metaDelegate)(c), c.members, &conflictLogger{log: c.cfg.Logger}
	list, err := memberlist.Create(mc)
	if err != nil {
		c.transport.closeAll()
		return nil, fmt.Errorf("gossip: start gossip: %w", err)
	}
	c.transport.run() // only now, so that this node is the first of its members
	c.setList(list)
	return list, nil
}

// leave announces the departure. It waits for a pending join first, or there might be no peer to tell.
func (c *Cluster) leave(list *memberlist.Memberlist, joining <-chan struct{}) {
	select {
	case <-joining:
	case <-time.After(joinTime):
	}
	c.members.mute()
	// Leave times out unless the message has been sent several times. With few peers that takes longer than leaveTime,
	// although each of them has been told by then, so the timeout is no failure.
	if err := list.Leave(leaveTime); err != nil {
		c.cfg.Logger.Debug("stopped repeating that this node is leaving", "error", err)
	}
}

// Kill simulates a crash: it closes the sockets without leaving. It does not wait; Run does.
func (c *Cluster) Kill() {
	c.kill.Do(func() {
		close(c.killed)
		c.transport.closeAll()
	})
}

// SetMeta changes the node's metadata, and has it gossiped. It does not wait for that.
func (c *Cluster) SetMeta(m Meta) error {
	c.setting.Lock()
	defer c.setting.Unlock()
	c.setting.revision++
	m.Revision = c.setting.revision
	b, err := m.pack()
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.mu.meta = b
	list := c.mu.list
	c.mu.Unlock()
	if list == nil {
		return ErrNotRunning
	}
	// UpdateNode queues the broadcast, and then waits for its last transmission. It can miss that event and wait out its
	// timeout, which would hold up the next change. So it gets the shortest timeout, which is its only error.
	_ = list.UpdateNode(time.Nanosecond)
	// memberlist drops the change if it refutes a suspicion of this node at the same moment.
	if m.isNewerThan(c.members.find(c.cfg.Name).Meta) {
		return errors.New("the change was not announced")
	}
	return nil
}

// SetKeys replaces the encryption keys. The first becomes the primary key.
func (c *Cluster) SetKeys(keys [][]byte) error {
	for _, k := range keys {
		if err := c.keys.AddKey(k); err != nil {
			return err
		}
	}
	if err := c.keys.UseKey(keys[0]); err != nil {
		return err
	}
	for _, old := range c.keys.GetKeys() {
		if !slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, old) }) {
			if err := c.keys.RemoveKey(old); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Cluster) setList(list *memberlist.Memberlist) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.list = list
}

// metaDelegate supplies the node's metadata to memberlist, and receives that which other nodes send directly. Its other
// methods do nothing.
type metaDelegate Cluster

func (d *metaDelegate) NodeMeta(int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.meta
}

func (*metaDelegate) GetBroadcasts(int, int) [][]byte { return nil }
func (*metaDelegate) LocalState(bool) []byte          { return nil }
func (*metaDelegate) MergeRemoteState([]byte, bool)   {}
