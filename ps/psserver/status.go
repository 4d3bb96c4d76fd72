package psserver

import (
	"maps"
	"slices"
	"time"

	"parley/internal/param"
	"parley/ps"
)

// RangeStatus is the progress of a range, as heartbeats report it.
type RangeStatus struct {
	Job            param.JobID
	Range          param.RangeID
	Era            int
	Version        param.Version
	Missing        []param.Worker
	Total          ps.LossTally
	Tallies        []ps.LossTally
	Steps          []ps.Step
	Pushed, Pulled int64
	L2             float64       // as in ps.Range
	Waited         time.Duration // for how long a response has waited for the range's replica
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

// Computing returns the jobs of which a range or a replica is busy now.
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

func (h *hostedRange) status() RangeStatus {
	h.progress.Lock()
	defer h.progress.Unlock()
	s := h.progress.status
	s.Pushed, s.Pulled = h.pushed.Load(), h.pulled.Load()
	if h.mu.TryLock() {
		defer h.mu.Unlock()
		s.Missing = h.mu.r.Missing()
		if f := h.mu.follower; f != nil {
			s.Waited = f.gate.Waited(time.Now())
		}
	}
	return s
}

// publishProgressLocked makes the range's progress visible to Status.
func (h *hostedRange) publishProgressLocked() {
	r := h.mu.r
	s := RangeStatus{Job: h.job, Range: r.Spec().ID, Era: h.era, Version: r.Version(),
		Total: r.Total(), Tallies: r.Tallies(), Steps: r.Steps(), L2: r.L2()}
	h.progress.Lock()
	defer h.progress.Unlock()
	h.progress.status = s
}
