package raftgroup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/process/clock"
)

// Member is a coordinator as seen through gossip.
type Member struct {
	ID      ID // 0 for a standalone coordinator
	Address string
	Size    int  // as in Config
	Belong  bool // it is in a group
	Old     bool // as in Config
}

// Joined reports whether this member is, or has been, in a group.
func (c *Group) Joined() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.node != nil
}

// Removed reports whether this member knows that it was removed from its group.
func (c *Group) Removed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := slices.Concat(c.mu.members.GetVoters(), c.mu.members.GetLearners())
	return len(all) > 0 && !slices.Contains(all, uint64(c.id))
}

// Voters returns the IDs of the members that count towards a quorum, in ascending order.
func (c *Group) Voters() []ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.votersLocked()
}

func (c *Group) votersLocked() []ID {
	ids := buffer.Map(c.mu.members.GetVoters(), func(id uint64) ID { return ID(id) })
	slices.Sort(ids)
	return ids
}

// IsActive reports whether a member has sent a message recently. Only the leader hears from all members.
func (c *Group) IsActive(id ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heardLocked(id, c.mu.ticks-2*electionTicks)
}

// heardLocked reports whether a member has sent a message since a tick.
func (c *Group) heardLocked(id ID, since int) bool {
	tick, ever := c.mu.heard[id]
	return id == c.id || ever && tick >= since
}

// hasQuorumLocked reports whether a majority of members has sent a message since the given tick.
func (c *Group) hasQuorumLocked(members []ID, since int) bool {
	return 2*len(c.silentLocked(members, since)) < len(members)
}

func (c *Group) silentLocked(members []ID, since int) []ID {
	return slices.DeleteFunc(slices.Clone(members), func(id ID) bool { return c.heardLocked(id, since) })
}

// reconcile acts on the gossip membership: it bootstraps the group or adds members to it. It also allows
// failed writes to be retried.
func (c *Group) reconcile() error {
	c.retryLater = false
	c.saveAddresses()
	if c.Joined() {
		c.addMembers()
		return nil
	}
	sure := c.bootstrapping || c.config.Size == 1
	// Bootstrap only if two reconciles in a row agree, since gossip may not know all coordinators yet.
	if c.bootstrapping = c.JoinWaitReason() == ""; !c.bootstrapping || !sure {
		return nil
	}
	c.config.Logger.Info("bootstrapping a new Raft group", "id", c.id, "size", c.config.Size)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.node != nil { // a message from a group has just arrived
		return nil
	}
	if err := c.startRaftLocked(); err != nil {
		return err
	}
	if !c.config.Old { // one with existing jobs does not wait for the others to start
		c.mu.formedBy = c.mu.ticks + formTicks
	}
	return c.mu.node.Bootstrap([]raft.Peer{{ID: uint64(c.id)}})
}

// forming reports whether a new group is still adding members. Proposals wait meanwhile, since a group of two tolerates
// no failure.
func (c *Group) forming() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.ticks < c.mu.formedBy
}

// JoinWaitReason says what a member that has not joined a group is waiting for. It is empty for the member
// that should bootstrap the group. Members with the same view agree on that one: the member with existing
// jobs, or else the one with the lowest ID once all are present.
func (c *Group) JoinWaitReason() string {
	others := c.config.Others()
	find := func(is func(Member) bool) string {
		if i := slices.IndexFunc(others, is); i >= 0 {
			return others[i].Address
		}
		return ""
	}
	member := find(func(m Member) bool { return m.Belong })
	old := find(func(m Member) bool { return m.Old && m.ID != 0 })
	alone := find(func(m Member) bool { return m.Old && m.ID == 0 })
	lower := find(func(m Member) bool { return m.ID != 0 && m.ID < c.id })
	willing := 1 + len(slices.DeleteFunc(slices.Clone(others), func(m Member) bool { return m.ID == 0 }))
	switch {
	case c.config.Settled != nil && !c.config.Settled():
		return "a response from the nodes in --join"
	case c.config.Old && (member != "" || old != ""):
		return fmt.Sprintf("an operator: both this coordinator and the one at %s have existing jobs, and a Raft group can start from the jobs of only one. Stop the one whose jobs are "+
			"not needed. %s", cmp.Or(member, old), HowToJoin)
	case member != "":
		return fmt.Sprintf("a vacancy in the Raft group of %s: remove a lost coordinator with parley coordinators --remove", member)
	case c.config.Old:
		return ""
	case old != "":
		return fmt.Sprintf("the coordinator at %s, which bootstraps the Raft group with its jobs", old)
	case alone != "":
		return fmt.Sprintf("the coordinator at %s, which has jobs and runs standalone: restart that one with --coordinators %d", alone, c.config.Size)
	case willing < c.config.Size:
		return fmt.Sprintf("the first start of all %d coordinators", c.config.Size)
	case lower != "" && c.config.Size > 1:
		return fmt.Sprintf("the coordinator at %s, which bootstraps the Raft group", lower)
	}
	return ""
}

// addMembers makes the leader add a coordinator while the group is below its configured size. The newcomer
// starts as a learner and becomes a voter when it has caught up, so one that never does cannot block the
// group.
func (c *Group) addMembers() {
	others := c.config.Others()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.growing = false
	if !c.mu.leads || c.wal.uncompacted() {
		return
	}
	status := c.mu.node.Status()
	for _, m := range others {
		progress, known := status.Progress[uint64(m.ID)]
		switch {
		case m.ID == 0 || len(c.votersLocked()) >= max(c.config.Size, m.Size):
		case !known && !m.Belong && !m.Old:
			c.proposeConfChangeLocked(raftpb.ConfChangeType_ConfChangeAddLearnerNode, m.ID)
			c.growing = true
			return // one at a time
		case progress.IsLearner && progress.Match >= c.mu.applied && c.heardLocked(m.ID, c.mu.ticks-electionTicks):
			c.proposeConfChangeLocked(raftpb.ConfChangeType_ConfChangeAddNode, m.ID)
			c.growing = true
			return
		case progress.IsLearner:
			c.growing = true
		}
	}
}

// proposeConfChangeLocked proposes a change of the group. The library drops it while another one is under way.
func (c *Group) proposeConfChangeLocked(kind raftpb.ConfChangeType, id ID) {
	defer c.wakeUp()
	n := uint64(id)
	if err := c.mu.node.ProposeConfChange(&raftpb.ConfChange{Type: &kind, NodeId: &n}); err != nil {
		c.config.Logger.Warn("cannot change the membership of the Raft group", "error", err)
	}
}

// Remove removes a member from the group, and returns when the change is committed. It fails unless a quorum
// of the remaining members responds: otherwise the group could never commit again.
func (c *Group) Remove(ctx context.Context, id ID) error {
	c.mu.Lock()
	members, since, leads := c.votersLocked(), c.mu.ticks+1, c.mu.leads
	c.mu.Unlock()
	switch {
	case !leads:
		return errNotLeader
	case !slices.Contains(members, id):
		return param.Errorf(param.Invalid, "unknown coordinator %v: the members of the Raft group are %v", id, members)
	}
	for {
		if out, err := c.remove(id, since); out || err != nil {
			return err
		}
		if !clock.Sleep(ctx, 2*tickInterval) {
			return errNoQuorum
		}
	}
}

// remove makes one attempt for Remove, and reports whether the member is out of the group. Only messages from the tick
// since on count as proof that the remaining members respond.
func (c *Group) remove(id ID, since int) (out bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	members := c.votersLocked()
	stay := slices.DeleteFunc(slices.Clone(members), func(m ID) bool { return m == id })
	switch {
	case len(stay) == len(members):
		return true, nil
	case !c.mu.leads:
		return false, errNotLeader
	case len(stay) == 0:
		return false, param.Errorf(param.Invalid, "cannot remove coordinator %v: it is the only member of the Raft group", id)
	case c.hasQuorumLocked(stay, since):
		c.proposeConfChangeLocked(raftpb.ConfChangeType_ConfChangeRemoveNode, id)
	case c.mu.ticks > since+2*electionTicks:
		return false, param.Errorf(param.Invalid, "removing coordinator %v would leave no quorum, because %v is not responding: first remove or restart the unresponsive members", id, c.silentLocked(stay, since))
	}
	return false, nil
}
