package coordserver

import (
	"cmp"
	"context"

	"parley/internal/param"
	"parley/internal/pki"
)

// ownerOf says who has submitted a job: a name for people, and the name of the token, "" in a cluster
// without keys. Only admins are called what their system calls them.
func ownerOf(user string, by *pki.Caller) (name, owner string) {
	switch {
	case by == nil:
		return user, ""
	case by.May(string(pki.Admin)):
		return cmp.Or(user, by.Name), by.Name
	}
	return by.Name, by.Name
}

// Opens reports whether a pass is that of a job.
func (s *Server) Opens(job param.JobID, pass string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.mu.jobs.byID[job]
	return r != nil && r.pass != "" && r.pass == pass
}

// authorizeLocked returns a job that a caller may change, and logs who does what to it. Admins may change
// all jobs, others those that they have submitted.
func (s *Server) authorizeLocked(ctx context.Context, id, what string) (*jobRecord, error) {
	r, err := s.findLocked(id)
	switch by := pki.CallerOf(ctx); {
	case err != nil:
		return nil, err
	case by == nil:
		s.config.Logger.Info("job changed", "job", r.id, "do", what)
	case r.mayChange(by):
		s.config.Logger.Info("job changed", "job", r.id, "do", what, "by", by.Name)
	default:
		return nil, param.Errorf(param.Denied, "job %s was submitted by %s: the token %s can only %s jobs of its own", id, cmp.Or(r.user, "another user"), by.Name, what)
	}
	return r, nil
}

// mayChange reports whether a caller owns the job or is an admin. by is nil in a cluster without authentication.
func (r *jobRecord) mayChange(by *pki.Caller) bool {
	return by == nil || by.Name == r.owner || by.May(string(pki.Admin))
}

// findLocked returns the job that a client asks for.
func (s *Server) findLocked(id string) (*jobRecord, error) {
	if err := s.mu.lead.check(); err != nil {
		return nil, err
	}
	if r := s.mu.jobs.byID[param.JobID(id)]; r != nil {
		return r, nil
	}
	return nil, param.Errorf(param.Invalid, "no job %q here: parley status lists the jobs of this cluster", id)
}
