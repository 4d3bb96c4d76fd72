package psserver

import (
	"maps"
	"slices"

	"parley/internal/param"
	"parley/ps"
)

// due is a snapshot that is to be taken when a range is at a version.
type due struct {
	version, since param.Version
	take           func(*ps.Frozen)
}

// Snapshot has a snapshot taken of some ranges of a job when each is at the version:
// take is called for each, with the lock of the range, and must not block. A range
// is asked for one snapshot at a time: the last one. passed says that one of them
// was beyond the version already, and that its snapshot will not come. since says of
// which version the caller has a whole one: see ps.Range.Freeze.
func (s *Server) Snapshot(job param.JobID, since map[param.RangeID]param.Version, version param.Version, take func(param.RangeID, *ps.Frozen)) (passed bool, err error) {
	all, err := s.some(job, slices.Collect(maps.Keys(since)))
	if err != nil {
		return false, err
	}
	copies := int64(0)
	for _, h := range all {
		h.mu.Lock()
		copies += h.mu.r.FreezeBytes()
		h.mu.Unlock()
	}
	if err := s.Fits(job, copies); err != nil {
		return false, err
	}
	for id, h := range all {
		h.mu.Lock()
		if h.mu.r.Version() > version {
			passed = true
		} else {
			h.mu.due = &due{version: version, since: since[id], take: func(x *ps.Frozen) { take(id, x) }}
			h.takeLocked()
		}
		h.mu.Unlock()
	}
	return passed, nil
}

// takeLocked takes the snapshot that is due at the range's version.
func (h *hosted) takeLocked() {
	if d := h.mu.due; d != nil && h.mu.away == nil && h.mu.r.Version() >= d.version {
		h.mu.due = nil
		d.take(h.mu.r.Freeze(d.since))
	}
}

// Yielded is a range on its way to another server.
type Yielded struct {
	Spec     ps.Spec
	Era      int
	Pass     string // of the job
	Handover *ps.Handover
}

// Yield takes a range out of service and returns all that it is. Keep puts it back,
// Forget drops it.
func (s *Server) Yield(job param.JobID, id param.RangeID) (*Yielded, error) {
	h, err := s.copyable(job, id)
	if err != nil {
		return nil, err
	}
	pass := s.pass(job)
	h.moving.Store(true)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.leaveLocked(moved(job, id)) // its copy counts until it is in service elsewhere
	return &Yielded{Spec: h.mu.r.Spec(), Era: h.era, Pass: pass, Handover: h.mu.r.Handover()}, nil
}

// copyable returns a range if there is memory for a copy of it.
func (s *Server) copyable(job param.JobID, id param.RangeID) (*hosted, error) {
	h, err := s.hosted(job, id)
	if err != nil {
		return nil, err
	}
	return h, s.Fits(job, h.bytes.Load())
}

func (s *Server) pass(job param.JobID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.passes[job]
}

func moved(job param.JobID, id param.RangeID) error {
	return param.Errorf(param.NotOwner, "range %d of job %s is moving to another node", id, job)
}

// Keep puts a range back into service that was to move.
func (s *Server) Keep(job param.JobID, id param.RangeID) {
	if h, err := s.hosted(job, id); err == nil {
		h.mu.Lock()
		h.mu.away = nil
		h.mu.Unlock()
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
	old, err := s.hosted(job, id)
	if err != nil {
		return s.take(job, id, era, r)
	}
	if old.era == era && old.applied() > r.Applied() { // a copy has taken its place meanwhile
		return param.Errorf(param.Stale, "range %d of job %s is here, and later than the one that comes", id, job)
	}
	if err := s.take(job, id, era, r); err != nil {
		return err
	}
	old.leave(moved(job, id)) // nobody has missed it; what waits for it is asked again
	return nil
}

// take puts a range into service, in place of one that is here.
func (s *Server) take(job param.JobID, id param.RangeID, era int, r *ps.Range) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.passedLocked(job, era); err != nil {
		return err
	}
	if s.mu.jobs[job] == nil {
		s.mu.jobs[job] = map[param.RangeID]*hosted{}
	}
	h := newHosted(job, era, r)
	h.copy.Store(id.IsCopy())
	s.mu.jobs[job][id] = h
	s.note(r)
	return nil
}

func (h *hosted) applied() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.r.Applied()
}

// some returns the given ranges of a job. The error is NotOwner when one of them is
// not here.
func (s *Server) some(job param.JobID, ids []param.RangeID) (map[param.RangeID]*hosted, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.jobs[job] == nil {
		return nil, s.unknown(job)
	}
	found := map[param.RangeID]*hosted{}
	for _, id := range ids {
		h, err := s.hostedLocked(job, id)
		if err != nil {
			return nil, err
		}
		found[id] = h
	}
	return found, nil
}
