package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
	"parley/internal/param"
	"parley/internal/report/display"
	"parley/internal/storage/checkpoint"
	"parley/internal/storage/diskspace"
	"parley/node/client"
	parleyv1 "parley/proto/parley/v1"
)

// follow shows a job's progress until it ends, and writes its results. Cancelling ctx stops the job.
func follow(ctx context.Context, cl *client.Client, o trainOptions, j *job.Job, id string, to *client.Output, resume bool) error {
	p := newProgress(os.Stderr)
	p.embedded = o.cluster == ""
	p.stream = j.IsStream()
	p.resumes = o.resume || o.own != nil
	if !p.embedded {
		p.line("job %s on the cluster of %s", id, o.describe())
	}
	log := client.NewEventWriter(to, j, resume)
	// The output already has a model, and openOutput has checked that it may be replaced.
	if _, err := artifact.Open(to.Dir); err == nil && !j.IsStream() {
		log.Replaces = true
	}
	defer log.Close()
	outcome, err := o.followAndMirror(ctx, cl, j, id, watcher{p, log})
	p.erase()
	switch {
	case ctx.Err() != nil && (err != nil || outcome.GetFault() != nil):
		return exit(exitInterrupted, o.interruption(id, j, outcome))
	case err != nil:
		return exit(exitFailed, err)
	case outcome.GetStopped() && o.once != "" && strings.HasSuffix(outcome.GetFault().GetMessage(), interruptedReason):
		return failuref("job %s: %w: repeat the command to continue it", id, errInterruptedElsewhere)
	case outcome.GetStopped() && outcome.GetHasCheckpoint():
		return failuref("job %s: %s; continue with %s", id, outcome.GetFault().GetMessage(), o.resumeCommandLine(j))
	case o.resume && strings.Contains(outcome.GetFault().GetMessage(), "no checkpoint to resume from"):
		return usageErrorf("%s, with --resume=false", outcome.GetFault().GetMessage()) // a redraft would not help
	case outcome.GetFault() != nil:
		return failure(id, outcome)
	}
	return finish(cl, o, id, outcome, log, to, resume && (p.resumed || !o.resume))
}

// interruptedReason is the reason with which an interrupted command stops its job.
const interruptedReason = "interrupted"

// errInterruptedElsewhere says that another command, which followed the same job, has stopped it.
var errInterruptedElsewhere = errors.New("stopped: " + interruptedReason)

// followOrStop follows a job until it ends. If ctx is cancelled, it calls stopping, stops the job, and keeps
// following it while it writes its final checkpoint.
func followOrStop(ctx context.Context, cl *client.Client, id string, w client.Watcher, stopping func()) (*parleyv1.Outcome, error) {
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
func (o trainOptions) interruption(id string, j *job.Job, outcome *parleyv1.Outcome) error {
	switch {
	case outcome == nil && o.standing():
		return fmt.Errorf("interrupted: the coordinator has not confirmed that job %s was stopped, so it may still be running: see parley job show %s%s", id, id, o.arguments())
	case outcome == nil:
		return fmt.Errorf("interrupted: job %s ended without a final checkpoint: continue from an earlier one, if there is one, with %s", id, o.resumeCommandLine(j))
	case !outcome.GetHasCheckpoint() && outcome.GetCheckpoint() > 0: // see followAndMirror
		return fmt.Errorf("interrupted: job %s was stopped before a checkpoint had reached this machine: start it again", id)
	case !outcome.GetHasCheckpoint():
		return fmt.Errorf("interrupted: job %s was stopped before its first checkpoint: start it again", id)
	}
	return fmt.Errorf("interrupted: job %s was stopped; its last checkpoint is at round %d: continue with %s", id, outcome.GetCheckpoint(), o.resumeCommandLine(j))
}

// resumeCommandLine returns the command that resumes a job.
func (o trainOptions) resumeCommandLine(j *job.Job) string {
	if o.resume && o.cluster == schedulerCluster {
		return "the same command"
	}
	if o.folds > 0 { // parley resume would not cross-validate
		return "the same command and --resume"
	}
	// The command names the cluster, since only that may have access to the checkpoints.
	again := "parley resume " + quoted(j.Output) + o.arguments()
	if o.force && !j.IsStream() { // the finished model is still there
		again += " --force"
	}
	return again
}

func failure(id string, outcome *parleyv1.Outcome) error {
	err := errors.New(outcome.GetFault().GetMessage())
	switch {
	case outcome.GetEarly() && outcome.GetFault().GetKind() == int32(param.Full): // no other draft would fit either
		return exit(exitUsage, err)
	case outcome.GetEarly():
		return exit(exitUsage, rejectedInput{err})
	case outcome.GetStopped():
		return failuref("job %s: %w", id, err)
	}
	return failuref("job %s failed: %w", id, err)
}

// finish writes the model and the report to the output directory, and prints the result.
func finish(cl *client.Client, o trainOptions, id string, outcome *parleyv1.Outcome, log *client.EventWriter, to *client.Output, resume bool) error {
	foldsErr := o.crossVal.save(outcome, to.Dir) // the model is saved even if this fails
	o.addDraftWarnings(log.Job, outcome)
	offerCheckpoints(log.Job, id)
	report, err := cl.Save(to, id, outcome, log, o.force)
	if errors.Is(err, client.ErrUnsaved) && diskspace.IsFull(err) && !o.standing() {
		// The working directory comes first, since a scheduler may delete the temporary one when its job ends.
		if dir := cl.Rescue(id, outcome, ".", os.TempDir()); dir != "" {
			return failuref("%w. The model and the report are in %s instead", err, dir)
		}
	}
	if errors.Is(err, client.ErrUnsaved) {
		err = fmt.Errorf("%w. %s", err, o.recoveryHint(id, log.Job, outcome))
	}
	if err != nil {
		return exit(exitFailed, err)
	}
	if foldsErr != nil {
		return failuref("the model was saved, but not %s: %w", artifact.FoldsFile, foldsErr)
	}
	// Servers that end with the command may not get to mark the checkpoints as done. Others do not see those here.
	if !o.standing() || log.Job.Uploads.Checkpoints != "" {
		withCheckpoints(log.Job, func(ctx context.Context, s checkpoint.Store) error {
			return checkpoint.MarkDone(ctx, s, checkpoint.OwnerOf(log.Job.Public().Canonical()), report.PlanSHA256)
		})
	}
	return o.printReport(log.Job, report, to.Dir, resume) // log.Job names the staged files of a database source
}

// offerCheckpoints has all but the last checkpoint of a finished job give way to its model. A stream keeps them all,
// since it may be rolled back.
func offerCheckpoints(j *job.Job, id string) {
	if j.IsStream() || j.Run.Checkpoint.Interval() == 0 {
		return
	}
	var pruned atomic.Bool
	diskspace.AddCache(j.Run.Checkpoint.To, func(int64) int64 {
		if pruned.Swap(true) {
			return 0
		}
		withCheckpoints(j, func(ctx context.Context, s checkpoint.Store) error {
			_, err := checkpoint.Prune(ctx, s, param.JobID(id), 1)
			return err
		})
		return 1 // their size is unknown, and any number above 0 has the model written again
	})
}

// printReport prints the result of a job whose model is in dir.
func (o trainOptions) printReport(submitted *job.Job, report *artifact.Report, dir string, resume bool) error {
	if o.json {
		text, err := json.MarshalIndent(report, "", "  ")
		if err != nil {
			return exit(exitFailed, err)
		}
		display.Println(display.JSON(text))
		printWarnings(report.Warnings)
		for _, warning := range topicWarnings(submitted, report) {
			printWarning(warning)
		}
		return nil
	}
	j := *submitted
	if m, err := artifact.Open(dir); err == nil && terminalWidth() > 0 {
		if trained, err := m.MadeBy(); err == nil {
			j.Model = trained.Model // with what was chosen from the data
		}
	}
	return printResult(os.Stdout, &j, report, resume, o.jobFile)
}

// recoveryHint explains how to get the results of a completed job after writing its output failed.
func (o trainOptions) recoveryHint(id string, j *job.Job, outcome *parleyv1.Outcome) string {
	switch {
	case o.standing():
		return fmt.Sprintf("The results are still on the cluster: download them with parley job fetch %s DIR --cluster %s", id, o.cluster)
	case outcome.GetHasCheckpoint():
		return fmt.Sprintf("After fixing this, run %s to recompute the results from the checkpoint at round %d", o.resumeCommandLine(j), outcome.GetCheckpoint())
	}
	return "The job has no checkpoint: train it again"
}

// watcher forwards a job's events to the progress display and the event log.
type watcher struct {
	*progress
	log *client.EventWriter
}

func (w watcher) Event(e artifact.Event) {
	w.log.Event(e)
	w.progress.Event(e)
}
