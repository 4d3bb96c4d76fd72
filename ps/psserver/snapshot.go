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
