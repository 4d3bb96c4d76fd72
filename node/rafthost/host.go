// Package rafthost connects a Raft group (node/raftgroup) to a node, for highly available coordinators.
// The main type is Host. It finds the other members by gossip, carries Raft messages and snapshots over
// gRPC, applies committed entries to the directory of jobs, and replicates finished models.
//
// New starts nothing, and Run owns all goroutines. The other methods may be called from any goroutine.
package rafthost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"parley/coordinator/coordserver"
	"parley/internal/net/rpc"
	"parley/internal/process/clock"
	"parley/node/agent"
	"parley/node/gossip"
	"parley/node/raftgroup"
)

const (
	// commitTimeout bounds the wait for a proposal to commit.
	commitTimeout = 10 * time.Second
	// leaderlessFor is how long a coordinator is without a leader before it logs why.
	leaderlessFor = 5 * time.Second
	// announceInterval is how often the Raft state is checked for changes to publish. Gossip sends no more often.
	announceInterval = 200 * time.Millisecond
)

// Config describes the node that a Host runs on.
type Config struct {
	Dir     string // of the Raft log
	JobsDir string // the replicated state: the coordinator's directory of jobs
	Size    int    // of the group; 0 for a member that is restarted without the flag
	Address string // at which other nodes reach this one
	Network rpc.Network
	Gossip  Gossip
	Logger  *slog.Logger
}

// Gossip is how coordinators find each other.
type Gossip interface {
	// Peers returns the live nodes.
	Peers() []gossip.Member
	// Settled reports whether Peers is complete enough to form a group.
	Settled() bool
	// Leader returns the address of another node that claims to be the leader, or "".
	Leader() string
	// Announce publishes this coordinator's state in the group. It does not wait for other nodes.
	Announce(gossip.RaftState) error
}

// Host runs one member of a Raft group of coordinators.
type Host struct {
	*raftgroup.Group
	config Config
	coord  *coordserver.Server
	agent  *agent.Agent
	// hasJobs says that the coordinator had jobs before it joined a group.
	hasJobs bool
	// jobEnded says that there may be models which this coordinator lacks.
	jobEnded atomic.Bool
	copying  sync.Mutex // held while a model is copied
	// leadChanged, of capacity 1, says that this coordinator has gained or lost the leadership.
	leadChanged chan struct{}

	mu    sync.Mutex
	peers map[raftgroup.ID]chan []byte
	tasks errgroup.Group
	ctx   context.Context // of Run
}

// New opens the Raft log, or prepares to form a group. Call Attach before Run.
func New(config Config) (*Host, error) {
	h := &Host{config: config, peers: map[raftgroup.ID]chan []byte{}, leadChanged: make(chan struct{}, 1)}
	if err := recoverJobs(config.JobsDir); err != nil {
		return nil, err
	}
	if !raftgroup.Exists(config.Dir) {
		jobs, _ := os.ReadDir(config.JobsDir) // there may be none
		h.hasJobs = len(jobs) > 0
	}
	var err error
	h.Group, err = raftgroup.New(raftgroup.Config{Dir: config.Dir, Size: config.Size, Old: h.hasJobs, Logger: config.Logger,
		Others: h.others, Settled: config.Gossip.Settled, Send: h.send, Fetch: h.fetch, Lead: h.lead, Apply: h.apply})
	if err != nil {
		return nil, err
	}
	h.jobEnded.Store(true)
	// The first gossip message must carry the Raft state, or other nodes would take this one for a single
	// coordinator. The error only says that gossip does not run yet.
	_ = config.Gossip.Announce(h.raftState())
	return h, nil
}

// Attach connects the coordinator, whose jobs are replicated, and the agent, which stores the models.
// They are not in Config because both are made with methods of the Host.
func (h *Host) Attach(coord *coordserver.Server, a *agent.Agent) { h.coord, h.agent = coord, a }

// others returns the other coordinators known from gossip. A restarted one may appear twice, and the newer entry wins.
func (h *Host) others() (others []raftgroup.Member) {
	var members []gossip.Member
	for _, m := range h.config.Gossip.Peers() {
		if m.Council != (gossip.RaftState{}) && !m.Council.Out && raftgroup.ID(m.Council.ID) != h.ID() && m.Bind != h.config.Address {
			members = append(members, m)
		}
	}
	slices.SortFunc(members, func(x, y gossip.Member) int { return cmp.Compare(y.Started, x.Started) })
	for _, m := range members {
		s := m.Council
		if !slices.ContainsFunc(others, func(o raftgroup.Member) bool { return o.Address == m.Bind || s.ID != 0 && o.ID == raftgroup.ID(s.ID) }) {
			others = append(others, raftgroup.Member{ID: raftgroup.ID(s.ID), Address: m.Bind, Size: s.Size, Belong: s.Belongs, Old: s.Old})
		}
	}
	return others
}

// LiveAddress returns a coordinator's address from gossip, or "".
func (h *Host) LiveAddress(id raftgroup.ID) string {
	if id == h.ID() {
		return h.config.Address
	}
	for _, m := range h.others() {
		if m.ID == id && id != 0 {
			return m.Address
		}
	}
	return ""
}

// AddressOf returns a coordinator's current or last known address, or "".
func (h *Host) AddressOf(id raftgroup.ID) string { return cmp.Or(h.LiveAddress(id), h.Addresses()[id]) }

// PeerAddresses returns the addresses of the other members.
func (h *Host) PeerAddresses() []string {
	return slices.Sorted(maps.Values(h.Addresses()))
}

// WaitReason says what a coordinator waits for that knows no leader. It is empty without a group, and during an election.
func (h *Host) WaitReason() string {
	if h == nil {
		return ""
	}
	if !h.Joined() {
		return h.JoinWaitReason()
	}
	if leader, _ := h.Leader(); leader != 0 || h.Removed() {
		return ""
	}
	if leader := h.config.Gossip.Leader(); leader != "" {
		return fmt.Sprintf("the leader at %s, which is not contacting it. This coordinator may have been removed from the Raft group. %s", leader, raftgroup.HowToJoin)
	}
	members := h.Voters()
	var missing []string
	for _, id := range members {
		if h.LiveAddress(id) == "" {
			missing = append(missing, fmt.Sprintf("%v at %s", id, cmp.Or(h.AddressOf(id), "an unknown address")))
		}
	}
	if 2*len(missing) < len(members) {
		return ""
	}
	return fmt.Sprintf("%d more of its %d coordinators. Missing: %s", len(missing)-(len(members)-1)/2, len(members), strings.Join(missing, ", "))
}

// Run runs the member until ctx ends.
func (h *Host) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h.mu.Lock()
	h.ctx = ctx
	h.mu.Unlock()
	for _, run := range []func(context.Context){h.announceChanges, h.logWaitReason, h.syncModels} {
		h.tasks.Go(func() error { run(ctx); return nil })
	}
	err := h.Group.Run(ctx)
	cancel()
	return errors.Join(err, h.tasks.Wait())
}

func (h *Host) raftState() gossip.RaftState {
	_, term := h.Leader()
	return gossip.RaftState{ID: uint64(h.ID()), Size: h.config.Size, Belongs: h.Joined(), Out: h.Removed(), Old: h.hasJobs, Leads: term}
}

// announceChanges publishes each change of the Raft state, and one of leadership at once.
func (h *Host) announceChanges(ctx context.Context) {
	ticker := time.NewTicker(announceInterval)
	defer ticker.Stop()
	var told gossip.RaftState
	for ctx.Err() == nil {
		if now := h.raftState(); now != told {
			err := h.config.Gossip.Announce(now)
			if err == nil { // otherwise the next tick tries again
				told = now
			}
		}
		select {
		case <-h.leadChanged:
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

// logWaitReason logs why this coordinator is not taking part in the group. It logs each reason once, after it has
// persisted for a while.
func (h *Host) logWaitReason(ctx context.Context) {
	for before, said := "", ""; ; {
		if !clock.Sleep(ctx, leaderlessFor/2) {
			return
		}
		now := h.WaitReason()
		switch {
		case h.Removed():
			now = "this coordinator was removed from its Raft group. " + raftgroup.HowToJoin
		case now != "":
			now = "this coordinator waits for " + now
		}
		if now == before && now != said {
			said = now
			if now != "" {
				h.config.Logger.Warn(now, "id", h.ID())
			}
		}
		before = now
	}
}

// lead starts or stops the coordinator when leadership changes.
func (h *Host) lead(leads bool) {
	defer clock.Wake(h.leadChanged) // last, so that the coordinator is ready for the nodes that then come
	if !leads {
		h.coord.Lead(nil)
		return
	}
	_, term := h.Leader()
	h.coord.Lead(func(entry []byte) error {
		ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
		defer cancel()
		return h.Propose(ctx, term, entry)
	})
}

// apply applies a committed entry to the directory of jobs.
func (h *Host) apply(entry []byte) error {
	change, err := coordserver.ApplyEntry(h.config.JobsDir, entry)
	if change.Ends() {
		h.jobEnded.Store(true)
	}
	if change.Remove && err == nil {
		h.dropModel(change.Job)
	}
	return err
}
