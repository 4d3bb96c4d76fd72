package mlflow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"

	"parley/internal/artifact"
	"parley/internal/param"
	"parley/internal/process/clock"
	"parley/internal/report/comparison"
	parleyv1 "parley/proto/parley/v1"
)

// JobLog is a job of a coordinator, as coordserver.JobLog.
type JobLog interface {
	ID() param.JobID
	// Read returns the status, the events from a number on, and the outcome; nil if another coordinator has taken over.
	Read(from int) *parleyv1.WatchReply
}

const (
	pollInterval  = 2 * time.Second
	maxPause      = time.Minute      // between attempts while the server fails
	warnInterval  = 10 * time.Minute // between warnings that it still fails
	flushTimeout  = 2 * time.Second  // for the last round, when the node stops
	maxRejections = 3                // of one job, which is then given up
	// maxPending bounds the jobs that wait to be logged. It is above what a coordinator retains.
	maxPending = 12_000
	// roundTime is how long a polling round may last before it leaves the older jobs to the next round, so that running
	// jobs stay up to date.
	roundTime = 10 * time.Second
)

// Tracker logs the jobs of a coordinator while they run. It persists nothing: a coordinator that starts or becomes the
// leader adds all jobs that it retains, and the server tells which of them are complete.
type Tracker struct {
	client *Client
	logger *slog.Logger
	mu     struct {
		sync.Mutex
		pending []*trackedJob // oldest first
		dropped int           // since the last warning
	}
}

// trackedJob is the state of one job. Only Run's goroutine uses it.
type trackedJob struct {
	log      JobLog
	record   Record
	history  comparison.History
	read     int       // the number of the job's events that have been read
	window   time.Time // the end of the last stream window that has been read
	stale    bool      // some of what has been read is not on the MLflow server yet
	failures int       // the number of consecutive failed attempts to log the job
	rejected int
	over     bool // nothing is left to do
}

// NewTracker returns a Tracker, which owns the client. Run makes it work.
func NewTracker(c *Client, logger *slog.Logger) *Tracker {
	return &Tracker{client: c, logger: logger.With("mlflow", c.URL())}
}

// Add has a job logged. It does not block, and may be called from any goroutine.
func (t *Tracker) Add(log JobLog) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.pending = append(t.mu.pending, &trackedJob{log: log}); len(t.mu.pending) > maxPending {
		t.mu.pending[0] = nil
		t.mu.pending, t.mu.dropped = t.mu.pending[1:], t.mu.dropped+1
	}
}

// Run logs until ctx ends, and then for a moment longer.
func (t *Tracker) Run(ctx context.Context) {
	var warned time.Time // zero while the server works
	pauses := backoff.ExponentialBackOff{InitialInterval: pollInterval, Multiplier: 2, MaxInterval: maxPause}
	for pause := pauses.NextBackOff(); ; {
		if !clock.Sleep(ctx, pause) {
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTimeout)
			defer cancel()
			if _, err := t.round(last); err != nil {
				t.logger.Warn("some jobs are not logged to MLflow yet; the next coordinator with --mlflow will log them", "error", err)
			}
			return
		}
		switch sent, err := t.round(ctx); {
		case ctx.Err() != nil:
		case err != nil:
			pause = pauses.NextBackOff()
			if time.Since(warned) >= warnInterval {
				t.logger.Warn("cannot log to MLflow, will retry; jobs are not affected", "error", err)
				warned = time.Now()
			}
		case sent && !warned.IsZero():
			t.logger.Info("logging to MLflow works again")
			pauses.Reset()
			pause = pauses.NextBackOff()
			warned = time.Time{}
		}
	}
}

// round updates the pending jobs, the newest first, until one fails. Those that have failed come last, so that none
// holds up the others. It reports whether the server has taken anything.
func (t *Tracker) round(ctx context.Context) (sent bool, err error) {
	jobs := t.pending()
	slices.Reverse(jobs)
	slices.SortStableFunc(jobs, func(a, b *trackedJob) int { return cmp.Compare(a.failures, b.failures) })
	began, completed := time.Now(), false
	for _, j := range jobs {
		if completed && time.Since(began) > roundTime {
			break
		}
		if err := j.refresh(); err != nil {
			t.logger.Error("cannot log a job to MLflow", "job", j.log.ID(), "error", err)
			j.over = true
		}
		if j.over || !j.stale {
			continue
		}
		if err := t.update(ctx, j); err != nil {
			return sent, err
		}
		sent, completed = true, completed || j.over
	}
	return sent, nil
}

// pending returns the jobs that have something left to log.
func (t *Tracker) pending() []*trackedJob {
	t.mu.Lock()
	t.mu.pending = slices.DeleteFunc(t.mu.pending, func(j *trackedJob) bool { return j.over })
	jobs, dropped := slices.Clone(t.mu.pending), t.mu.dropped
	t.mu.dropped = 0
	t.mu.Unlock()
	if dropped > 0 {
		t.logger.Error("too many jobs wait to be logged to MLflow, so the oldest are left out: log their outputs with parley runs --mlflow", "jobs", dropped)
	}
	return jobs
}

func (t *Tracker) update(ctx context.Context, j *trackedJob) error {
	logged, err := t.client.Log(ctx, &j.record)
	if errors.Is(err, errRejected) {
		if j.rejected++; j.rejected == maxRejections {
			t.logger.Error("MLflow rejects a job, giving up on it", "job", j.log.ID(), "error", err)
			j.over = true
		}
	}
	if err != nil {
		j.failures++
		return err
	}
	j.stale, j.failures, j.rejected, j.over = false, 0, 0, j.record.ended() || logged.Before
	if j.over && !logged.Before {
		t.logger.Info("job logged to MLflow", "job", j.log.ID(), "url", logged.URL)
	}
	return nil
}

// refresh reads what is new of the job into its record.
func (j *trackedJob) refresh() error {
	reply := j.log.Read(j.read)
	status := reply.GetStatus()
	if j.over = reply == nil || status.GetTask() != ""; j.over || j.record.Run != nil && j.record.ended() { // a task trains no model
		return nil
	}
	j.readEvents(reply)
	if !j.stale {
		return nil
	}
	var report *artifact.Report
	if text := reply.GetOutcome().GetReport(); text != nil {
		if err := json.Unmarshal(text, &report); err != nil {
			return err
		}
		j.history.AddWindows(report.Stream)
	}
	run, err := comparison.New(status.GetJob(), status.GetSpec(), report)
	if err != nil {
		return err
	}
	run.History = j.history
	setOutcome(&run.History, reply.GetOutcome())
	j.record.Run, j.record.User, j.record.Submission = run, status.GetUser(), digest(status.GetJob(), status.GetSubmitted())
	j.record.Start = cmp.Or(run.History.End, time.Now()).Add(-time.Duration(status.GetSeconds() * float64(time.Second)))
	return nil
}

// readEvents adds the new events and windows to the history, and notes whether they change the run.
func (j *trackedJob) readEvents(reply *parleyv1.WatchReply) {
	for _, line := range reply.GetEvents() {
		var e artifact.Event
		if json.Unmarshal(line, &e) == nil {
			j.history.Add(e)
		}
	}
	j.read += len(reply.GetEvents())
	j.stale = j.stale || len(reply.GetEvents()) > 0 || reply.GetOutcome() != nil
	var s artifact.Stream
	if json.Unmarshal(reply.GetStatus().GetStream(), &s) == nil && len(s.Windows) > 0 && !s.Windows[len(s.Windows)-1].End.Equal(j.window) {
		j.history.AddWindows(&s)
		j.window, j.stale = s.Windows[len(s.Windows)-1].End, true
	}
}

// setOutcome has the coordinator's outcome, which is nil while the job runs, overrule what the events say.
func setOutcome(h *comparison.History, o *parleyv1.Outcome) {
	switch h.Cause = o.GetFault().GetMessage(); {
	case o == nil:
		h.Outcome = comparison.Unfinished
		return
	case o.GetFault() == nil:
		h.Outcome = comparison.Done
	case o.GetStopped():
		h.Outcome = comparison.Stopped
	default:
		h.Outcome = comparison.Failed
	}
	h.End = cmp.Or(h.End, time.Now())
}
