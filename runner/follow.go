package runner

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/node/access"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
)

// follow shows a job's progress until it ends, and writes its results. Cancelling ctx stops the job.
func (s *submission) follow(ctx context.Context, id string) (*Result, error) {
	s.announce(s.job, id)
	w := &watcher{Observer: s.Observer, log: client.NewEventWriter(s.output, s.job, s.resumes() && !s.job.Publishes())}
	defer w.log.Close()
	w.early = s.cluster.DownloadEarly(s.output, id)
	defer w.early.Close()
	// The output already has a model, and opening it has checked that the model may be replaced.
	if _, err := artifact.Open(s.output.Dir); err == nil && !s.job.IsStream() {
		w.log.Replaces = true
	}
	began := time.Now()
	outcome, err := s.followAndMirror(ctx, id, w)
	s.Observer.Idle()
	s.staged.ended(w.log.Job, false, outcome.GetFault() == nil || outcome.GetHasCheckpoint() || outcome.GetCheckpoint() > 0)
	switch message := outcome.GetFault().GetMessage(); {
	case ctx.Err() != nil && (err != nil || outcome.GetFault() != nil):
		return nil, exit.With(exit.Interrupted, s.interruption(id, outcome))
	case err != nil:
		return nil, exit.With(exit.Failed, err)
	case outcome.GetStopped() && s.Once != "" && outcome.GetStopReason() == interruptedReason:
		return nil, exit.Failuref("job %s: %w: repeat the command to continue it", id, errInterruptedElsewhere)
	case outcome.GetStopped() && outcome.GetHasCheckpoint():
		return nil, exit.Failuref("job %s: %s; continue with %s", id, message, s.howToResume())
	case s.resumeApplies() && outcome.GetNoCheckpoint():
		return nil, exit.Usagef("%s, with --resume=false", message) // a redraft would not help
	case outcome.GetFault() != nil && outcome.GetHasCheckpoint() && !s.job.IsStream() && outcome.GetFault().GetKind() != int32(param.Diverged):
		return nil, describeFault(id, outcome, fmt.Errorf("%s. After fixing this, continue from the checkpoint of round %d with %s",
			message, outcome.GetCheckpoint(), s.howToResume()))
	case outcome.GetFault() != nil:
		return nil, failure(id, outcome)
	}
	report, err := s.save(id, outcome, w.log)
	if err != nil {
		return nil, err
	}
	s.staged.ended(w.log.Job, true, false)
	s.removeObsolete(w.log.Job, id, report, began)
	if p := report.Publication; s.job.Publishes() && p != nil && p.JobID != id {
		s.warnf("already_trained", "no version is added, since version %d has this job and these rows; "+
			"--force adds one", p.Version)
	}
	mayStartOver := s.resumeApplies() || s.job.Publishes()
	return s.withVerdict(&Result{Job: w.log.Job, ID: id, Report: report, Trained: trainedJob(s.output.Dir),
		Resumed: s.resumes() && (w.resumed || !mayStartOver)})
}

// announce tells the observer of a job whose events follow.
func (r *run) announce(j *job.Job, id string) {
	r.Observer.Submitted(j)
	if r.Cluster.exists() {
		r.notef("job %s on the cluster of %s", id, r.Cluster.Name)
	}
}

// watcher forwards a job's events to the observer and the event log.
type watcher struct {
	Observer
	log     *client.EventWriter
	early   *client.EarlyDownload // may be nil
	resumed bool                  // the job has continued from a checkpoint
}

func (w *watcher) Status(s *parleyv1.JobStatus) {
	w.early.Notice(s)
	w.Observer.Status(s)
}

func (w *watcher) Event(e artifact.Event) {
	w.resumed = w.resumed || e.Kind == artifact.EventResume && e.Round != nil
	w.log.Event(e)
	w.Observer.Event(e)
}

// interruptedReason is the reason with which an interrupted command stops its job.
const interruptedReason = "interrupted"

// errInterruptedElsewhere says that another command, which followed the same job, has stopped it.
var errInterruptedElsewhere = errors.New("stopped: " + interruptedReason)

// followOrStop follows a job until it ends. If ctx is cancelled, it calls stopping, stops the job, and keeps
// following it while it writes its final checkpoint.
func followOrStop(ctx context.Context, cl *client.Client, id string, w client.Watcher,
	stopping func()) (*parleyv1.Outcome, error) {
	watch, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		stopping()
		timeout, err := cl.Stop(watch, id, interruptedReason)
		if err != nil {
			cancel()
		}
		time.AfterFunc(timeout, cancel)
	})()
	return cl.Follow(watch, id, w)
}

// interruption returns the error of an interrupted job, with the command that resumes it.
func (s *submission) interruption(id string, outcome *parleyv1.Outcome) error {
	switch {
	case outcome == nil && s.Cluster.standing():
		return fmt.Errorf("interrupted: the coordinator has not confirmed that job %s was stopped, "+
			"so it may still be running: see parley job show %s%s", id, id, s.Cluster.Flags)
	case outcome == nil:
		return fmt.Errorf("interrupted: job %s ended without a final checkpoint: continue from an earlier one, "+
			"if there is one, with %s", id, s.howToResume())
	case !outcome.GetHasCheckpoint() && outcome.GetCheckpoint() > 0: // see followAndMirror
		return fmt.Errorf("interrupted: job %s was stopped before a checkpoint had reached this machine: "+
			"start it again", id)
	case !outcome.GetHasCheckpoint():
		return fmt.Errorf("interrupted: job %s was stopped before its first checkpoint: start it again", id)
	}
	return fmt.Errorf("interrupted: job %s was stopped; its last checkpoint is at round %d: continue with %s", id,
		outcome.GetCheckpoint(), s.howToResume())
}

// howToResume returns the command that resumes the job, or describes it.
func (s *submission) howToResume() string {
	if s.job.Publishes() && s.HowToResume == "" && !s.Force {
		return "the same command"
	}
	if s.HowToResume != "" {
		return s.HowToResume
	}
	if s.Folds > 0 { // parley resume would not cross-validate
		return "the same command and --resume"
	}
	// The command names the cluster, since only that may have access to the checkpoints.
	again := "parley resume " + access.Quoted(s.job.Output) + s.Cluster.Flags
	if s.replaces() && !s.job.IsStream() { // the finished model is still there
		again += " --force"
	}
	if s.job.Model.About().RunsCode {
		again += " --allow-exec"
	}
	return again
}

// failure returns the error of a job that has ended with a fault. It drops the kind of the fault, since a job
// that a store denies access must not get the exit code of a user whom the cluster denies it.
func failure(id string, outcome *parleyv1.Outcome) error {
	return describeFault(id, outcome, errors.New(outcome.GetFault().GetMessage()))
}

// describeFault gives the error of a job the context and the exit code that its outcome calls for.
func describeFault(id string, outcome *parleyv1.Outcome, err error) error {
	switch {
	case outcome.GetEarly() && outcome.GetFault().GetKind() == int32(param.Full): // no other draft would fit either
		return exit.With(exit.Usage, err)
	case outcome.GetEarly():
		return exit.With(exit.Usage, rejectedInput{err})
	case outcome.GetStopped():
		return exit.Failuref("job %s: %w", id, err)
	}
	return exit.Failuref("job %s failed: %w", id, err)
}
