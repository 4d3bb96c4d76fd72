// Package council lets several coordinators remember the same, so that one can go on when another is
// gone. Its main type is Council, a member of a Raft group. The member that leads proposes what is to be
// remembered, and Propose returns when a majority has it. All members apply the same entries in the same
// order. package node makes a Council for each coordinator that was told to be one of several, and gives it
// the network and what gossip knows.
//
// A group begins with one member, and the leader takes others in until there are enough. Members are known
// by numbers that they keep in their data folders, and not by their addresses.
//
// Only this package imports go.etcd.io/raft. A Council is safe for concurrent use. Run owns the goroutines.
package council

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"parley/internal/param"
)

// ID numbers a member. It is kept in the data folder.
type ID uint64

func (id ID) String() string { return fmt.Sprintf("%012x", uint64(id)) }

// The leader speaks at each tick. Who has not heard it for electionTicks wants another one.
const (
	tickEvery     = 40 * time.Millisecond
	electionTicks = 10
	// lookEvery is how often a member looks whether others are missing, and tries again what has failed.
	lookEvery = 500 * time.Millisecond
)

// Config says what a member does, and whom it knows.
type Config struct {
	Dir  string // for the member's number and log
	Size int    // the members that the group is to have
	// Old says that there are jobs of before, which the group has to begin with.
	Old bool
	// Others returns the coordinators that gossip tells of, without this one.
	Others func() []Member
	// Send brings a message to a member, or loses it. It does not wait. Several goroutines call it.
	Send func(to ID, message []byte)
	// Apply does what an entry says. After a restart some entries come again. An error that is param.Invalid is the
	// entry's own, and the same at all members. After any other, such as that of a full disk, the entry comes again.
	Apply func(entry []byte) error
	// Fetch replaces all that was applied by what another member has. That one refuses unless it Has the index.
	Fetch func(ctx context.Context, from ID, index uint64) error
	// Lead is called when this member begins to lead, and all entries of before are applied, and when it ends.
	Lead   func(leads bool)
	Logger *slog.Logger
}

// Member is what gossip tells of a coordinator.
type Member struct {
	ID     ID
	Belong bool // it is in a group
	Old    bool // as in Config
}

// Council is one member of the group. Run drives it by ticks, looks and turns.
type Council struct {
	config   Config
	id       ID
	journal  *journal
	first    bool          // this member has begun the group, and others need what it had before
	wake     chan struct{} // there may be something for a turn
	hand     hand
	echo     echo
	founding bool // at the last look, this member was the one to begin the group
	tired    bool // something has failed, and is tried again after the next look
	stuck    bool // something could not be written, and was not since

	mu struct {
		sync.Mutex
		node    *raft.RawNode // nil before the member is in a group
		members *raftpb.ConfState
		leader  ID
		term    uint64
		leads   bool
		applied uint64
		waits   map[uint64]chan error // for proposals of this member, by their numbers
		last    uint64                // number of a proposal
	}
}

// New reads what the member has remembered. Run makes it work.
func New(config Config) (*Council, error) {
	if err := os.MkdirAll(config.Dir, 0o700); err != nil {
		return nil, err
	}
	return restore(config, folder(config.Dir))
}

func restore(config Config, d disk) (*Council, error) {
	c := &Council{config: config, wake: make(chan struct{}, 1), echo: echo{last: map[ID]heartbeat{}}}
	c.mu.waits, c.mu.members = map[uint64]chan error{}, &raftpb.ConfState{}
	var err error
	if c.journal, err = openJournal(d); err != nil {
		return nil, fmt.Errorf("log of the coordinators in %s: %w", config.Dir, err)
	}
	if err = c.identify(d); err == nil && c.journal.size > 0 {
		err = c.belongLocked()
	}
	if err != nil {
		return nil, errors.Join(err, c.journal.file.Close())
	}
	return c, nil
}

// identify reads the member's number, or draws one for a member that is new.
func (c *Council) identify(d disk) error {
	f, err := d.open("id")
	if err != nil {
		return err
	}
	text, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if len(text) == 0 && c.journal.size == 0 {
		c.id = draw()
		f, err := replace(d, "id", func(f file) error { _, err := io.WriteString(f, c.id.String()+"\n"); return err })
		if err != nil {
			return err
		}
		return f.Close()
	}
	if c.id, err = ParseID(strings.TrimSpace(string(text))); err != nil || c.id == 0 {
		return param.Errorf(param.Invalid, "%s has no number of a coordinator: remove the folder %s, and this one joins the others anew", filepath.Join(c.config.Dir, "id"), c.config.Dir)
	}
	return nil
}

// belongLocked makes the member one of a group, which knows what is in its log.
func (c *Council) belongLocked() (err error) {
	if _, c.mu.members, err = c.journal.memory.InitialState(); err != nil {
		return err
	}
	first, err := c.journal.memory.FirstIndex()
	if err != nil {
		return err
	}
	c.mu.applied = first - 1
	c.mu.node, err = raft.NewRawNode(&raft.Config{ID: uint64(c.id), ElectionTick: electionTicks, HeartbeatTick: 1, Storage: storage{c.journal.memory, c},
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 64, CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, Logger: quiet{c.config.Logger}})
	return err
}

// storage gives members that are far behind the group as it is now. The rest they fetch from the member whose number
// is in the snapshot.
type storage struct {
	*raft.MemoryStorage
	council *Council
}

// Snapshot implements raft.Storage. The library calls it from its own methods, so the lock is held.
func (s storage) Snapshot() (*raftpb.Snapshot, error) {
	snapshot, err := s.CreateSnapshot(s.council.mu.applied, s.council.mu.members, nil)
	if errors.Is(err, raft.ErrSnapOutOfDate) {
		snapshot, err = s.MemoryStorage.Snapshot()
	}
	if err != nil {
		return nil, err
	}
	snapshot = proto.Clone(snapshot).(*raftpb.Snapshot)
	snapshot.Data = []byte(s.council.id.String())
	return snapshot, nil
}

// ID returns the member's number.
func (c *Council) ID() ID { return c.id }

// Run takes part in the group until ctx ends.
func (c *Council) Run(ctx context.Context) error {
	defer c.rest()
	ctx, cancel := context.WithCancel(ctx)
	var echoing sync.WaitGroup
	echoing.Go(func() { c.echo.run(ctx, c.config.Send) })
	defer echoing.Wait()
	defer cancel()
	turn := func() error { return c.turn(ctx) }
	tick, look := time.NewTicker(tickEvery), time.NewTicker(lookEvery)
	defer tick.Stop()
	defer look.Stop()
	for err := c.look(); ; err = c.echo.during(turn) {
		for err != nil && ctx.Err() == nil {
			c.complain(err)
			c.yield()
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
			if err := c.look(); err != nil {
				return err
			}
		case <-c.wake:
		}
	}
}

// tick lets the library know that time has passed.
func (c *Council) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.node != nil {
		c.mu.node.Tick()
	}
}

// look does what depends on the coordinators that gossip tells of: a member founds a group, or has others join.
// What could not be stored is tried again.
func (c *Council) look() error {
	c.tired = false
	if c.Belongs() {
		c.invite()
		return nil
	}
	sure := c.founding || c.config.Size == 1
	if c.founding = c.founds(); !c.founding || !sure { // gossip may not know all of them yet
		return nil
	}
	c.config.Logger.Info("this coordinator begins a group", "id", c.id, "size", c.config.Size)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.node != nil { // another member has spoken to it just now
		return nil
	}
	c.first = c.config.Old
	if err := c.belongLocked(); err != nil {
		return err
	}
	return c.mu.node.Bootstrap([]raft.Peer{{ID: uint64(c.id)}})
}

// founds decides whether this member is the one that begins the group. All that know the same coordinators
// decide alike: the one with jobs of before, or the one with the lowest number when all are there.
func (c *Council) founds() bool {
	others := c.config.Others()
	if slices.ContainsFunc(others, func(m Member) bool { return m.Belong }) {
		return false
	}
	old := slices.ContainsFunc(others, func(m Member) bool { return m.Old })
	switch {
	case c.config.Size == 1, c.config.Old && !old:
		return true
	case c.config.Old:
		c.config.Logger.Warn("several coordinators have jobs of before: give all but one of them an empty --data-dir")
		return false
	}
	return !old && len(others)+1 >= c.config.Size && !slices.ContainsFunc(others, func(m Member) bool { return m.ID < c.id })
}

// Step takes a message of another member.
func (c *Council) Step(message []byte) error {
	m := &raftpb.Message{}
	if err := proto.Unmarshal(message, m); err != nil {
		return param.Errorf(param.Invalid, "a message between coordinators: %w", err)
	}
	if ID(m.GetTo()) != c.id {
		return param.Errorf(param.Invalid, "a message for coordinator %v came to %v", ID(m.GetTo()), c.id)
	}
	defer c.poke()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.node == nil { // a group has taken this member in
		if err := c.belongLocked(); err != nil {
			return err
		}
	}
	_ = c.mu.node.Step(m) // it refuses what is out of date, which is nobody's fault
	return nil
}

// poke has Run take a turn.
func (c *Council) poke() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Propose has all members apply an entry, and returns when this one has. An error that is param.Retryable says that
// nobody knows whether they will.
func (c *Council) Propose(ctx context.Context, data []byte) error {
	number, done, err := c.propose(data)
	if err != nil {
		return err
	}
	c.poke()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.mu.waits, number)
		return param.Errorf(param.Retryable, "a majority of the coordinators has not answered")
	}
}

// propose gives an entry to the library, and returns where this member says that it has applied it.
func (c *Council) propose(data []byte) (number uint64, done chan error, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.mu.leads {
		return 0, nil, param.Errorf(param.Retryable, "this coordinator does not lead any more")
	}
	c.mu.last++
	text, err := json.Marshal(proposal{By: c.id, Number: c.mu.last, Data: data})
	if err == nil {
		err = c.mu.node.Propose(text)
	}
	if err != nil {
		return 0, nil, param.Errorf(param.Retryable, "the coordinators do not agree: %w", err)
	}
	done = make(chan error, 1)
	c.mu.waits[c.mu.last] = done
	return c.mu.last, done, nil
}
