package psserver

import (
	"parley/internal/param"
	"parley/ps"
)

// This file moves ranges between servers, on the orders that the node's agent passes on. The old server calls Yield,
// and the agent sends the result to the new one, which calls Adopt. The old server then calls Forget, or CancelMove if
// the move has failed. Meanwhile requests are rejected with NotOwner, and clients retry them.
//
// A hostedRange is a range on this server, and h.mu.core its state machine. To retire it is to reject its pending and
// future requests with an error, which h.mu.unavailable keeps. A replica is in the same table as the ranges, under an
// id of its own for which IsCopy is true. An update is one applied round, or one contribution in the asynchronous
// modes.

// RangeTransfer is the state of a range that is sent to another server, for a move or a replica.
type RangeTransfer struct {
	Spec     ps.Spec      // the range's configuration
	Era      int          // the era that it belongs to
	Pass     string       // the job's access token (Server.Protect)
	Handover *ps.Handover // its parameters and the round in progress
}

// Yield takes a range out of service and returns its state, for a move. CancelMove undoes that, and Forget
// completes it.
func (s *Server) Yield(job param.JobID, id param.RangeID) (*RangeTransfer, error) {
	h, err := s.copyable(job, id)
	if err != nil {
		return nil, err
	}
	pass := s.pass(job)
	// A moving range is left out of Holdings, the list of its ranges that this server reports to a coordinator.
	h.moving.Store(true)
	h.mu.Lock()
	defer h.mu.Unlock()
	// The range stays on this server, and counts toward its memory, until Forget completes the move.
	h.retireLocked(movedError(job, id))
	return &RangeTransfer{Spec: h.mu.core.Spec(), Era: h.era, Pass: pass, Handover: h.mu.core.Handover()}, nil
}

// copyable returns a range if there is memory for a copy of it.
func (s *Server) copyable(job param.JobID, id param.RangeID) (*hostedRange, error) {
	h, err := s.findRange(job, id)
	if err != nil {
		return nil, err
	}
	return h, s.CheckMemory(job, h.bytes.Load())
}

func movedError(job param.JobID, id param.RangeID) error {
	return param.Errorf(param.NotOwner, "range %d of job %s is moving to another node", id, job)
}

// CancelMove puts a yielded range back into service.
func (s *Server) CancelMove(job param.JobID, id param.RangeID) {
	if h, err := s.findRange(job, id); err == nil {
		h.locked(func() { h.mu.unavailable = nil })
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

// adopt puts a range or replica into service under an id. It replaces one that is here already, unless that is of the
// same era and has applied more updates.
func (s *Server) adopt(job param.JobID, id param.RangeID, era int, r *ps.Range) error {
	old, err := s.findRange(job, id)
	if err != nil {
		return s.install(job, id, era, r)
	}
	if old.era == era && old.applied() > r.Applied() { // such as a replica that was promoted meanwhile
		return param.Errorf(param.Stale,
			"range %d of job %s is already on this node, in a newer state than the incoming one", id, job)
	}
	if err := s.install(job, id, era, r); err != nil {
		return err
	}
	old.retire(movedError(job, id)) // clients retry the requests that wait for it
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
	// The server notes whether it has a full-batch range, on which even a small request can start a long computation.
	s.noteMethod(r)
	return nil
}

// applied returns the number of updates that the range has applied.
func (h *hostedRange) applied() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.core.Applied()
}
