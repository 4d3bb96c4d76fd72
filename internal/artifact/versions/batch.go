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
// version has the same job and rows. The command finds that out before training if it can read the rows.
func (o *Output) Submit(ctx context.Context, e Entry, settings *job.Publish, force bool) (*artifact.Report, error) {
	h, err := o.History(ctx)
	if err != nil {
		return nil, err
	}
	p := e.Report.Publication
	if earlier := h.RunOfJob(p.JobID); earlier != nil {
		return earlier, nil
	}
	for _, earlier := range h.Runs() {
		if !force && earlier.Publication.Published && isRepeat(earlier, e.Report) {
			return earlier, nil
		}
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
	return e.Report, o.publishAs(ctx, e, h.newest().Number+1, settings.Keep)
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

// isRepeat reports whether two runs have had the same job and rows. The hashes do not cover the values of partition keys.
func isRepeat(a, b *artifact.Report) bool {
	sameRows := a.DataSHA256 == b.DataSHA256 && a.TestSHA256 == b.TestSHA256 && a.Window.String() == b.Window.String()
	return sameRows && a.Publication.Identity == b.Publication.Identity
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
	return o.publish(ctx, e, version, false, keep)
}

func now() time.Time { return time.Now().UTC().Round(time.Millisecond) }

// Reject makes an entry the rejected model of the output, in place of the last one. Streams use it too, without a lock.
func (o *Output) Reject(ctx context.Context, e Entry) error {
	complete, err := o.Numbers(ctx)
	if err != nil {
		return err
	}
	p := e.Report.Publication
	p.After = nextNumber(complete) - 1
	p.Time = now()
	files, err := o.store.List(ctx, artifact.RejectedDir+"/")
	if err == nil {
		err = o.lease.check(ctx)
	}
	if err == nil && len(files) > 0 {
		err = o.remove(ctx, artifact.RejectedDir, files)
	}
	if err != nil {
		return err
	}
	return o.write(ctx, artifact.RejectedDir, e)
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
	return &report, o.publishAs(ctx, e, h.newest().Number+1, settings.Keep)
}
