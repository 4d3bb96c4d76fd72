package raftgroup

import (
	"context"
	"encoding/json"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"parley/internal/param"
)

// pendingReady is the work from raft.Ready that is not finished yet.
type pendingReady struct {
	ready  *raft.Ready
	queue  []*raftpb.Entry // committed, but not yet applied
	failed bool            // the first of them could not be applied
}

// processReady persists, sends and applies what Raft has ready. An error means that the log cannot be written.
// It applies one entry per call and wakes Run for the next, so that heartbeats continue during a long replay.
func (c *Group) processReady(ctx context.Context) error {
	for c.fetchReady() {
		c.updateLeader()
		if err := c.compact(); err != nil {
			return err
		}
		switch {
		case c.pending.failed && c.retryLater: // stay silent, so that another member is elected
			return nil
		case c.pending.ready != nil && !c.pending.failed:
			if err := c.handleReady(ctx); err != nil {
				return err
			}
		case len(c.pending.queue) == 0:
			return nil
		default:
			c.applyNext()
			if len(c.pending.queue) > 0 && !c.pending.failed {
				c.wakeUp()
				return nil
			}
		}
	}
	return nil
}

// fetchReady takes the next raft.Ready unless one is pending. It returns false if the member has not joined a
// group.
func (c *Group) fetchReady() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.node != nil && c.pending.ready == nil && c.mu.node.HasReady() {
		r := c.mu.node.Ready()
		c.pending.ready = &r
	}
	return c.mu.node != nil
}

func (c *Group) handleReady(ctx context.Context) error {
	r := c.pending.ready
	if !raft.IsEmptySnap(r.Snapshot) && !c.fetchSnapshot(ctx, r.Snapshot) {
		return c.discardPending()
	}
	if err := c.wal.save(r); err != nil {
		return err
	}
	if m := r.Snapshot.GetMetadata(); !raft.IsEmptySnap(r.Snapshot) {
		c.mu.Lock()
		c.mu.applied, c.mu.members, c.pending.queue = m.GetIndex(), m.GetConfState(), nil
		c.mu.Unlock()
	}
	if err := c.send(r.Messages); err != nil {
		return err
	}
	c.writeFailed = false
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range r.CommittedEntries {
		if err := c.applyConfChangeLocked(e); err != nil {
			return err
		}
	}
	c.pending.queue, c.pending.ready = append(c.pending.queue, r.CommittedEntries...), nil
	c.mu.node.Advance(*r)
	return nil
}

// applyConfChangeLocked applies an entry if it changes the membership. It does so ahead of earlier entries that are
// still queued, because the Raft library needs the current members.
func (c *Group) applyConfChangeLocked(e *raftpb.Entry) error {
	if e.GetType() != raftpb.EntryType_EntryConfChange {
		return nil
	}
	change := &raftpb.ConfChange{}
	if err := proto.Unmarshal(e.GetData(), change); err != nil {
		return err
	}
	c.mu.members, c.mu.changed = c.mu.node.ApplyConfChange(change), e.GetIndex()
	if len(c.mu.members.GetVoters()) >= c.config.Size {
		c.mu.formedBy = 0
	}
	if c.mu.leads {
		c.config.Logger.Info("Raft group membership changed", "members", c.votersLocked())
	}
	return nil
}

// applyNext applies the first entry of the queue. What cannot be written is tried again later.
func (c *Group) applyNext() {
	err := c.apply(c.pending.queue[0])
	c.pending.failed = err != nil
	if err != nil {
		c.reportWriteFailure(err)
		c.retryLater = true
		return
	}
	c.writeFailed, c.pending.queue = false, c.pending.queue[1:]
}

// reportWriteFailure logs the first of a series of failed writes. The member cannot lead until a write
// succeeds.
func (c *Group) reportWriteFailure(err error) {
	if !c.writeFailed {
		c.config.Logger.Error("this coordinator cannot persist the Raft log or the replicated jobs, and cannot be the leader until it can: is its disk full?", "error", err)
	}
	c.writeFailed = true
}

// reopen restarts Raft from the log after a failed write. What is lost was never acknowledged.
func (c *Group) reopen() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, err := openLog(c.wal.disk)
	if err != nil {
		return err
	}
	_ = c.wal.file.Close()
	c.wal, c.pending, c.mu.node = next, pendingReady{}, nil
	if next.size == 0 {
		return nil
	}
	return c.startRaftLocked()
}

func (c *Group) send(messages []*raftpb.Message) error {
	for _, m := range messages {
		text, err := proto.Marshal(m)
		if err != nil {
			return err
		}
		c.config.Send(ID(m.GetTo()), text)
		c.repeater.record(m, text)
		if m.GetType() == raftpb.MessageType_MsgSnap { // it is small: the member fetches the rest
			c.mu.Lock()
			c.mu.node.ReportSnapshot(m.GetTo(), raft.SnapshotFinish)
			c.mu.Unlock()
		}
	}
	return nil
}

// fetchSnapshot copies the state that a snapshot stands for, and reports whether it succeeded. The snapshot
// enters the log only afterwards.
func (c *Group) fetchSnapshot(ctx context.Context, s *raftpb.Snapshot) bool {
	if c.retryLater {
		return false
	}
	from, err := ParseID(string(s.GetData()))
	if err == nil {
		err = c.config.Fetch(ctx, from, s.GetMetadata().GetIndex())
	}
	if err != nil {
		c.config.Logger.Warn("cannot fetch a snapshot of the replicated jobs; retrying", "error", err)
		c.retryLater = true
	}
	return err == nil
}

// discardPending restarts Raft from the log and drops the pending work, which was never acknowledged. This
// lets a member that cannot fetch a snapshot from a failed leader vote for the next one.
func (c *Group) discardPending() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = pendingReady{}
	return c.startRaftLocked()
}

func (c *Group) apply(e *raftpb.Entry) error {
	if e.GetType() == raftpb.EntryType_EntryNormal && len(e.GetData()) > 0 {
		var p proposal
		if err := json.Unmarshal(e.GetData(), &p); err != nil {
			return err
		}
		err := c.config.Apply(p.Data)
		if err != nil && param.KindOf(err) != param.Invalid {
			return err
		}
		c.completeProposal(&p, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.applied = e.GetIndex()
	return nil
}

// compact compacts a long log once all committed entries are applied. The first leader does so at once, so that new
// members get a snapshot, which includes jobs from before the group.
func (c *Group) compact() error {
	c.mu.Lock()
	applied, members, leads := c.mu.applied, c.mu.members, c.mu.leads
	c.mu.Unlock()
	if len(c.pending.queue) > 0 || c.wal.size <= c.wal.limit && !(leads && c.wal.uncompacted()) {
		return nil
	}
	return c.wal.compact(applied, members)
}
