package runner

import (
	"context"
	"path/filepath"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/source"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

// send completes a request with the job's action, and submits the job. That gets a duration instead of a deadline,
// since the coordinator's clock may differ from this one.
func (s *submission) send(ctx context.Context, request *parleyv1.SubmitRequest) (*parleyv1.SubmitReply, error) {
	next, _ := s.found.decide()
	request.Resume = next == resume
	request.Restart = next == restart
	j := *s.job
	if j.Run.TimeLimit != "" {
		j.Spent = time.Since(s.began)
	}
	return s.cluster.SubmitAs(ctx, &j, request)
}

// submit submits the job and follows it. fresh says that its output did not exist before this request.
func (s *submission) submit(ctx context.Context, fresh bool) (*Result, error) {
	reply, err := s.send(ctx, &parleyv1.SubmitRequest{Copies: s.Cluster.exists()})
	if err != nil {
		return nil, err
	}
	s.warnSharedOutput(reply)
	if reply.GetKnown() && s.job.Publishes() {
		s.notef("an earlier command has left job %s running, so that one is followed", reply.GetJob())
	}
	result, err := s.follow(ctx, reply.GetJob())
	if !s.Cluster.standing() || exit.Code(err) == exit.Usage { // the nodes also clean up, but later
		s.withCheckpoints(s.job, func(ctx context.Context, store checkpoint.Store) error {
			return checkpoint.EndProbe(ctx, store, reply.GetJob())
		})
		removeEmpty(s.job, fresh)
	}
	return result, err
}

// submitDetached submits a job that nobody follows. A node with access to the output writes the results there.
func (s *submission) submitDetached(ctx context.Context) (*Result, error) {
	j, options := s.job, source.Options{Waits: s.storage.ReportBackoff}
	claim, err := client.Claim(ctx, j.Output, s.replaces(), options)
	if err != nil && j.Publishes() {
		return nil, exit.Usagef("output: %w", err)
	} else if err != nil {
		s.warnf("results_on_cluster", "the results will stay on the cluster; "+
			"download them with parley job fetch: output: %v", err)
		claim = &parleyv1.Claim{} // matches no node
	}
	if s.output != nil { // the node that publishes the model takes the lock, and a short job may be done at once
		s.output.Close()
	}
	reply, err := s.send(ctx, &parleyv1.SubmitRequest{Claim: claim})
	if err != nil {
		if claim.GetFile() != "" {
			client.Unclaim(ctx, j.Output, claim, options)
		}
		return nil, err
	}
	s.warnSharedOutput(reply)
	s.warnUnseen(reply)
	if why := reply.GetUnwritable(); why != "" {
		s.warnf("results_on_cluster", "%s. Unless another node can write there, the results stay on the cluster; "+
			"download them with parley job fetch %s DIR", why, reply.GetJob())
	}
	if _, err := artifact.Open(j.Output); err == nil && !s.replaces() && !j.Publishes() {
		s.warnf("results_on_cluster", "%s already contains a finished model, which is kept: download the new one with "+
			"parley job fetch %s DIR when the job is done, or use --force to overwrite it", j.Output, reply.GetJob())
	}
	return &Result{Job: j, ID: reply.GetJob()}, nil
}

// warnSharedOutput warns if another job of the cluster writes to the same output.
func (s *submission) warnSharedOutput(reply *parleyv1.SubmitReply) {
	if other := reply.GetBeside(); other != "" {
		s.staged.share()
		s.warnf("shared_output", "job %s also writes to %s: the model of the job that finishes first is kept, "+
			"unless the other job uses --force", other, s.job.Output)
	}
}

// warnUnseen warns of the paths of a detached job that the coordinator does not see.
func (s *submission) warnUnseen(reply *parleyv1.SubmitReply) {
	for _, path := range reply.GetUnseen() {
		effect := "the job fails: it was not uploaded, so check the path, or use shared storage or a URL"
		if path == s.job.Output && s.job.IsStream() {
			effect = "models are published on a server's own disk: stop the job, and use shared storage or an s3:// URL"
		} else if path == s.job.Output && s.job.Publishes() {
			effect = "the model cannot be published: omit --detach, or use shared storage or an s3:// URL"
		} else if path == s.job.Output {
			effect = "the results stay on the cluster: download them with parley job fetch " + reply.GetJob() + " DIR"
		}
		s.warnf("path_not_shared", "the coordinator does not see %s of this machine. Unless the other nodes do, %s",
			path, effect)
	}
}

// warnResumable warns if a job that starts over could be resumed instead.
func (s *submission) warnResumable() {
	if _, err := artifact.Open(s.job.Output); err == nil || s.resumes() || s.job.Run.KeepsVersions() {
		return
	}
	if found, _ := filepath.Glob(filepath.Join(job.DefaultCheckpoints(s.job.Output), "*",
		"manifest.json")); len(found) > 0 {
		s.warnf("checkpoint_unused", "%s has checkpoints of an earlier run, but this run starts over: "+
			"use parley resume %s to continue the earlier one",
			access.ShortPath(s.job.Output), access.Quoted(access.ShortPath(s.job.Output)))
	}
}
