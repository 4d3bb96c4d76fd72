package coordinator

// This file applies what nodes report while the rounds run: answers to fences, workers that have ended or were
// rejected, and heartbeats. The rounds themselves never wait for the coordinator. The states of a worker that these
// responses change are in workerset.go and workers.go.
//
// Machine.Step calls each apply function with the node that has sent the response. A worker is unassigned, fencing (the
// servers raise its term), assigned, releasing (its trainer is to give it up after the current round, so that it can
// move), or finished. The workflow's progress has two rounds: target, before which all workers end, and pause, an
// earlier one at which they wait for a validation, or 0. A cut is a target that run.time_limit has brought forward. A
// stall is the time from a failure until training has resumed. An error of the kind param.Full says that a node has
// reached a limit, such as that of its memory.

import (
	"fmt"
	"slices"

	"parley/internal/numeric/objective"
	"parley/internal/param"
	parleyv1 "parley/proto/parley/v1"
)

// applyFenced assigns the workers whose terms all servers have raised. A server that rejects a fence counts as lost.
// The job fails instead if that has happened limits.Tries times since training last resumed, or if the server is full.
// Tries is 4 by default.
func applyFenced(m *Machine, from *member, f *parleyv1.Fenced) {
	err := f.Fault.Err()
	if err != nil {
		m.recovery.rejectedFences++
		if m.recovery.rejectedFences >= m.limits.Tries || param.KindOf(err) == param.Full {
			m.fail(fmt.Errorf("parameter server %s: %w", from.Node, err))
		} else if m.workers.any(fencing) { // else the response is from an earlier era
			m.recovery.loseServer(from.Node, err.Error())
		}
		return
	}
	if m.data.plan == nil {
		return
	}
	// fenced notes this server's answer. It starts each worker for which all servers have now answered, at the earliest
	// round that a range needs from it, and returns these assignments. extendStall then says that training has not
	// resumed until the given version exists.
	for _, a := range m.workers.fenced(from.Node, f.Fences, m.flow.progress().target) {
		m.recovery.extendStall(param.Version(a.Round) + 1) // the next version needs this worker's contribution
	}
}

// applyWorkerEnd restarts a worker that has failed or was released for a move, and otherwise notes that it has
// finished. The workflow hears of finished workers, and of a model that has diverged.
func applyWorkerEnd(m *Machine, from *member, e *parleyv1.WorkerEnd) {
	err := e.Fault.Err()
	// w is nil if the worker is no longer on this node under this term, so that the response is out of date.
	w := m.workers.findHosted(from.Node, e.Worker, e.Term)
	if w == nil {
		return
	}
	w.status.Spent = e.Spent
	w.status.Round = e.Round
	switch p := m.flow.progress(); {
	// Do not add e.Round to the message: the error names the earlier round in which the model diverged.
	case param.KindOf(err) == param.Diverged:
		// A formula is a loss that the user has written as an expression.
		if m.job.Model.Loss.Formula() != nil {
			err = fmt.Errorf("%w; or model.loss.expression is NaN or infinite for some row: %s",
				err, objective.DomainAdvice)
		}
		m.flow.handle(from, divergence{m.errorAt(from.Node, fmt.Errorf("worker %d: %w", w.id, err))})
	case err != nil:
		// failed has the worker restarted. It returns an error instead if a retry cannot help, or if there have been
		// too many.
		if fatal := m.workers.failed(w, e.Round, err); fatal != nil {
			m.fail(fatal)
		}
	// A released worker is fenced again if it is moving. One that was released at a cut or a pause has finished, unless
	// that cut or pause no longer applies.
	case e.Released && (w.state == releasing || e.Round < p.target && (p.pause == 0 || e.Round != p.pause)):
		m.workers.fence(w)
		m.workers.sendFences([]*worker{w})
	default:
		w.state = finished
		// A worker's target, unlike that of the progress, is the trainer that it is on its way to.
		w.target = ""
		m.flow.handle(from, e)
	}
}

// divergence tells the workflow that a worker has found NaN or infinity in the model.
type divergence struct{ err error }

// isTransient reports whether a retry may succeed. Errors of the data, the model or a server's memory would recur.
func isTransient(err error) bool {
	switch param.KindOf(err) {
	case param.Invalid, param.Corrupt, param.Diverged, param.Full:
		return false
	}
	return true
}

// applyJobProgress records a heartbeat, and logs completed epochs and the end of a stall.
func applyJobProgress(m *Machine, from *member, p *parleyv1.JobProgress) {
	err := p.Fault.Err()
	// A full node leaves the parameters intact, so they are still worth a checkpoint.
	if param.KindOf(err) == param.Full {
		m.checkpoints.failAfterCheckpoint(err)
	} else if err != nil { // after a panic, the node's ranges cannot be trusted
		m.fail(err)
	}
	if m.over() {
		return
	}
	// Saved is the share of the model that the node has written.
	from.saved = p.Saved
	// While some node computes, the timeouts within a round do not expire.
	if p.Computing {
		m.lastComputing = m.now
	}
	for _, s := range p.Workers {
		m.workers.updateStatus(from.Node, s)
	}
	for _, s := range p.Ranges {
		m.ranges.updateStatus(from.Node, s)
		// Waited is how long the range's server has held back a response for its replica. Beyond minReplicaWait, one
		// second, maintainReplicas may have to drop that replica. An idle machine would skip that step.
		m.idle = m.idle && s.Waited <= minReplicaWait
	}
	if m.data.plan == nil {
		return
	}
	m.ranges.emitEpochs(m.data.plan.PerEpoch)
	// A stall cannot be over while a worker has no trainer.
	if m.workers.any(unassigned) || m.workers.any(fencing) {
		return
	}
	version := m.ranges.version()
	// A stall ends when the ranges reach the version that extendStall has named, or the target if that is earlier.
	// noteRecovery adds it to the timeline of the job.
	if took, ended := m.recovery.endStall(m.now, version, param.Version(m.flow.progress().target)); ended {
		m.recovery.noteRecovery(took)
		m.emit(Event{
			Kind:    "recovery",
			Round:   param.Round(version),
			Message: fmt.Sprintf("training resumed %.2f s after the failure", took.Seconds()),
			Metrics: map[string]float64{"seconds": took.Seconds()},
		})
	}
}

// SetStoreWait records why a node waits for an object store or a similar service, or with "" that it does not.
func (d *jobContext) SetStoreWait(node param.NodeID, why string) {
	if x := d.members.find(node); x != nil {
		x.store = why
	}
}

// applyRefused only logs the rejection, since the worker has a new owner already.
func applyRefused(m *Machine, from *member, r *parleyv1.Refused) {
	m.emit(Event{
		Kind:    "fenced",
		Node:    from.Node,
		Workers: []param.Worker{r.Worker},
		Message: fmt.Sprintf("worker %d on node %s was rejected because its term %d is stale: %s",
			r.Worker, from.Node, r.Term, r.Message),
	})
}

// checkWorkers is called with each Tick. It moves workers to other trainers if they are stalled (they make no progress
// on a live node) or overdue (their trainer has not released them in time).
func (c *recovery) checkWorkers(p *Placement) {
	if c.phase != Training || !slices.ContainsFunc(c.workers.all, func(w *worker) bool {
		return c.workers.overdue(w) || c.workers.stalled(w)
	}) {
		return
	}
	if trainers := p.trainers(); len(trainers) > 0 {
		if n := c.workers.evictStalled(trainers); n > 0 {
			c.restarts += n
			c.beginStall(c.now)
		}
	}
}
