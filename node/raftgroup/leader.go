package raftgroup

import (
	"context"
	"encoding/json"
	"slices"

	"go.etcd.io/raft/v3"

	"parley/internal/param"
	"parley/internal/process/clock"
)

// updateLeader records the current leader. This member counts as the leader only after it has applied an entry
// of its own term, which proves that it has applied all earlier committed entries.
func (c *Group) updateLeader() {
	c.mu.Lock()
	before, status := c.mu.leads, c.mu.node.BasicStatus()
	c.mu.leader, c.mu.term = ID(status.Lead), status.HardState.GetTerm()
	if !slices.Contains(c.votersLocked(), c.id) { // a non-voter has no election timeout, and would keep a stale leader
		c.mu.leader = 0
	}
	term, _ := c.wal.memory.Term(c.mu.applied)
	leads := status.RaftState == raft.StateLeader && term == c.mu.term && !c.writeFailed
	c.mu.leads = leads
	c.mu.Unlock()
	if leads != before {
		c.growing = leads // others may be waiting to join
		c.notifyLeadership(leads)
	}
}

// stepDown gives up leadership and forgets the leader.
func (c *Group) stepDown() {
	c.mu.Lock()
	leads := c.mu.leads
	c.mu.leads, c.mu.leader = false, 0
	c.mu.Unlock()
	if leads {
		c.notifyLeadership(false)
	}
}

// notifyLeadership reports a gain or loss of leadership, and fails all pending proposals.
func (c *Group) notifyLeadership(leads bool) {
	c.mu.Lock()
	term := c.mu.term
	for _, wait := range c.mu.waits {
		wait <- errNotLeader
	}
	clear(c.mu.waits)
	c.mu.Unlock()
	c.config.Logger.Info("Raft leadership changed", "id", c.id, "leads", leads, "term", term)
	c.config.Lead(leads)
}

var (
	errNotLeader = param.Errorf(param.Retryable, "this coordinator is no longer the leader")
	errNoQuorum  = param.Errorf(param.Retryable, "no quorum: a majority of the coordinators did not respond")
)

// electIfAloneLocked makes the only voter campaign without waiting for the election timeout.
func (c *Group) electIfAloneLocked() {
	if slices.Equal(c.votersLocked(), []ID{c.id}) && c.mu.node.BasicStatus().RaftState == raft.StateFollower {
		_ = c.mu.node.Campaign() // the next tick tries again
	}
}

// checkQuorumLocked makes a leader step down if it has not heard from a quorum for electionTicks. Its followers may
// still receive its heartbeats, and would then never elect another. The Raft library takes up to twice as long to
// notice, so its clock is ticked forward until it does.
func (c *Group) checkQuorumLocked() {
	if c.mu.ticks < electionTicks || c.hasQuorumLocked(c.votersLocked(), c.mu.ticks-electionTicks) {
		return
	}
	for i := 0; i < 2*electionTicks && c.mu.node.BasicStatus().RaftState == raft.StateLeader; i++ {
		c.mu.node.Tick()
	}
}

func (c *Group) shutDown() {
	c.stepDown()
	_ = c.wal.file.Close()
}

// Leader returns the leader, or 0 if there is none. term is 0 unless this member is the leader.
func (c *Group) Leader() (id ID, term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.leads {
		return c.id, c.mu.term
	}
	if c.mu.leader == c.id { // it will lead in a moment
		return 0, 0
	}
	return c.mu.leader, 0
}

// proposal is the payload of a log entry. By and Number identify the waiting call of Propose.
type proposal struct {
	By     ID
	Number uint64
	Data   []byte
}

// Propose replicates an entry, and returns when this member has applied it. It fails unless the member still leads in
// term, since another leader may have committed entries in between. After a param.Retryable error the outcome is
// unknown.
func (c *Group) Propose(ctx context.Context, term uint64, data []byte) error {
	for c.forming() {
		if !clock.Sleep(ctx, tickInterval) {
			return errNoQuorum
		}
	}
	number, done, err := c.propose(term, data)
	if err != nil {
		return err
	}
	c.wakeUp()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.mu.waits, number)
		return errNoQuorum
	}
}

// propose submits an entry to Raft. done receives the result of applying it.
func (c *Group) propose(term uint64, data []byte) (number uint64, done chan error, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.mu.leads || c.mu.term != term {
		return 0, nil, errNotLeader
	}
	c.mu.last++
	text, err := json.Marshal(proposal{By: c.id, Number: c.mu.last, Data: data})
	if err == nil {
		err = c.mu.node.Propose(text)
	}
	if err != nil {
		return 0, nil, param.Errorf(param.Retryable, "the Raft group rejected the proposal: %w", err)
	}
	done = make(chan error, 1)
	c.mu.waits[c.mu.last] = done
	return c.mu.last, done, nil
}

// completeProposal passes the result of an applied proposal to its waiting caller.
func (c *Group) completeProposal(p *proposal, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if wait := c.mu.waits[p.Number]; p.By == c.id && wait != nil {
		wait <- err
		delete(c.mu.waits, p.Number)
	}
}
