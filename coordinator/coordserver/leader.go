package coordserver

import (
	"cmp"
	"context"

	"parley/internal/param"
)

// CommitFunc commits an entry to the Raft log; each coordinator then passes it to ApplyEntry. It fails once
// the leader's term has ended.
type CommitFunc func(entry []byte) error

// replicated reports whether this coordinator is a member of a Raft group.
func (s *Server) replicated() bool { return s.config.Group != nil }

// Lead tells the server that it has become the Raft leader, or with nil that it has lost leadership. A new
// leader recovers the jobs from the store, as after a restart. A former leader drops them, and its nodes
// reconnect to the next one. Lead returns at once, because the leader must keep sending heartbeats and
// loading thousands of jobs takes seconds.
func (s *Server) Lead(commit CommitFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.terms, s.mu.commit = s.mu.terms+1, commit
	s.signalRecoveredLocked()
	if commit != nil && !s.mu.stopped {
		term := s.mu.terms
		s.mu.begins = make(chan struct{})
		s.tasks.Go(func() { s.recoverJobs(term) })
		return
	}
	s.mu.rests = true
	for _, x := range s.mu.sessions {
		x.cancel(param.Errorf(param.Retryable, "another coordinator is now the leader"))
	}
	clear(s.mu.sessions)
	clear(s.mu.jobs)
	clear(s.mu.started)
	s.mu.order, s.mu.forgotten, s.mu.active, s.mu.unwritten, s.mu.leaving, s.mu.coming = nil, nil, nil, nil, nil, nil
	s.mu.loads = newLoadTracker()
}

// recoverJobs loads the stored jobs and continues them, if this coordinator is still the leader.
func (s *Server) recoverJobs(term int) {
	jobs := s.load()
	roster := s.loadRoster()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.terms == term {
		s.mu.lost = roster
		s.mu.clock = pausableClock{} // its pauses as a follower are no part of any job
		s.recoverJobsLocked(jobs)
		s.mu.rests = false
		s.signalRecoveredLocked()
	}
}

// signalRecoveredLocked wakes the callers of awaitRecovery.
func (s *Server) signalRecoveredLocked() {
	if s.mu.begins != nil {
		close(s.mu.begins)
		s.mu.begins = nil
	}
}

// awaitRecovery waits until a new leader has recovered the jobs, so that nodes need not keep retrying.
func (s *Server) awaitRecovery(ctx context.Context) {
	s.mu.Lock()
	begins := s.mu.begins
	s.mu.Unlock()
	if begins != nil {
		select {
		case <-begins:
		case <-ctx.Done():
		}
	}
}

// checkLeaderLocked returns an error unless this coordinator is the leader.
func (s *Server) checkLeaderLocked() error {
	if !s.mu.rests {
		return nil
	}
	switch bind, self := s.config.Leader(); {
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
	term := s.mu.terms
	var err error
	panicked := s.catch("", func() { err = changeLocked() }) // the lock must be released
	s.mu.Unlock()
	err = cmp.Or(panicked, err)
	if err != nil || !s.replicated() {
		return err
	}
	err = s.writeAll(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.mu.terms != term {
		return param.Errorf(param.Retryable, "a quorum of the coordinators has not confirmed this: try again")
	}
	return nil
}
