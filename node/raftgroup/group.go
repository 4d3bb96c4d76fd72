// Package raftgroup replicates the coordinator's state with Raft, for high availability. Its main type is
// Group, one member's view of a Raft group. The leader calls Propose, which returns when a quorum has stored
// the entry and the leader has applied it. All members apply the same entries in the same order. Package
// rafthost creates a Group for each coordinator that runs with --coordinators, and supplies the transport and
// the gossip membership.
//
// A group is bootstrapped by one member, and the leader adds others until it has the configured size. Members
// are identified by an ID in their data directory, not by their address.
//
// Only this package imports go.etcd.io/raft. A Group is safe for concurrent use. Run owns the goroutines.
package raftgroup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// The leader sends a heartbeat at each tick. electionTicks is the election timeout.
const (
	tickInterval  = 40 * time.Millisecond
	electionTicks = 10
	// reconcileInterval is how often a member checks for missing members and retries failed writes.
	reconcileInterval = 500 * time.Millisecond
	// formTicks bounds how long a new group holds back proposals until all members are voters.
	formTicks = 125
)

// Config connects a member to its transport, its state machine and gossip.
type Config struct {
	Dir  string // for the member's ID and log
	Size int    // the target number of members; 0 uses the size that joining members ask for
	// Old says that this member has jobs from running standalone, which must become the group's initial state.
	Old bool
	// Others returns the other coordinators known from gossip.
	Others func() []Member
	// Settled reports whether gossip has contacted its seeds. nil means that it has.
	Settled func() bool
	// Send sends a message without blocking, and may drop it. It is called concurrently.
	Send func(to ID, message []byte)
	// Apply applies a committed entry. Entries may be replayed after a restart. A param.Invalid error must be the same
	// on all members, and consumes the entry. After any other error, such as a full disk, it is retried.
	Apply func(entry []byte) error
	// Fetch replaces the state by a snapshot from another member, which must have applied index.
	Fetch func(ctx context.Context, from ID, index uint64) error
	// Lead is called when this member has become the leader and applied all earlier entries, and when it steps down.
	Lead   func(leads bool)
	Logger *slog.Logger
}

// Group is the local member of a Raft group. Run drives it by calling tick, reconcile and processReady.
type Group struct {
	config        Config
	id            ID
	wal           *writeAheadLog
	wake          chan struct{} // there may be something for processReady
	pending       pendingReady
	repeater      heartbeatRepeater
	bootstrapping bool // at the last reconcile, this member was the one to begin the group
	growing       bool // as the leader, it is adding a member
	retryLater    bool // something has failed, and is tried again after the next reconcile
	writeFailed   bool // the last write has failed

	mu struct {
		sync.Mutex
		node      *raft.RawNode // nil before the member is in a group
		members   *raftpb.ConfState
		changed   uint64 // index of the last configuration change
		leader    ID
		term      uint64
		leads     bool
		applied   uint64
		waits     map[uint64]chan error // for proposals of this member, by their numbers
		last      uint64                // number of the last proposal
		ticks     int                   // since the start
		formedBy  int                   // the tick until which a new group waits for its members; 0: it does not wait
		heard     map[ID]int            // the tick of each member's last message
		addresses map[ID]string         // see addresses.go
		damage    error                 // why the member cannot go on
	}
}

// Exists reports whether dir holds the log of a group member.
func Exists(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, logFile))
	return err == nil && info.Size() > 0
}

// New opens the member's ID and log. It starts nothing; see Run.
func New(config Config) (*Group, error) {
	if err := os.MkdirAll(config.Dir, 0o700); err != nil {
		return nil, err
	}
	return restore(config, osDirectory(config.Dir))
}

func restore(config Config, d fileSystem) (*Group, error) {
	c := &Group{config: config, wake: make(chan struct{}, 1), repeater: heartbeatRepeater{last: map[ID]sentHeartbeat{}}}
	c.mu.waits, c.mu.members, c.mu.heard = map[uint64]chan error{}, &raftpb.ConfState{}, map[ID]int{}
	c.mu.addresses = readAddresses(d)
	var err error
	if c.wal, err = openLog(d); err != nil {
		return nil, fmt.Errorf("the Raft log in %s: %w", config.Dir, err)
	}
	if err = c.loadID(d); err == nil && c.wal.size > 0 {
		err = c.startRaftLocked()
	}
	if err != nil {
		return nil, errors.Join(err, c.wal.file.Close())
	}
	return c, nil
}

// startRaftLocked creates the Raft node from the contents of the log.
func (c *Group) startRaftLocked() (err error) {
	if _, c.mu.members, err = c.wal.memory.InitialState(); err != nil {
		return err
	}
	first, err := c.wal.memory.FirstIndex()
	if err != nil {
		return err
	}
	c.mu.applied, c.mu.changed = first-1, 0
	c.mu.node, err = raft.NewRawNode(&raft.Config{ID: uint64(c.id), ElectionTick: electionTicks, HeartbeatTick: 1, Storage: snapshotStorage{c.wal.memory, c},
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 64, CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, StepDownOnRemoval: true, Logger: raftLogger{c.config.Logger}})
	return err
}

// snapshotStorage is a raft.Storage whose snapshots carry only the membership and the sender's ID. The
// receiver fetches the state itself from that member.
type snapshotStorage struct {
	*raft.MemoryStorage
	group *Group
}

// Snapshot implements raft.Storage. The library calls it from its own methods, so the lock is held.
func (s snapshotStorage) Snapshot() (*raftpb.Snapshot, error) {
	if s.group.mu.applied < s.group.mu.changed { // the configuration is ahead of the applied state
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	snapshot, err := s.CreateSnapshot(s.group.mu.applied, s.group.mu.members, nil)
	if errors.Is(err, raft.ErrSnapOutOfDate) {
		snapshot, err = s.MemoryStorage.Snapshot()
	}
	if err != nil {
		return nil, err
	}
	snapshot = proto.Clone(snapshot).(*raftpb.Snapshot)
	snapshot.Data = []byte(s.group.id.String())
	return snapshot, nil
}

// ID returns the member's ID.
func (c *Group) ID() ID { return c.id }

// Run takes part in the group until ctx ends.
func (c *Group) Run(ctx context.Context) error {
	defer c.shutDown()
	ctx, cancel := context.WithCancel(ctx)
	var echoing sync.WaitGroup
	echoing.Go(func() { c.repeater.run(ctx, c.config.Send) })
	defer echoing.Wait()
	defer cancel()
	turn := func() error { return c.processReady(ctx) }
	tick, look := time.NewTicker(tickInterval), time.NewTicker(reconcileInterval)
	defer tick.Stop()
	defer look.Stop()
	for err := c.reconcile(); ; err = c.repeater.during(turn) {
		for err != nil && ctx.Err() == nil {
			c.reportWriteFailure(err)
			c.stepDown()
			select {
			case <-ctx.Done():
			case <-look.C:
				err = c.reopen()
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			c.tick()
		case <-look.C:
			if err := cmp.Or(c.corruption(), c.reconcile()); err != nil {
				return err
			}
		case <-c.wake:
		}
	}
}

func (c *Group) tick() {
	if c.growing {
		c.addMembers()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.ticks++
	if c.mu.node != nil {
		c.mu.node.Tick()
		c.electIfAloneLocked()
		c.checkQuorumLocked()
	}
}

// Step processes a Raft message from another member.
func (c *Group) Step(message []byte) error {
	m := &raftpb.Message{}
	if err := proto.Unmarshal(message, m); err != nil {
		return param.Errorf(param.Invalid, "invalid Raft message: %w", err)
	}
	if ID(m.GetTo()) != c.id {
		return param.Errorf(param.Invalid, "a Raft message for coordinator %v was delivered to %v", ID(m.GetTo()), c.id)
	}
	defer c.wakeUp()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.node == nil { // a first message means that a group has added this member
		if err := c.startRaftLocked(); err != nil {
			return err
		}
	}
	if last, _ := c.wal.memory.LastIndex(); m.GetType() == raftpb.MessageType_MsgHeartbeat && m.GetCommit() > last {
		c.mu.damage = param.Errorf(param.Corrupt, "%s lacks entries that this coordinator had acknowledged: it is corrupt or an older copy: %s",
			filepath.Join(c.config.Dir, logFile), rejoinAdvice(c.id.String()))
	}
	if c.mu.damage != nil {
		return c.mu.damage
	}
	c.mu.heard[ID(m.GetFrom())] = c.mu.ticks
	_ = c.mu.node.Step(m) // only stale messages are rejected
	return nil
}

// corruption returns the error that bars this member from the group, or nil.
func (c *Group) corruption() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.damage
}

// wakeUp makes Run call processReady.
func (c *Group) wakeUp() {
	clock.Wake(c.wake)
}

// HasApplied reports whether this process has applied all entries up to index. After a restart the state on
// disk may be newer, but replaying the log temporarily rolls it back.
func (c *Group) HasApplied(index uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.applied >= index
}
