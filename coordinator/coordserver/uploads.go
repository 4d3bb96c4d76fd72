package coordserver

// This file deals with uploads: the files that nodes hold for a job whose data or output they cannot reach themselves
// (docs/adr/0047-uploads.md). Nodes call UploadsInUse before they evict any.
//
// A job's Uploads has names for them. Inputs has the uploaded data and models, by job key. Checkpoints names the
// directory in which the nodes keep the job's checkpoints if they share no storage, and is otherwise "". An ended job
// still needs those if it has failed or was stopped, and has a checkpoint (hasOnlyCheckpoint).

import (
	"cmp"
	"context"
	"maps"

	"parley/internal/job"
	parleyv1 "parley/proto/parley/v1"
)

// UploadsInUse lists the uploads of the jobs that are queued or running, which trainers must not evict, and the
// checkpoints from which ended jobs can be resumed. It fails unless this coordinator is the leader, since another one
// has no jobs, and its empty list would let everything be evicted.
func (s *Server) UploadsInUse(ctx context.Context, _ *parleyv1.UploadsInUseRequest) (*parleyv1.UploadsInUseReply, error) {
	// A new leader must first have loaded its jobs. If that wait is cancelled, the list may be incomplete, so the
	// context's error is returned with it. lead.check returns an error on a coordinator that is not the leader.
	s.awaitRecovery(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	reply := new(parleyv1.UploadsInUseReply)
	for _, r := range s.jobs.all {
		if !r.over {
			reply.Names = append(reply.Names, r.job.Uploads.Names()...)
		} else if r.hasOnlyCheckpoint() {
			reply.Names = append(reply.Names, r.job.Uploads.Checkpoints)
		}
	}
	return reply, cmp.Or(ctx.Err(), s.lead.check())
}

// inheritUploads completes the uploads of a resumed job, whose client need not have the files, by those of the earlier
// one. Its own inputs take precedence, but the checkpoints are the earlier job's, since it continues from them.
func inheritUploads(own, earlier job.Uploads) job.Uploads {
	if earlier.Inputs != nil {
		inputs := maps.Clone(earlier.Inputs)
		maps.Copy(inputs, own.Inputs)
		own.Inputs = inputs
	}
	own.Checkpoints = cmp.Or(earlier.Checkpoints, own.Checkpoints)
	return own
}
