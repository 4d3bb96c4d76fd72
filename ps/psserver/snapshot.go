package psserver

import (
	"maps"
	"slices"

	"parley/internal/param"
	"parley/ps"
)

// scheduledSnapshot is a snapshot to be taken when a range reaches a version.
type scheduledSnapshot struct {
	version, since param.Version
	deliver        func(*ps.FrozenRange)
}

// Snapshot schedules a snapshot of each range in since, to be taken when the range reaches version. take is then called
// with the range's lock held, and must not block. A range has at most one scheduled snapshot, so a later call replaces
// an earlier one. passed is true if some range is already beyond version, and so will deliver no snapshot. since maps
// each range to the version of the caller's last full snapshot of it (see ps.Range.Freeze).
func (s *Server) Snapshot(job param.JobID, since map[param.RangeID]param.Version, version param.Version,
	take func(param.RangeID, *ps.FrozenRange)) (passed bool, err error) {
	all, err := s.findRanges(job, slices.Collect(maps.Keys(since)))
	if err != nil {
		return false, err
	}
	copies := int64(0)
	for _, h := range all {
		h.locked(func() { copies += h.mu.r.FreezeBytes() })
	}
	if err := s.CheckMemory(job, copies); err != nil {
		return false, err
	}
	for id, h := range all {
		h.locked(func() {
			if h.mu.r.Version() > version {
				passed = true
			} else {
				h.mu.due = &scheduledSnapshot{version: version, since: since[id], deliver: func(x *ps.FrozenRange) { take(id, x) }}
				h.takeSnapshotLocked()
			}
		})
	}
	return passed, nil
}

// takeSnapshotLocked takes the snapshot that is due at the range's version.
func (h *hostedRange) takeSnapshotLocked() {
	if d := h.mu.due; d != nil && h.mu.away == nil && h.mu.r.Version() >= d.version {
		h.mu.due = nil
		d.deliver(h.mu.r.Freeze(d.since))
	}
}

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

func (s *Server) pass(job param.JobID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.passes[job]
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

// findRanges returns the given ranges of a job. The error is NotOwner when one of them is
// not here.
func (s *Server) findRanges(job param.JobID, ids []param.RangeID) (map[param.RangeID]*hostedRange, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.jobs[job] == nil {
		return nil, s.unknown(job)
	}
	found := map[param.RangeID]*hostedRange{}
	for _, id := range ids {
		h, err := s.findRangeLocked(job, id)
		if err != nil {
			return nil, err
		}
		found[id] = h
	}
	return found, nil
}
