package versions

// This file stores the result of a batch job with run.publish. All of it needs the lock, and a settled output.

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"parley/internal/artifact"
	"parley/internal/job"
)

// Submit stores the model of a finished job as the next version, or as the rejected model, as the Publication in its
// report says. It returns the report that the output has for the job.
//
// That is an earlier one if the job has been submitted before. Unless force is set, it is also an earlier one if a kept
// version has the same job and rows, and is not superseded. The command finds that out before training if it can read
// the rows.
func (o *Output) Submit(ctx context.Context, e Entry, settings *job.Publish, force bool) (*artifact.Report, error) {
	h, err := o.History(ctx)
	if err != nil {
		return nil, err
	}
	p := e.Report.Publication
	earlier := h.RunOfJob(p.JobID)
	if earlier == nil && !force {
		earlier = h.repeatedBy(e.Report)
	}
	if earlier != nil {
		return earlier, o.FinishPruning(ctx, h, earlier, settings)
	}
	if h.IsOutdated(p, settings.Requirements().Compares()) {
		return nil, fmt.Errorf("version %d has become the current one of %s while the job was running, so the model was "+
			"not compared with it: run the job again", h.newest().Number, o)
	}
	if err := h.CheckWindow(e.Report.Window); err != nil {
		return nil, err
	}
	if p.Rejected() {
		return e.Report, o.Reject(ctx, e)
	}
	return e.Report, o.publishAs(ctx, e, h.list.Next(), settings.Keep)
}

// JobOf returns the job in the model.json of one of History.Runs, or nil if that cannot be read.
func (o *Output) JobOf(ctx context.Context, run *artifact.Report) *job.Job {
	dir := artifact.RejectedDir
	if run.Publication.Published {
		dir = nameOf(run.Publication.Version)
	}
	m := new(artifact.Model)
	if json.Unmarshal(o.modelFile(ctx, dir), m) != nil {
		return nil
	}
	j, _ := m.MadeBy()
	return j
}

// FinishPruning deletes the versions that one of History.Runs would have deleted if it had not been interrupted. It does
// nothing unless that run has published the current version, and keeps as many as settings now asks for.
func (o *Output) FinishPruning(ctx context.Context, h *History, run *artifact.Report, settings *job.Publish) error {
	p := run.Publication
	if p.Version != h.list.Current() || p.Keep == 0 || settings.Keep == 0 {
		return nil
	}
	return o.prune(ctx, h.list, max(p.Keep, settings.Keep))
}

// repeatedBy returns the report of the version that the job of a report only repeats, or nil.
func (h *History) repeatedBy(r *artifact.Report) *artifact.Report {
	for _, earlier := range h.Runs() {
		if earlier.Publication.Published && isRepeat(r, earlier) && !h.IsSuperseded(earlier) {
			return earlier
		}
	}
	return nil
}

// isRepeat reports whether a run has had the job and the rows of an earlier one.
func isRepeat(run, earlier *artifact.Report) bool {
	sameRows := run.TrainingRows().Matches(earlier.TrainingRows()) && run.TestRows().Matches(earlier.TestRows())
	return sameRows && run.Window.String() == earlier.Window.String() &&
		run.Publication.Identity == earlier.Publication.Identity
}

// publishAs completes the Publication of an entry, and publishes it.
func (o *Output) publishAs(ctx context.Context, e Entry, version, keep int) error {
	p := e.Report.Publication
	p.Published = true
	p.Refusal = ""
	p.Version = version
	p.After = 0
	p.Keep = keep
	p.Time = now()
	return o.publish(ctx, e, version, keep)
}

func now() time.Time { return time.Now().UTC().Round(time.Millisecond) }

// Reject makes an entry the rejected model of the output, in place of the last one. Streams use it too, without a lock.
func (o *Output) Reject(ctx context.Context, e Entry) error {
	list, err := o.List(ctx)
	if err != nil {
		return err
	}
	p := e.Report.Publication
	p.After = list.Current()
	p.Time = now()
	if err := o.remove(ctx, artifact.RejectedDir); err != nil {
		return err
	}
	_, err = o.write(ctx, artifact.RejectedDir, e)
	return err
}

// Rejudge applies other requirements to what was measured of the rejected model, and publishes it if they hold. It
// returns its report. The caller has checked that the comparison is not outdated.
func (o *Output) Rejudge(ctx context.Context, h *History, settings *job.Publish) (*artifact.Report, error) {
	report, verdict := *h.Rejected, *h.Rejected.Publication
	verdict.Judge(settings.Requirements())
	report.Publication = &verdict
	if verdict.Rejected() {
		return &report, o.writeReport(ctx, artifact.RejectedDir, &report)
	}
	if err := h.CheckWindow(report.Window); err != nil {
		return nil, err
	}
	e, release, err := o.fetch(ctx, artifact.RejectedDir, artifact.RejectedDir)
	if err != nil {
		return nil, fmt.Errorf("the rejected model cannot be judged again, so train it with --force: %w", err)
	}
	defer release()
	e.Report = &report
	return &report, o.publishAs(ctx, e, h.list.Next(), settings.Keep)
}
