package psserver

import (
	"maps"
	"slices"

	"parley/internal/param"
	"parley/ps"
)

// This file takes the snapshots of a checkpoint. A checkpoint needs all ranges at one version, so the coordinator
// chooses one that is slightly ahead, and the node's agent schedules it with Snapshot. Each range is frozen by the push
// that brings it to that version, and the agent writes it while rounds continue.
//
// To freeze a range is to capture its state, by a copy or a copy-on-write view. The result is a delta, with only the
// parameters that changed since the last full snapshot, if these are few. h.mu.core is the range's state machine, and
// h.mu.unavailable is set while the range is moving or after it was dropped.

// scheduledSnapshot is a snapshot to be taken when a range reaches a version.
type scheduledSnapshot struct {
	version param.Version         // the version to freeze
	since   param.Version         // that of the last full snapshot, from which a delta may be taken; or 0
	deliver func(*ps.FrozenRange) // gets the frozen range, with the range's lock held
}

// Snapshot schedules a snapshot of each range in since, to be taken when the range reaches version. take is then called
// with the range's lock held, and must not block. A range has at most one scheduled snapshot, so a later call replaces
// an earlier one. passed is true if some range is already beyond version, and so will deliver no snapshot. since maps
// each range to the version of the caller's last full snapshot of it (see ps.Range.Freeze). take gets nil for a range
// that skips the version later, in a round with several steps.
func (s *Server) Snapshot(job param.JobID, since map[param.RangeID]param.Version, version param.Version,
	take func(param.RangeID, *ps.FrozenRange)) (passed bool, err error) {
	all, err := s.findRanges(job, slices.Collect(maps.Keys(since)))
	if err != nil {
		return false, err
	}
	copies := int64(0) // the bytes that freezing all ranges will allocate
	for _, h := range all {
		h.locked(func() { copies += h.mu.core.FreezeBytes() })
	}
	// The error is Full if the copies would not fit. Nothing is scheduled then.
	if err := s.CheckMemory(job, copies); err != nil {
		return false, err
	}
	for id, h := range all {
		h.locked(func() {
			if h.mu.core.Version() > version {
				passed = true
			} else {
				deliver := func(frozen *ps.FrozenRange) { take(id, frozen) }
				h.mu.snapshot = &scheduledSnapshot{version: version, since: since[id], deliver: deliver}
				h.takeSnapshotLocked()
			}
		})
	}
	return passed, nil
}

// takeSnapshotLocked takes the scheduled snapshot if the range is in service and has reached its version. It is called
// after every push.
func (h *hostedRange) takeSnapshotLocked() {
	d := h.mu.snapshot
	if d == nil || h.mu.unavailable != nil || h.mu.core.Version() < d.version {
		return
	}
	h.mu.snapshot = nil
	if h.mu.core.Version() > d.version {
		d.deliver(nil)
		return
	}
	d.deliver(h.mu.core.Freeze(d.since))
}
