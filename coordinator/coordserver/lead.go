package coordserver

import (
	"context"

	"parley/internal/param"
)

// Commit has several coordinators remember an entry, which each of them gives to ApplyEntry. It fails when the
// term of the leader that has got it is over.
type Commit func(entry []byte) error

// several reports whether this coordinator is one of a group.
func (s *Server) several() bool { return s.config.Group != nil }

// Lead says that this one leads several coordinators from now on, or with nil that it ends. Who begins to takes up the jobs that all remember, as a
// coordinator that was started again. Who ends forgets them, and the nodes go to the next one. Lead returns at once: whoever
// leads has to go on saying so, and to read thousands of jobs takes seconds.
func (s *Server) Lead(commit Commit) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.terms, s.mu.commit = s.mu.terms+1, commit
	s.begunLocked()
	if commit != nil && !s.mu.stopped {
		term := s.mu.terms
		s.mu.begins = make(chan struct{})
		s.chores.Go(func() { s.takeUp(term) })
		return
	}
	s.mu.rests = true
	for _, x := range s.mu.sessions {
		x.cancel(param.Errorf(param.Retryable, "another coordinator leads now"))
	}
	clear(s.mu.sessions)
	clear(s.mu.jobs)
	clear(s.mu.started)
	s.mu.order, s.mu.forgotten, s.mu.active, s.mu.unwritten, s.mu.leaving, s.mu.coming = nil, nil, nil, nil, nil, nil
	s.mu.loads = newLoads()
}

// takeUp takes up the jobs that all remember, if this one still leads then.
func (s *Server) takeUp(term int) {
	jobs := s.load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.terms == term {
		s.takeUpLocked(jobs)
		s.mu.rests = false
		s.begunLocked()
	}
}

// begunLocked lets those go on who wait until this one has taken up the jobs.
func (s *Server) begunLocked() {
	if s.mu.begins != nil {
		close(s.mu.begins)
		s.mu.begins = nil
	}
}

// begun waits until this one has taken up the jobs, if it is about to: else all nodes would ask again and again.
func (s *Server) begun(ctx context.Context) {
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

// leadsLocked refuses what only the coordinator that leads can do.
func (s *Server) leadsLocked() error {
	if !s.mu.rests {
		return nil
	}
	switch bind, self := s.config.Leader(); {
	case bind == "":
		return param.Errorf(param.Retryable, "the coordinators have no leader at the moment: a majority of them must be there")
	case self:
		return param.Errorf(param.Retryable, "this coordinator has just begun to lead, and reads the jobs")
	default:
		return param.Errorf(param.NotOwner, "the coordinator of this cluster is at %s", bind)
	}
}

// agreed does what a caller has asked for, and returns when several coordinators remember it. So the caller may rely on
// its answer, whichever of them dies. A leader that is cut off from the others takes a moment to notice that. It answers with
// an error that is param.Retryable.
func (s *Server) agreed(ctx context.Context, changeLocked func() error) error {
	s.begun(ctx)
	s.mu.Lock()
	term, err := s.mu.terms, changeLocked()
	s.mu.Unlock()
	if err != nil || !s.several() {
		return err
	}
	err = s.writeAll(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil || s.mu.terms != term {
		return param.Errorf(param.Retryable, "a majority of the coordinators has not confirmed this: ask again")
	}
	return nil
}
