package coordserver

import (
	"cmp"
	"context"

	"parley/internal/param"
)

// leadership is this coordinator's role in its Raft group.
type leadership struct {
	leader    func() (bind string, self bool) // Config.Leader
	standby   bool                            // another coordinator leads, or this one has not recovered the jobs yet
	term      int                             // counts the calls of Lead
	commit    CommitFunc                      // of the last call
	recovered chan struct{}                   // closed when the jobs are recovered or leadership is lost; nil if neither is pending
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
	s.members.resetLocked()
	s.retention.resetLocked()
	s.driver.resetLocked()
}

// recoverJobs loads the stored jobs and continues them, if this coordinator is still the leader.
func (s *Server) recoverJobs(term int) {
	jobs := s.store.load()
	roster := s.store.loadRoster(s.config.Limits.Takeover)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lead.term == term {
		s.members.roster.lost = roster
		s.clock = pausableClock{} // pauses from its time as a follower do not concern any job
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
	begins := s.lead.recovered
	s.mu.Unlock()
	if begins != nil {
		select {
		case <-begins:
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
		return param.Errorf(param.Retryable, "the coordinators have no leader at the moment: a quorum (majority) of them must be running")
	case self:
		return param.Errorf(param.Retryable, "this coordinator has just become the leader and is loading the jobs")
	default:
		return param.Errorf(param.NotOwner, "the coordinator of this cluster is at %s", bind)
	}
}

// commitChange applies a caller's change and returns when the Raft group has committed it, so that it
// survives the loss of any coordinator. A leader that has lost its quorum takes a moment to notice, and
// then returns a param.Retryable error.
func (s *Server) commitChange(ctx context.Context, changeLocked func() error) error {
	s.awaitRecovery(ctx)
	s.mu.Lock()
	term := s.lead.term
	var err error
	panicked := s.catch("", func() { err = changeLocked() }) // a panic must not leave the lock held
	s.mu.Unlock()
	err = cmp.Or(panicked, err)
	if err != nil || !s.replicated() {
		return err
	}
	err = s.writer.writeAll(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.lead.term != term {
		return param.Errorf(param.Retryable, "a quorum of the coordinators has not confirmed this: try again")
	}
	return nil
}
