package psserver

import (
	"maps"
	"slices"
	"time"

	"parley/internal/param"
	"parley/ps"
)

// This file reports the progress of a server's ranges, which the node's agent sends to the coordinator with each
// heartbeat. A range may hold its lock for minutes while it applies a round, and a heartbeat must not wait for that. So
// each push publishes a copy of the progress, and the range's own lock is only tried.

// RangeStatus is the progress of a range, as heartbeats report it.
type RangeStatus struct {
	Job     param.JobID
	Range   param.RangeID
	Era     int            // the era that the range belongs to
	Version param.Version  // the number of completed rounds
	Missing []param.Worker // the workers that have not contributed to the current round
	Total   ps.LossTally   // the rows and training loss so far
	Tallies []ps.LossTally // Total at the end of each epoch; read-only
	Steps   []ps.Step      // the progress of a full-batch method in each epoch; read-only
	Pushed  int64          // the bytes of the values pushed to the range on this server
	Pulled  int64          // the bytes of the values pulled from it
	L2      float64        // the current L2 strength of a method that can choose it, or 0
	Waited  time.Duration  // the age of the oldest update that the range's replica has not acknowledged, or 0
}

// Status returns where each range is, in no particular order. It never waits for a computation: a range that is in
// one reports its last version, with no workers missing.
func (s *Server) Status() (all []RangeStatus) {
	for _, h := range s.hosted() {
		if !h.isReplica.Load() {
			all = append(all, h.status())
		}
	}
	return all
}

// Computing returns the jobs of which a range or a replica is busy now. Heartbeats carry them, so that the coordinator
// can tell a long round from a hang. A replica that was dropped counts while it still computes, since it holds up the
// requests behind it on its stream.
func (s *Server) Computing() (jobs []param.JobID) {
	hosted := s.hosted()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.dropped = slices.DeleteFunc(s.mu.dropped, func(h *hostedRange) bool { return !h.busy() })
	for _, h := range append(hosted, s.mu.dropped...) {
		if h.busy() && !slices.Contains(jobs, h.job) {
			jobs = append(jobs, h.job)
		}
	}
	return jobs
}

// busy reports whether some goroutine holds the range's lock.
func (h *hostedRange) busy() bool {
	free := h.mu.TryLock()
	if free {
		h.mu.Unlock()
	}
	return !free
}

// hosted returns all ranges and replicas.
func (s *Server) hosted() (all []*hostedRange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, ranges := range s.mu.jobs {
		all = slices.AppendSeq(all, maps.Values(ranges))
	}
	return all
}

// status returns the published progress. It has Missing and Waited only if the range is not busy.
func (h *hostedRange) status() RangeStatus {
	h.progress.Lock()
	defer h.progress.Unlock()
	s := h.progress.status
	s.Pushed = h.pushed.Load()
	s.Pulled = h.pulled.Load()
	if h.mu.TryLock() {
		defer h.mu.Unlock()
		s.Missing = h.mu.core.Missing()
		// A replicated range holds its responses back in the gate until the replica has acknowledged their update.
		if f := h.mu.replica; f != nil {
			s.Waited = f.gate.Waited(time.Now())
		}
	}
	return s
}

// publishProgressLocked makes the range's progress visible to Status.
func (h *hostedRange) publishProgressLocked() {
	r := h.mu.core
	s := RangeStatus{
		Job:     h.job,
		Range:   r.Spec().ID,
		Era:     h.era,
		Version: r.Version(),
		Total:   r.Total(),
		Tallies: r.Tallies(),
		Steps:   r.Steps(),
		L2:      r.L2(),
	}
	h.progress.Lock()
	defer h.progress.Unlock()
	h.progress.status = s
}
