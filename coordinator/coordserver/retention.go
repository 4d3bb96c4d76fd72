package coordserver

import (
	"slices"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// RetentionPolicy says how long the cluster keeps ended jobs and their models.
type RetentionPolicy struct {
	Models int64         // bytes of all models: when they are more, the oldest go, with their jobs
	For    time.Duration // since the end of a job
}

// DefaultRetention applies unless the agent's flags say otherwise.
var DefaultRetention = RetentionPolicy{Models: 50 << 30, For: 30 * 24 * time.Hour}

// maxRetainedJobs is how many jobs that are over are remembered at most.
const maxRetainedJobs = 10_000

// expireJobsLocked drops ended jobs that are beyond the limits, the oldest first.
func (s *Server) expireJobsLocked(now time.Time) {
	ended, bytes := 0, int64(0)
	for _, r := range s.mu.jobs {
		if r.over {
			ended, bytes = ended+1, bytes+r.bytes
		}
	}
	for _, id := range slices.Clone(s.mu.order) {
		r := s.mu.jobs[id]
		if !r.over || r.delivery.pending() || ended <= maxRetainedJobs && now.Sub(r.ended) < s.config.Keep.For && (r.bytes == 0 || bytes <= s.config.Keep.Models) {
			continue
		}
		ended, bytes = ended-1, bytes-r.bytes
		s.removeLocked(id)
	}
}

// removeLocked forgets a job, and has the nodes do so.
func (s *Server) removeLocked(id param.JobID) {
	r := s.mu.jobs[id]
	s.releaseOrdersLocked(r, len(r.orders))
	delete(s.mu.jobs, id)
	s.mu.order = slices.DeleteFunc(s.mu.order, func(other param.JobID) bool { return other == id })
	s.mu.active = slices.DeleteFunc(s.mu.active, func(other *jobRecord) bool { return other == r })
	s.mu.forgotten = append(s.mu.forgotten, id)
	if !s.replicated() {
		s.dropModelsLocked(id)
	}
	s.markDirtyLocked(r)
}

// removed takes note that several coordinators have forgotten a job, or that this has to be tried again. Its model goes only
// now: the next leader might know the job still.
func (s *Server) removed(id param.JobID, term int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		s.dropModelsLocked(id)
	case s.mu.terms == term:
		s.mu.forgotten = append(s.mu.forgotten, id)
	}
}

func (s *Server) dropModelsLocked(id param.JobID) {
	for _, x := range s.mu.sessions {
		x.out.Put(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Forget{Forget: &parleyv1.Forget{Job: string(id)}}})
	}
}
