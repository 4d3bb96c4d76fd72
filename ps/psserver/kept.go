package psserver

import (
	"cmp"
	"maps"
	"slices"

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
// the server has no memory to spare. After an error the job has no copy. If there is memory for that too, the copy has
// the job's replicas on this server, so that it outlasts the loss of another server.
func (s *Server) Keep(job param.JobID, ids []param.RangeID, version param.Version) error {
	s.mu.Lock()
	old := s.mu.kept[job]
	delete(s.mu.kept, job)
	s.mu.Unlock()
	ranges, err := s.findRanges(job, ids)
	if err != nil {
		return err
	}
	// Ranges that have not grown reuse the memory of the earlier copy.
	fits := func(bytes int64) bool { return bytes <= old.bytes || s.memory == nil || s.memory.Spares(bytes) }
	all := s.replicasOf(job)
	maps.Copy(all, ranges)
	if !fits(memoryOf(all)) {
		all = ranges
	}
	kept := keptRanges{version: version, snapshots: map[param.RangeID]*ps.Snapshot{}, bytes: memoryOf(all)}
	if !fits(kept.bytes) {
		return param.Errorf(param.Full, "no memory to spare for a copy of the parameters")
	}
	for id, h := range all {
		snapshot := cmp.Or(old.snapshots[id], new(ps.Snapshot))
		h.locked(func() { h.mu.core.SnapshotInto(snapshot) })
		switch {
		case snapshot.Version == version:
			kept.snapshots[id] = snapshot
		case ranges[id] != nil: // a replica may lag, if it is new or has been given up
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

// replicasOf returns the replicas that this server has of the ranges of a job, by the ids of these ranges.
func (s *Server) replicasOf(job param.JobID) map[param.RangeID]*hostedRange {
	s.mu.Lock()
	defer s.mu.Unlock()
	replicas := map[param.RangeID]*hostedRange{}
	for _, id := range slices.Sorted(maps.Keys(s.mu.jobs[job])) {
		if id.IsCopy() {
			replicas[id.Original()] = s.mu.jobs[job][id]
		}
	}
	return replicas
}

func memoryOf(ranges map[param.RangeID]*hostedRange) (bytes int64) {
	for _, h := range ranges {
		bytes += h.bytes.Load()
	}
	return bytes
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
