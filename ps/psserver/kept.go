package psserver

import (
	"parley/internal/param"
	"parley/ps"
)

// This file keeps one copy of each job's ranges in memory, from which early stopping restores the best epoch. A job
// can do without it by training again. So the copy takes only memory that is to spare, and is dropped before any
// allocation is refused.

// keptRanges is the copy of a job's ranges on this server.
type keptRanges struct {
	version   param.Version
	snapshots map[param.RangeID]*ps.Snapshot
	bytes     int64 // the memory of the ranges when they were copied, which bounds that of the snapshots
}

// Keep copies some ranges of a job, in place of its earlier copy. They must rest at the version. The error is Full if
// the server has no memory to spare. After an error the job has no copy.
func (s *Server) Keep(job param.JobID, ids []param.RangeID, version param.Version) error {
	s.mu.Lock()
	old := s.mu.kept[job]
	delete(s.mu.kept, job)
	s.mu.Unlock()
	ranges, err := s.findRanges(job, ids)
	if err != nil {
		return err
	}
	kept := keptRanges{version: version, snapshots: map[param.RangeID]*ps.Snapshot{}}
	for id, h := range ranges {
		kept.bytes += h.bytes.Load()
		kept.snapshots[id] = old.snapshots[id]
	}
	// Ranges that have not grown reuse the memory of the earlier copy.
	if kept.bytes > old.bytes && s.memory != nil && !s.memory.Spares(kept.bytes) {
		return param.Errorf(param.Full, "no memory to spare for a copy of the parameters")
	}
	for id, h := range ranges {
		if kept.snapshots[id] == nil {
			kept.snapshots[id] = new(ps.Snapshot)
		}
		snapshot := kept.snapshots[id]
		h.locked(func() { h.mu.core.SnapshotInto(snapshot) })
		if snapshot.Version != version {
			return param.Errorf(param.Stale, "range %d is at version %d, not %d", id, snapshot.Version, version)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.jobs[job] != nil { // else the job was dropped meanwhile
		s.mu.kept[job] = kept
	}
	return nil
}

// Kept returns the copy of a range at a version, or nil. It must not be changed, and is valid until the next Keep.
func (s *Server) Kept(job param.JobID, id param.RangeID, version param.Version) *ps.Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kept := s.mu.kept[job]; kept.version == version {
		return kept.snapshots[id]
	}
	return nil
}

// DropKept drops the copies of all jobs, and reports whether there were any.
func (s *Server) DropKept() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	dropped := len(s.mu.kept) > 0
	clear(s.mu.kept)
	return dropped
}
