package runner

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"parley/coordinator"
	"parley/internal/artifact"
	"parley/internal/job"
	"parley/node/client"
	"parley/node/exit"
	parleyv1 "parley/proto/parley/v1"
	"parley/runner/tune"
)

// trial is one attempt to train a fit. It is also the client.Watcher of its job.
type trial struct {
	job      *job.Job
	id       string
	trainers int                     // how many the pool has given it
	shared   bool                    // it has not had the whole cluster to itself
	thin     bool                    // it is spread over all nodes, and leaves room for another trial on each
	stop     context.CancelCauseFunc // nil until it is started
	changed  func()                  // wakes the pool

	status   atomic.Pointer[parleyv1.JobStatus] // the latest one
	profiled atomic.Pointer[trialSize]          // from the event of the profile; nil until then, and for sparse rows

	began  time.Time     // when it left the coordinator's queue
	ended  chan struct{} // closed when result is final
	result tune.FoldRun
}

// errAbandoned stops a trial whose result is no longer needed.
var errAbandoned = errors.New("the trial is not needed")

func (t *trial) isStarted() bool { return t.stop != nil }

func (t *trial) isRunning() bool {
	select {
	case <-t.ended:
		return false
	default:
		return t.isStarted()
	}
}

func (t *trial) isQueued() bool {
	return t.isRunning() && t.status.Load().GetPhase() == string(coordinator.Queued)
}

// needsRepeat reports whether the trial has failed, but might succeed with the whole cluster to itself.
func (t *trial) needsRepeat() bool {
	if !t.shared || t.isRunning() {
		return false
	}
	err := t.result.Err
	return err != nil && !tune.IsRepeatable(err) && exit.Code(err) != exit.Unreachable
}

// Event implements client.Watcher.
func (t *trial) Event(e artifact.Event) {
	if m := e.Metrics; e.Kind == artifact.EventProfile && m != nil {
		t.profiled.Store(&trialSize{int64(m["rows"]), int64(m["features"]), int64(m["columns"])})
		t.changed()
	}
}

// size returns what is known of the trial's data.
func (t *trial) size() trialSize { return *cmp.Or(t.profiled.Load(), new(trialSize)) }

// Status implements client.Watcher.
func (t *trial) Status(s *parleyv1.JobStatus) {
	if t.status.Store(s); t.isQueued() {
		t.began = time.Now()
	}
	t.changed()
}

// follow waits for the job of the trial, and fetches its model if keep is set. The error has the kind of the job's
// fault, for tune.IsRepeatable.
func (t *trial) follow(ctx context.Context, cl *client.Client, keep bool) (*artifact.Report, error) {
	t.began = time.Now()
	defer func() { t.result.Seconds = time.Since(t.began).Seconds() }()
	outcome, err := followOrStop(ctx, cl, t.id, t, func() {})
	switch {
	case err != nil:
		return nil, exit.With(exit.Failed, err)
	case errors.Is(context.Cause(ctx), errAbandoned):
		return nil, errors.Join(errAbandoned, cl.Remove(context.WithoutCancel(ctx), t.id))
	case outcome.GetFault() != nil:
		return nil, describeFault(t.id, outcome, outcome.GetFault().Err())
	}
	var report artifact.Report
	if err := json.Unmarshal(outcome.GetReport(), &report); err != nil {
		return nil, exit.Failuref("report of job %s: %w", t.id, err)
	}
	if keep {
		_, err = cl.Fetch(ctx, t.id, outcome.GetModel(), t.job.Output, true)
	}
	if err != nil && ctx.Err() == nil {
		// The job was valid, even if the error calls its output invalid, so the kind of that error is dropped.
		return nil, exit.Failuref("model of job %s: %v", t.id, err)
	}
	return &report, errors.Join(err, cl.Remove(context.WithoutCancel(ctx), t.id))
}
