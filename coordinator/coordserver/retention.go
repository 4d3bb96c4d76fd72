package coordserver

import (
	"slices"
	"time"

	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// RetentionPolicy says how long the cluster keeps ended jobs and their models.
type RetentionPolicy struct {
	Models int64         // the total bytes of models, beyond which the oldest jobs are removed
	For    time.Duration // since the end of a job
}

// DefaultRetention applies unless the agent's flags say otherwise.
var DefaultRetention = RetentionPolicy{Models: 50 << 30, For: 30 * 24 * time.Hour}

// maxRetainedJobs bounds the number of ended jobs that are kept.
const maxRetainedJobs = 10_000

// expireJobsLocked drops ended jobs that are beyond the limits, the oldest first.
func (s *Server) expireJobsLocked(now time.Time) {
	ended, bytes := 0, int64(0)
	for _, r := range s.mu.jobs.byID {
		if r.over {
			ended, bytes = ended+1, bytes+r.bytes
		}
	}
	keep := s.config.Keep
	for _, r := range slices.Clone(s.mu.jobs.all) {
		fits := ended <= maxRetainedJobs && (r.bytes == 0 || bytes <= keep.Models)
		if !r.over || r.delivery.pending() || fits && now.Sub(r.ended) < keep.For {
			continue
		}
		ended, bytes = ended-1, bytes-r.bytes
		s.removeLocked(r)
	}
}

// removeLocked deletes a job, and its model on the nodes.
func (s *Server) removeLocked(r *jobRecord) {
	s.releaseOrdersLocked(r, len(r.orders))
	s.mu.jobs.remove(r)
	s.mu.forgotten = append(s.mu.forgotten, r.id)
	if !s.replicated() {
		s.mu.nodes.dropModels(r.id)
	}
	s.markDirtyLocked(r)
}

// removed drops a job's model once the Raft group has committed its removal, or schedules a retry. Before that, the
// next leader might still have the job.
func (s *Server) removed(id param.JobID, term int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil:
		s.mu.nodes.dropModels(id)
	case s.mu.lead.term == term:
		s.mu.forgotten = append(s.mu.forgotten, id)
	}
}

func (t *sessionTable) dropModels(id param.JobID) {
	for _, x := range t.byNode {
		x.out.Put(&parleyv1.CoordinatorMessage{Body: &parleyv1.CoordinatorMessage_Forget{Forget: &parleyv1.Forget{Job: string(id)}}})
	}
}
