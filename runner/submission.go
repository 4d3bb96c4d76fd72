package runner

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"parley/internal/artifact"
	"parley/internal/artifact/versions"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/storage/checkpoint"
	"parley/node/access"
	"parley/node/client"
)

// submission is one job of a request, from the checks of its output to its saved model.
type submission struct {
	*run
	job     *job.Job
	drafted *draftedJob // nil unless this request has drafted the job
	stored  bool        // the job was read from its output or from a cluster

	found   situation // see plan
	cluster *connection
	output  *client.Output
	rows    *presentRows
	staged  *stagedRows          // nil unless the job stages rows, and this request follows it
	history *versions.History    // of the output before this run; nil unless the job publishes
	folds   *crossValidation     // nil without Request.Folds
	sent    *checkpoint.Manifest // of the checkpoint that was uploaded to resume from, or nil
}

// train runs the job, unless it has finished already.
func (s *submission) train(ctx context.Context) (*Result, error) {
	if err := checkInputs(s.job); err != nil {
		return nil, err
	}
	_, err := os.Stat(s.job.Output)
	fresh := errors.Is(err, fs.ErrNotExist)
	s.rows = s.presentRows(s.job)
	defer s.close(fresh)
	if s.job.Publishes() {
		if repeated, err := s.openVersions(ctx); repeated != nil || err != nil {
			return repeated, err
		}
	}
	if finished, err := s.plan(ctx); finished != nil || err != nil {
		return finished, err
	}
	if !s.Detach && s.output == nil {
		if s.output, err = s.storage.OpenOutput(ctx, s.job.Output, s.replaces()); err != nil {
			return nil, err
		}
	}
	if err := s.checkOwnFiles(ctx); err != nil {
		return nil, err
	}
	if !s.Detach {
		s.staged = s.watchStage(s.job)
	}
	if s.Once == "" {
		s.rows.close() // what they have decoded would take the job's memory
	}
	if !s.Detach && s.Once == "" {
		s.warnResumable()
	}
	if s.cluster, err = s.connect(ctx, s.job, false); err != nil {
		return nil, err
	}
	defer s.cluster.close()
	if s.Folds > 0 {
		s.folds = new(crossValidation)
		defer s.folds.remove()
		if err := s.crossValidate(ctx); err != nil {
			return nil, err
		}
	}
	switch err := s.withinLimit(ctx, s.job, "submitting the job", s.upload); {
	case err != nil:
		return nil, err
	case s.Detach:
		return s.submitDetached(ctx)
	case s.Once != "":
		return s.submitOnce(ctx)
	}
	return s.submit(ctx, fresh)
}

// close releases the rows and the output. fresh says that the output did not exist before this request.
func (s *submission) close(fresh bool) {
	s.rows.close()
	s.staged.release()
	if s.output != nil {
		s.output.Close()
	}
	if fresh && (s.job.Publishes() || s.staged != nil) { // the lock or the stage has created it
		os.Remove(s.job.Output) // fails unless it is empty
	}
}

// resumeApplies reports whether Request.Resume applies. It does not to a stream, which always continues, nor to a batch
// job with run.publish, which does whenever it can.
func (s *submission) resumeApplies() bool { return s.Resume && !s.job.Run.KeepsVersions() }

// resumes reports whether the job looks for a checkpoint.
func (s *submission) resumes() bool {
	next, _ := s.found.decide()
	return next == resume
}

// replaces reports whether the job may replace the model in its output.
func (s *submission) replaces() bool {
	_, replaces := s.found.decide()
	return replaces
}

// plan finds the situation of the job, and prepares the job for the action that follows from it. It returns a result
// if nothing is left to do.
func (s *submission) plan(ctx context.Context) (_ *Result, err error) {
	j := s.job
	if err := s.checkFolds(j); err != nil {
		return nil, err
	}
	s.found = situation{force: s.Force, resume: s.Resume, stored: s.stored,
		stream: j.IsStream(), publishes: j.Publishes(), checkpoints: j.Run.Checkpoint.Interval() > 0}
	if j.IsStream() && s.Force && s.stored {
		s.warnf("force_ignored", "the stream continues despite --force: parley train --force starts it from scratch")
	}
	if !s.stored { // a resumed job gets its parameters from the checkpoint
		err := s.applyWarmStart(ctx, j)
		if err != nil && (!j.IsStream() || s.Force || !s.continueWarmStart(ctx, j)) {
			return nil, err
		}
	}
	if j.Run.KeepsVersions() {
		return nil, nil
	}
	if err := s.checkHasNoVersions(ctx); err != nil {
		return nil, err
	}
	s.found.output = outputStateOf(j.Output)
	var report *artifact.Report
	if s.Resume && !s.Force && s.found.output != modelToGo {
		if s.found.output, report, err = s.compareOutput(ctx, j); err != nil {
			return nil, err
		}
	}
	switch next, _ := s.found.decide(); {
	case next == finished:
		return s.finishedResult(report)
	case next == resume && s.Resume:
		if stored, err := s.jobOf(ctx, j.Output); err == nil { // there may be none
			job.ResumeEncodings(j, stored)
		}
		s.keepEarlierRules(ctx, j)
	}
	return nil, nil
}

// upload sends the cluster the job's files, and the checkpoints that it may resume from.
func (s *submission) upload(ctx context.Context) error {
	err := s.cluster.prepare(ctx, s.job)
	if err != nil || !s.resumes() || s.job.Uploads.Checkpoints == "" || s.cluster.uploads == nil {
		return err
	}
	s.sent, err = s.cluster.uploads.SendCheckpoints(ctx, s.job)
	s.Observer.Idle()
	if s.Cluster.standing() && param.KindOf(err) == param.Full {
		s.warnf("checkpoint_unused", "the job resumes from the cluster's own checkpoint, or else starts over: %v", err)
		return nil
	}
	return access.Unreachable(err)
}

// withCheckpoints runs a cleanup on the checkpoint store of a finished job. Errors are ignored: they only leave
// files behind.
func (s *submission) withCheckpoints(j *job.Job, cleanup func(context.Context, checkpoint.Store) error) {
	if j.Run.Checkpoint.Interval() == 0 {
		return
	}
	remote := s.storage.Remote()
	defer remote.Close()
	ctx, cancel := context.WithTimeout(context.Background(), access.CleanupTimeout)
	defer cancel()
	if store, err := remote.Checkpoints(j.Run.Checkpoint.To); err == nil {
		_ = cleanup(ctx, store)
	}
}

// removeEmpty removes the job's directories if they are empty.
func removeEmpty(j *job.Job, fresh bool) {
	if to := j.Run.Checkpoint.To; to == job.DefaultCheckpoints(j.Output) {
		os.Remove(to) // fails if it is not empty, or is a URL
	}
	if fresh {
		os.Remove(j.Output)
	}
}
