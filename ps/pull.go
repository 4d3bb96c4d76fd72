package ps

import (
	"slices"

	"parley/internal/param"
)

// This file is the path of a pull through a Range. The driver calls Pull, which responds at once if the version exists,
// and otherwise holds the pull. Push calls releasePulls whenever it has made a new version. An attachment is the
// message of a full-batch method to its workers, which follows the parameters in a response (State.Attachment).
//
// A pull for round r asks for version r of some columns. A column is the Width parameters of one feature, for each of
// which workers read Pulled() floats (slots). In synchronous rounds (BSP) r.round is set. In the stale synchronous
// (SSP) and asynchronous (ASP) modes, r.async is set instead, and the version is the round of the slowest worker.
//
// With Spec.Relays, a pass of a full-batch method is a round of all workers, followed by relay rounds to which only
// worker 0 contributes. stateOf returns the state of a full-batch method, and nil under an update rule.

// releasePulls responds to the held pulls whose version now exists.
func (r *Range) releasePulls() (answers []PullResponse) {
	var shared []float32 // the response for all pulls that can share one, made when the first needs it
	for w, held := range r.workers.held {
		still := held[:0]
		for _, h := range held {
			if r.mustWait(h.pull.Round) {
				still = append(still, h)
				continue
			}
			if !r.sharesResponse(&h.pull) {
				answers = append(answers, r.respond(&h.pull, h.ticket))
				continue
			}
			if shared == nil {
				shared = slices.Concat(stateOf(r.parameters).Attachment(h.pull.Worker, false)...)
			}
			// The driver calls Done when it no longer needs the values. These belong to no pool, so it does nothing.
			answers = append(answers, PullResponse{Ticket: h.ticket, Values: shared, Done: func() {}})
		}
		clear(held[len(still):])
		r.workers.held[w] = still
	}
	return answers
}

// sharesResponse reports whether a pull asks for no columns, and so gets only the attachment. That is the same for all
// workers but worker 0, which may get the sums that it relays. If the pulls accept read-only memory (Lend), one copy
// serves all trainers, and stays in the CPU cache while it is sent. A PackedState builds each response itself.
func (r *Range) sharesResponse(p *Pull) bool {
	state := stateOf(r.parameters)
	_, packed := state.(PackedState)
	return state != nil && !packed && p.Lend && len(p.Offsets) == 0 && p.Worker > 0
}

// mustWait reports whether a pull for a round has to be held until there is a newer
// version.
func (r *Range) mustWait(round param.Round) bool {
	if round <= param.Round(r.version) || r.spec.Mode == ASP {
		return false
	}
	return r.spec.Mode == BSP || round-param.Round(r.version) > r.spec.Staleness
}

// Pull asks for the state of some columns. The response has the given ticket. It is returned now, or by the Push that
// creates the version. Each retry gets a response of its own, but the oldest ones may be superseded.
//
// In SSP the response waits for version Round-Staleness, and in ASP it does not wait. The response to a pull for a
// full-batch pass that all ranges have completed is empty (see isPast).
//
// Errors in responses: Stale for an older term or a version that is gone; Invalid
// for malformed columns or a version that the worker cannot need yet.
func (r *Range) Pull(p Pull, ticket PullTicket) (answers []PullResponse) {
	// A term that is newer than the range's fences the worker's former trainer, whose held pulls are rejected here.
	answers, err := r.workers.admit(p.Worker, p.Term)
	// Checked says that the same offsets were validated with an earlier request.
	if err == nil && !p.Checked {
		err = r.spec.checkOffsets(p.Worker, p.Offsets)
	}
	if err == nil && r.isPast(&p) {
		return append(answers, PullResponse{Ticket: ticket})
	}
	if err == nil {
		err = r.checkPull(&p)
	}
	if err != nil {
		return append(answers, PullResponse{Ticket: ticket, Err: err})
	}
	if r.mustWait(p.Round) {
		// If the worker then has too many held pulls, hold drops the oldest, and returns its response as superseded.
		return append(answers, r.workers.hold(p, ticket)...)
	}
	return append(answers, r.respond(&p, ticket))
}

// isPast reports whether a pull is for a pass that all ranges have completed. A worker can repeat a pass to which its
// predecessor has contributed already, while worker 0 goes on without it. Worker 0 has pulled the pass's result from
// every range before it pushed to this one, so no range needs the contribution.
func (r *Range) isPast(p *Pull) bool {
	return r.spec.Relays && p.Worker > 0 && p.Round+1 < param.Round(r.version)
}

// checkPull rejects a pull of an unavailable version. A worker may be one round ahead of its contributions, and also
// skips the rounds that are only for worker 0. In bsp it may pull the previous version, because its predecessor may
// have failed after pushing to only some ranges.
func (r *Range) checkPull(p *Pull) error {
	version := param.Round(r.version)
	furthest := param.Round(r.version) + 1 // the latest round that the worker may ask for
	if r.async != nil {
		// Workers advance separately here. next is the first round for which the range lacks this one's contribution.
		furthest = r.next(p.Worker) + 1
	}
	for p.Worker > 0 && r.spec.isRelay(furthest) {
		furthest++
	}
	switch {
	case p.Round > furthest:
		return r.spec.errorf(param.Invalid, "worker %d pulls version %d at version %d", p.Worker, p.Round, r.version)
	// The asynchronous modes answer any older round with the current values. hasPrevious is false at version 0 and
	// after a restore from a checkpoint.
	case r.async != nil || p.Round >= version || r.round.hasPrevious && p.Round == r.previousRound():
		return nil
	}
	return r.spec.errorf(param.Stale, "worker %d pulls version %d, which is no longer available at version %d",
		p.Worker, p.Round, r.version)
}

// respond returns the response to a pull whose version exists. If the pull permits it, a dense range lends all columns
// of its current version instead of copying them.
func (r *Range) respond(p *Pull, ticket PullTicket) PullResponse {
	if t, ok := r.parameters.(*denseParameters); ok && p.Lend && p.Round == param.Round(r.version) &&
		len(p.Offsets) == t.columns() {
		values, done := t.lend(r.spec.Pulled())
		return PullResponse{Ticket: ticket, Values: values, Done: done}
	}
	return PullResponse{Ticket: ticket, Values: r.read(p)}
}

// read returns a copy of the values that a pull asks for: the current ones or, in BSP, those of the previous version.
// A PackedState, whose columns vary in length, builds the whole response itself, and so does a ChunkedSolver, for
// which a single offset names a chunk of its parameters. Otherwise it is the pulled slots of the columns, followed by
// the attachment, if any.
func (r *Range) read(p *Pull) []float32 {
	if len(p.Offsets) == 0 && r.spec.replaces() {
		return r.stepsAhead(p)
	}
	before := r.round != nil && p.Round < param.Round(r.version)
	if state, ok := stateOf(r.parameters).(PackedState); ok {
		return state.Pack(p.Offsets, before, p.allocate)
	}
	if solver, ok := r.solver().(ChunkedSolver); ok && len(p.Offsets) == 1 {
		pieces := solver.Chunk(p.Offsets[0], p.Round, before)
		values := p.allocate(totalLen(pieces))
		copyPieces(values, pieces)
		return values
	}
	n := len(p.Offsets) * r.spec.Width * r.spec.Pulled()
	var attachment [][]float32
	if state := stateOf(r.parameters); state != nil {
		attachment = state.Attachment(p.Worker, before)
	}
	values := p.allocate(n + totalLen(attachment))
	if before {
		r.round.parameters.readPrevious(values[:n], p.Offsets)
	} else {
		r.parameters.read(values[:n], p.Offsets)
	}
	copyPieces(values[n:], attachment)
	return values
}

func totalLen(pieces [][]float32) (n int) {
	for _, piece := range pieces {
		n += len(piece)
	}
	return n
}

func copyPieces(dst []float32, pieces [][]float32) {
	for _, piece := range pieces {
		dst = dst[copy(dst, piece):]
	}
}

// allocate returns memory for the n values of the response.
func (p *Pull) allocate(n int) []float32 {
	if p.Alloc != nil {
		return p.Alloc(n)[:n]
	}
	return make([]float32, n)
}
