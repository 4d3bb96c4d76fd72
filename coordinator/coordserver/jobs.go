package coordserver

// This file has the calls of the Jobs service with which clients change jobs: Submit, Scale, Stop and Remove. Each goes
// through commitChange, so that in a Raft group it returns only when a quorum has the change.
//
// In a cluster with authentication, a caller is identified by its token, and a job's owner is the name of the token
// that has submitted it. A run ID is a name that a client gives to a submission, so that it can repeat the call without
// starting a second job.

import (
	"cmp"
	"context"
	"time"

	"parley/internal/job"
	"parley/internal/net/pki"
	"parley/internal/param"
	"parley/internal/report/display"
	parleyv1 "parley/proto/parley/v1"
)

// maxOriginBytes bounds the text of a job file that is kept for display. It is stored with each change of the job's
// state and is not essential, so a larger one is dropped.
const maxOriginBytes = 1 << 20

// Submit starts or queues a job, unless its run ID is known already. If the queue is full, the error is param.Full.
func (s *Server) Submit(ctx context.Context, r *parleyv1.SubmitRequest) (reply *parleyv1.SubmitReply, err error) {
	// Without a Raft group, only the coordinator that Config.Leader names takes jobs. In a group, submitLocked checks
	// the leadership.
	if bind, self := s.config.Leader(); !self && !s.replicated() {
		return nil, param.Errorf(param.NotOwner, "the coordinator of this cluster is at %s", bind)
	}
	j, err := job.Decode(r.GetSpec())
	// A confined job, such as a new one that comes over HTTP, may write only below the directories of Config.Outputs.
	if err == nil && r.GetConfined() {
		err = j.Confine(s.config.Outputs)
	}
	if err != nil {
		return nil, err
	}
	// run.publish needs a command, which has noted the output's current version in j.Publishing, and has the model
	// written there. Stays says that nobody will copy the results from the cluster.
	if j.Publishes() && (j.Publishing == nil || r.GetStays()) {
		return nil, param.Errorf(param.Invalid,
			"run.publish: the model of a job that is submitted over HTTP stays on the cluster, "+
				"so it cannot be published: submit the job with parley train --detach, or remove the key")
	}
	if len(r.GetFile()) <= maxOriginBytes {
		j.Origin.Text = r.GetFile()
	}
	err = s.commitChange(ctx, func() (err error) {
		reply, err = s.submitLocked(r, j, pki.CallerOf(ctx))
		return err
	})
	if err != nil {
		return nil, err
	}
	// Persist now, so that the job survives a restart. A failed write is retried later.
	if !s.replicated() && s.persists() {
		// false leaves out the jobs that are backing off after a failed write.
		s.writer.writeAll(false)
	}
	return reply, nil
}

// submitLocked adds a decoded job, and starts or queues it. If the request only repeats an earlier one, it returns that
// job instead. by is nil in a cluster without authentication.
func (s *Server) submitLocked(r *parleyv1.SubmitRequest, j *job.Job, by *pki.Caller) (*parleyv1.SubmitReply, error) {
	if err := s.lead.check(); err != nil {
		return nil, err
	}
	// A client that resumes a job lacks the secrets in its URLs and its uploads, so these are taken from the earlier
	// job.
	j, err := s.jobs.restoreHidden(j, r.GetResume(), by)
	if err != nil {
		return nil, err
	}
	now := s.nowLocked()
	user, owner := ownerOf(r.GetUser(), by)
	if rec := s.jobs.ofRun(r.GetRun(), owner, j); rec != nil {
		if !rec.wasSubmittedAs(j.AsWritten().Canonical()) {
			return nil, param.Errorf(param.Invalid,
				"run %q was already submitted with a different job, %s: use another run id", rec.run, rec.id)
		}
		return &parleyv1.SubmitReply{Job: string(rec.id), Known: true}, nil
	}
	// The same job with run.publish may still be running, although its command has died. The new command then follows
	// it.
	if rec := s.jobs.orphanOf(r, owner, j); rec != nil {
		return &parleyv1.SubmitReply{Job: string(rec.id), Known: true}, nil
	}
	// This rejects a job that cannot share its output with one that has not ended: if either is a stream or publishes
	// versions, or if the new one would resume the other.
	if err := s.jobs.checkResume(r, owner, j); err != nil {
		return nil, err
	}
	rec := newRecord(s.jobs.newID(j.Name), j, s.config, s.jobs.nextSubmission(), now)
	rec.run = r.GetRun()
	// The delivery tracks who writes the results to the output when the job has ended.
	rec.delivery = deliveryOf(r, j)
	rec.user = user
	rec.owner = owner
	waits, err := s.driver.admitLocked(now, rec)
	if err != nil {
		return nil, err
	}
	beside := s.jobs.withOutput(owner, j) // the client is told of another job that writes to the same output
	s.config.Logger.Info("job submitted", "job", rec.id, "by", cmp.Or(rec.owner, rec.user))
	if r.GetResume() {
		rec.machine.Resume()
		rec.resumes = s.jobs.interrupted(owner, j)
	}
	// The stream job starts from scratch, and ignores the checkpoints in its output.
	if r.GetRestart() {
		rec.machine.RestartStream()
	}
	if waits {
		rec.machine.Enqueue()
	}
	s.addLocked(rec)
	// The job learns of all nodes, except new ones whose addresses the coordinator is still checking.
	s.driver.stepLocked(rec, func() { rec.join(now, s.nodes.filter(isChecked)) })
	s.retention.expireJobsLocked(time.Now())
	return &parleyv1.SubmitReply{Job: string(rec.id), Beside: string(beside)}, nil
}

// maxScale caps the arguments of Scale, far above the size of any cluster.
const maxScale = 1 << 16

// changeJob authorizes and applies a change to a job, and returns when it is committed. what is a verb for the log and
// for errors, such as "stop".
func (s *Server) changeJob(ctx context.Context, id, what string, doLocked func(*jobRecord) error) error {
	return s.commitChange(ctx, func() error {
		rec, err := s.authorizeLocked(ctx, id, what)
		if err != nil {
			return err
		}
		s.driver.stepLocked(rec, func() { err = doLocked(rec) })
		return err
	})
}

// Scale bounds how many nodes of the cluster a job uses.
func (s *Server) Scale(ctx context.Context, r *parleyv1.ScaleRequest) (*parleyv1.ScaleReply, error) {
	return &parleyv1.ScaleReply{}, s.changeJob(ctx, r.GetJob(), "scale", func(rec *jobRecord) error {
		switch {
		case rec.over:
			return param.Errorf(param.Invalid,
				"job %s has ended (%s): there is nothing to scale", rec.id, rec.machine.Phase())
		case r.GetServers() == 0 && r.GetTrainers() == 0:
			return param.Errorf(param.Invalid, "job %s: specify the number of servers or trainers", rec.id)
		}
		rec.machine.Scale(s.nowLocked(), int(min(r.GetServers(), maxScale)), int(min(r.GetTrainers(), maxScale)))
		return nil
	})
}

// Stop ends a job on request. To stop one that has ended is no error.
func (s *Server) Stop(ctx context.Context, r *parleyv1.StopRequest) (*parleyv1.StopReply, error) {
	reply := new(parleyv1.StopReply)
	return reply, s.changeJob(ctx, r.GetJob(), "stop", func(rec *jobRecord) error {
		reply.Timeout = rec.machine.StopTimeout().Seconds()
		// The reason is escaped because it becomes part of multi-line messages.
		rec.machine.Stop(s.nowLocked(), display.Escape(r.GetReason()))
		return nil
	})
}

// Remove deletes an ended job, with its model and checkpoints on the nodes.
func (s *Server) Remove(ctx context.Context, r *parleyv1.RemoveRequest) (*parleyv1.RemoveReply, error) {
	return &parleyv1.RemoveReply{}, s.commitChange(ctx, func() error {
		if r.GetMissingOk() && s.jobs.byID[param.JobID(r.GetJob())] == nil {
			return s.lead.check() // commitChange still waits for a removal that is not committed yet
		}
		rec, err := s.authorizeLocked(ctx, r.GetJob(), "remove")
		if err != nil {
			return err
		}
		if !rec.over {
			return param.Errorf(param.Invalid, "job %s has not ended (%s): stop it first", rec.id, rec.machine.Phase())
		}
		s.retention.removeLocked(rec)
		return nil
	})
}

// ownerOf returns the submitter's display name and token name, which is "" without authentication. Only admins may
// choose their display name.
func ownerOf(user string, by *pki.Caller) (name, owner string) {
	switch {
	case by == nil:
		return user, ""
	case by.May(string(pki.Admin)):
		return cmp.Or(user, by.Name), by.Name
	}
	return by.Name, by.Name
}

// Opens reports whether pass is the secret that gives access to a job's parameters.
func (s *Server) Opens(job param.JobID, pass string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.jobs.byID[job]
	return r != nil && r.pass != "" && r.pass == pass
}

// authorizeLocked returns a job if the caller may change it, and logs the action.
func (s *Server) authorizeLocked(ctx context.Context, id, what string) (*jobRecord, error) {
	r, err := s.findLocked(id)
	switch by := pki.CallerOf(ctx); {
	case err != nil:
		return nil, err
	case by == nil:
		s.config.Logger.Info("job changed", "job", r.id, "do", what)
	case r.mayChange(by):
		s.config.Logger.Info("job changed", "job", r.id, "do", what, "by", by.Name)
	default:
		return nil, param.Errorf(param.Denied, "job %s was submitted by %s: the token %s can only %s jobs of its own",
			id, cmp.Or(r.user, "another user"), by.Name, what)
	}
	return r, nil
}

// mayChange reports whether a caller owns the job or is an admin. by is nil in a cluster without authentication.
func (r *jobRecord) mayChange(by *pki.Caller) bool {
	return by == nil || by.Name == r.owner || by.May(string(pki.Admin))
}

// findLocked returns the job that a client asks for. It fails if this coordinator is not the leader.
func (s *Server) findLocked(id string) (*jobRecord, error) {
	if err := s.lead.check(); err != nil {
		return nil, err
	}
	if r := s.jobs.byID[param.JobID(id)]; r != nil {
		return r, nil
	}
	return nil, param.Errorf(param.Invalid, "no job %q here: parley status lists the jobs of this cluster", id)
}
