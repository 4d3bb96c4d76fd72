package coordserver

// This file follows the coordinator's role in a Raft group (docs/adr/0031-raft.md). Package node/rafthost calls
// Server.Lead after each election. Only the leader has jobs and sessions in memory, and the others just apply its log
// to their stores. Without a group, the coordinator always counts as the leader here.

import (
	"cmp"
	"context"

	"parley/internal/param"
)

// leadership is this coordinator's role in its Raft group. The lock guards it.
type leadership struct {
	leader  func() (bind string, self bool) // returns the leader's address, or "", and whether it is this coordinator
	standby bool                            // another coordinator leads, or this one has not recovered the jobs yet
	// term counts the calls of Lead. Code that has released the lock compares it to notice an election meanwhile. It is
	// not Raft's term.
	term int
	// commit is the argument of the last call of Lead. It is nil on a follower, and without a group.
	commit CommitFunc
	// recovered is closed when a new leader has recovered the jobs, or has lost its leadership before. It is nil unless
	// a recovery is under way.
	recovered chan struct{}
}

// CommitFunc commits an entry to the Raft log; each coordinator then passes it to ApplyEntry. It fails once
// the leader's term has ended.
type CommitFunc func(entry []byte) error

// Lead tells the server that it has become the Raft leader, or with nil that it has lost leadership. A new
// leader recovers the jobs from the store, as after a restart. A former leader drops them, and its nodes
// reconnect to the next one. Lead returns at once, because the leader must keep sending heartbeats and
// loading thousands of jobs takes seconds.
func (s *Server) Lead(commit CommitFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lead.term++
	s.lead.commit = commit
	s.lead.signalRecovered()
	if commit != nil && !s.stopped {
		term := s.lead.term
		s.lead.recovered = make(chan struct{})
		s.tasks.Go(func() { s.recoverJobs(term) })
		return
	}
	s.lead.standby = true
	// This ends all sessions of nodes, forgets the pending removals of ended jobs, and drops all jobs from memory
	// without ending them.
	s.members.resetLocked()
	s.retention.resetLocked()
	s.driver.resetLocked()
}

// recoverJobs loads the stored jobs and continues them, if this coordinator is still the leader.
func (s *Server) recoverJobs(term int) {
	jobs := s.store.load()
	// The roster is the stored list of nodes, from which the status shows the lost ones. A former member is shown as
	// lost only if it does not register again within Limits.Takeover.
	lost := s.store.loadRoster(s.config.Limits.Takeover)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lead.term == term {
		s.members.roster.lost = lost
		// The clock leaves out the times in which this process was suspended. Those from its time as a follower concern
		// no job, so it starts afresh.
		s.clock = pausableClock{}
		s.recoverJobsLocked(jobs)
		s.lead.standby = false
		s.lead.signalRecovered()
	}
}

// signalRecovered wakes the callers of awaitRecovery.
func (l *leadership) signalRecovered() {
	if l.recovered != nil {
		close(l.recovered)
		l.recovered = nil
	}
}

// awaitRecovery waits until a new leader has recovered the jobs, so that nodes need not keep retrying.
func (s *Server) awaitRecovery(ctx context.Context) {
	s.mu.Lock()
	recovered := s.lead.recovered
	s.mu.Unlock()
	if recovered != nil {
		select {
		case <-recovered:
		case <-ctx.Done():
		}
	}
}

// check returns an error unless this coordinator is the leader.
func (l *leadership) check() error {
	if !l.standby {
		return nil
	}
	switch bind, self := l.leader(); {
	case bind == "":
		return param.Errorf(param.Retryable,
			"the coordinators have no leader at the moment: a quorum (majority) of them must be running")
	case self:
		return param.Errorf(param.Retryable, "this coordinator has just become the leader and is loading the jobs")
	default:
		return param.Errorf(param.NotOwner, "the coordinator of this cluster is at %s", bind)
	}
}

// commitChange calls changeLocked under the lock. In a Raft group it returns only when the change is committed, so that
// it survives the loss of any coordinator. A leader that has lost its quorum takes a moment to notice, and then returns
// a param.Retryable error.
func (s *Server) commitChange(ctx context.Context, changeLocked func() error) error {
	s.awaitRecovery(ctx)
	s.mu.Lock()
	term := s.lead.term
	var err error
	panicked := s.catch("", func() { err = changeLocked() }) // a panic must not leave the lock held
	s.mu.Unlock()
	err = cmp.Or(panicked, err)
	// replicated says that there is a Raft group. Without one, the change is stored in the background.
	if err != nil || !s.replicated() {
		return err
	}
	// This commits the pending changes of all jobs to the Raft log. With true, it includes the jobs that are backing
	// off after a failed write.
	err = s.writer.writeAll(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.lead.term != term {
		return param.Errorf(param.Retryable, "a quorum of the coordinators has not confirmed this: try again")
	}
	return nil
}
