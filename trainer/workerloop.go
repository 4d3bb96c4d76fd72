package trainer

import (
	"context"
	"fmt"
	"sync/atomic"

	"parley/internal/net/exchange"
	"parley/internal/param"
)

// workerLoop is what minibatchLoop and stepLoop have in common: it sends a worker's requests, and handles the replies.
// One goroutine at a time may call it.
type workerLoop struct {
	// host has the configuration and the memory that workers share.
	host *Host
	// assignment receives the worker's progress, and says when it is to leave.
	assignment *activeWorker
	// until is the round before which the assignment ends.
	until param.Round
	// worker is the state machine, which makes the requests and takes their replies.
	worker *Worker
	// replies receives the replies of the servers.
	replies chan exchange.Reply
	// overlapped says that the model computes at the moment, so that other work costs no time.
	overlapped atomic.Bool
}

// newWorkerLoop returns the loop of an assignment from round start until round until.
func (h *Host) newWorkerLoop(r *activeWorker, start, until param.Round) *workerLoop {
	s := &workerLoop{host: h, assignment: r, until: until}
	s.worker = NewWorker(r.worker, r.term, start, h.ranges, h.config.Pulled)
	s.worker.buffers = &h.buffers
	// As many replies as a worker can have open: a push and a pull to each range.
	s.replies = make(chan exchange.Reply, 2*len(h.config.Plan.Ranges))
	return s
}

// lap books the time since the last lap to an activity.
func (s *workerLoop) lap(activity timePhase) {
	if s.overlapped.Load() {
		activity = computing
	}
	s.assignment.clock.lap(activity)
}

// pull waits until the state of the keys has come from all ranges.
func (s *workerLoop) pull(ctx context.Context, keys *ColumnPartition) error {
	s.host.send(ctx, s.worker.Pull(keys), s.replies)
	s.assignment.waiting.Store(true)
	defer s.assignment.waiting.Store(false)
	return s.await(ctx, s.worker.Complete)
}

// await handles replies until the condition holds or the assignment ends.
func (s *workerLoop) await(ctx context.Context, until func() bool) error {
	for !until() {
		select {
		case r := <-s.replies:
			s.lap(s.worker.waitPhase())
			if err := s.handleReply(r); err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// checkPullLength returns an error if the response to a pull has the wrong number of values, for which the
// worker would wait forever. Under some methods an attachment may follow the values.
func (h *Host) checkPullLength(r *exchange.Reply) error {
	more := len(r.Values) - len(r.Request.Offsets)*h.ranges.ranges[r.Request.Range].Width*h.config.Pulled
	attaches := h.config.Pulled == 0 || h.config.Stepper != nil || h.config.Plan.Job.Method().FullBatch()
	if more == 0 || more > 0 && attaches {
		return nil
	}
	return param.Errorf(param.Invalid, "range %d: a pull of %d columns with %d floats per parameter returned %d values",
		r.Request.Range, len(r.Request.Offsets), h.config.Pulled, len(r.Values))
}

// handleReply passes a reply to the worker. It returns the error of a request that has failed, which ends the
// assignment.
func (s *workerLoop) handleReply(r exchange.Reply) error {
	switch {
	case r.Err != nil && param.KindOf(r.Err) == param.Diverged:
		return s.host.diverged(s.worker.ID, r.Request.Round, "")
	case r.Err != nil:
		return r.Err
	case r.Request.Push:
		s.worker.Pushed(r.Request.Range, r.Request.Round)
	default:
		if err := s.host.checkPullLength(&r); err != nil {
			return err
		}
		s.worker.Pulled(r.Request.Range, r.Request.Round, r.Values)
		// Pulled has copied the values, so Done may free their memory.
		if r.Done != nil {
			r.Done()
		}
	}
	return nil
}

// diverged returns the error for a contribution with NaN or Inf, which names the rows of the batch. where is empty, or
// names a part of the model in the form " of ...". Far adds a hint if the data has a value so large that it may be the
// cause.
func (h *Host) diverged(w param.Worker, round param.Round, where string) error {
	rows := "the newest segment of the stream"
	if !h.config.Plan.Job.IsStream() {
		rows = newBatchSource(h.config.Plan, nil, w).provenance(round)
	}
	return param.Errorf(param.Diverged, "NaN or Inf in the contribution to round %d%s (%s): "+
		"the model has diverged: lower optimizer.rate or scale the features%s",
		round, where, rows, h.config.Plan.Train.Far())
}

// withProvenance adds to an error for NaN or infinity which rows the batch of a round was drawn from.
func (h *Host) withProvenance(err error, w param.Worker, round param.Round) error {
	if param.KindOf(err) != param.Diverged {
		return err
	}
	return fmt.Errorf("round %d (%s): %w", round, newBatchSource(h.config.Plan, nil, w).provenance(round), err)
}
