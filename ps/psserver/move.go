package psserver

import (
	"parley/internal/param"
	"parley/ps"
)

// RangeTransfer is the state of a range that is sent to another server, for a move or a replica.
type RangeTransfer struct {
	Spec     ps.Spec
	Era      int
	Pass     string // of the job
	Handover *ps.Handover
}

// Yield takes a range out of service and returns its state, for a move. CancelMove undoes that, and Forget
// completes it.
func (s *Server) Yield(job param.JobID, id param.RangeID) (*RangeTransfer, error) {
	h, err := s.copyable(job, id)
	if err != nil {
		return nil, err
	}
	pass := s.pass(job)
	h.moving.Store(true)
	h.mu.Lock()
	defer h.mu.Unlock()
	// The range stays on this server, and counts toward its memory, until Forget completes the move.
	h.retireLocked(moved(job, id))
	return &RangeTransfer{Spec: h.mu.r.Spec(), Era: h.era, Pass: pass, Handover: h.mu.r.Handover()}, nil
}

// copyable returns a range if there is memory for a copy of it.
func (s *Server) copyable(job param.JobID, id param.RangeID) (*hostedRange, error) {
	h, err := s.findRange(job, id)
	if err != nil {
		return nil, err
	}
	return h, s.CheckMemory(job, h.bytes.Load())
}

func moved(job param.JobID, id param.RangeID) error {
	return param.Errorf(param.NotOwner, "range %d of job %s is moving to another node", id, job)
}

// CancelMove puts a yielded range back into service.
func (s *Server) CancelMove(job param.JobID, id param.RangeID) {
	if h, err := s.findRange(job, id); err == nil {
		h.locked(func() { h.mu.away = nil })
		h.moving.Store(false)
	}
}

// Forget drops a range that has moved.
func (s *Server) Forget(job param.JobID, id param.RangeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.jobs[job], id)
}

// Adopt takes in a range that comes from another server. The error is Stale when the
// range is of an era that is over.
func (s *Server) Adopt(job param.JobID, era int, r *ps.Range) error {
	return s.adopt(job, r.Spec().ID, era, r)
}

func (s *Server) adopt(job param.JobID, id param.RangeID, era int, r *ps.Range) error {
	old, err := s.findRange(job, id)
	if err != nil {
		return s.install(job, id, era, r)
	}
	if old.era == era && old.applied() > r.Applied() { // a copy has taken its place meanwhile
		return param.Errorf(param.Stale, "range %d of job %s is already on this node, in a newer state than the incoming one", id, job)
	}
	if err := s.install(job, id, era, r); err != nil {
		return err
	}
	old.retire(moved(job, id)) // nobody has missed it; what waits for it is asked again
	return nil
}

// install puts a range into service, in place of one that is here.
func (s *Server) install(job param.JobID, id param.RangeID, era int, r *ps.Range) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkEraLocked(job, era); err != nil {
		return err
	}
	if s.mu.jobs[job] == nil {
		s.mu.jobs[job] = map[param.RangeID]*hostedRange{}
	}
	h := newHostedRange(job, era, r)
	h.isReplica.Store(id.IsCopy())
	s.mu.jobs[job][id] = h
	s.noteMethod(r)
	return nil
}

func (h *hostedRange) applied() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.r.Applied()
}
