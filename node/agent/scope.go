package agent

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"parley/internal/param"
	"parley/internal/process/panics"
	parleyv1 "parley/proto/parley/v1"
)

// jobScope is the lifetime of a job on this node: its context, its goroutines and its failure. A panic in the group
// fails the job.
type jobScope struct {
	agent  *Agent
	id     param.JobID
	ctx    context.Context
	cancel context.CancelCauseFunc
	group  panics.WaitGroup

	stopping sync.Mutex            // the job is not stopped while it is held
	failure  atomic.Pointer[error] // heartbeats report it until the coordinator ends the job
}

func newJobScope(ctx context.Context, a *Agent, id param.JobID) *jobScope {
	scope := &jobScope{agent: a, id: id}
	scope.ctx, scope.cancel = context.WithCancelCause(ctx)
	return scope
}

// end cancels the work of a job that is over.
func (w *jobScope) end(reason string) {
	w.stopping.Lock()
	w.cancel(param.Errorf(param.Stale, "job %s is over: %s", w.id, reason))
	w.stopping.Unlock()
}

// enter adds the caller to the group, unless the work has been stopped.
func (w *jobScope) enter() bool {
	w.stopping.Lock()
	defer w.stopping.Unlock()
	if w.ctx.Err() != nil {
		return false
	}
	w.group.Add(1)
	return true
}

// send sends the body of a message about this job to the coordinator, unless the job's work here has ended.
func (w *jobScope) send(body proto.Message) {
	if w.ctx.Err() == nil {
		parleyv1.SetJob(body, w.id)
		w.agent.send(parleyv1.ToCoordinator(body))
	}
}

// fail ends the job's work on this node, and has the coordinator told at once. Only the first error counts.
func (w *jobScope) fail(err error) {
	w.failure.CompareAndSwap(nil, &err)
	w.cancel(err)
	a := w.agent
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mu.session != nil {
		a.mu.session.beatNow()
	}
}

// logPanic logs a panic with its stack, and returns the error for its job.
func (a *Agent) logPanic(id param.JobID, p *panics.Panic) error {
	if err := p.Fault(); err != nil { // the disk is at fault, so the stack is of no use
		a.config.Logger.Error("fault in a scratch file", "job", id, "error", err)
		return err
	}
	a.config.Logger.Error("panic in the work of a job", "job", id, "panic", fmt.Sprint(p.Value), "stack", p.Stack)
	if a.config.Embedded { // an embedded cluster has no log, so include the stack
		return fmt.Errorf("panic: %v: this is a bug in Parley: report it with this stack:\n%s", p.Value, p.Stack)
	}
	return fmt.Errorf("panic on node %s: %v: this is a bug in Parley: report it with the stack from that node's log",
		a.config.Node, p.Value)
}

func (a *Agent) rangePanicked(id param.JobID, p *panics.Panic) { a.failRanges(id, a.logPanic(id, p)) }

// failRanges fails a job for an error of its ranges, unless the job has ended meanwhile.
func (a *Agent) failRanges(id param.JobID, err error) {
	if slices.Contains(a.config.Ranges.Jobs(), id) {
		a.runner(string(id)).fail(err)
	}
}

// recoverCall is deferred by a function that works for a job and has to return, such as an RPC handler. A panic becomes
// its error, and fails the job unless ctx has ended.
func (a *Agent) recoverCall(ctx context.Context, id string, err *error) {
	p := panics.From(recover())
	if p == nil {
		return
	}
	*err = a.logPanic(param.JobID(id), p)
	if ctx.Err() == nil {
		a.runner(id).fail(*err)
	}
}
