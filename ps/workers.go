package ps

import "parley/internal/param"

// workerTable is what a Range knows of each worker apart from its contributions: its term, and its pulls that wait for
// a version. It implements fencing. A worker's term rises whenever the worker moves to another trainer, and from then
// on the range rejects the requests of its former trainer, including the pulls that it has held.
//
// Range.CheckNoRequests reads contacted after a move: a range that has served a worker before its replica was ready may
// have acknowledged something that the replica lacks.
type workerTable struct {
	rangeID   param.RangeID // the range that errors name
	terms     []param.Term  // by worker, the highest term that the range has seen
	held      [][]heldPull  // by worker, its waiting pulls, oldest first; at most maxHeld each
	contacted bool          // a worker has pulled or pushed since the range came to its server
}

// heldPull is a pull that waits for its version.
type heldPull struct {
	ticket PullTicket // identifies the response to the driver
	pull   Pull       // the request, which has passed all checks
}

// maxHeld bounds the held pulls of a worker, which are retries over new connections. They can arrive out of order, so
// the range cannot tell which connection is alive, and answers the last few. Each further one would cost a response.
const maxHeld = 4

func newWorkerTable(spec Spec) workerTable {
	return workerTable{
		rangeID: spec.ID,
		terms:   make([]param.Term, spec.Workers),
		held:    make([][]heldPull, spec.Workers),
	}
}

// admit checks the worker and term of a request. A newer term acts as a fence, because the request may have overtaken
// the coordinator's order to fence. refused is as for fence.
func (t *workerTable) admit(w param.Worker, term param.Term) (refused []PullResponse, err error) {
	if err := t.checkWorker(w); err != nil {
		return nil, err
	}
	if term < t.terms[w] {
		return nil, t.staleError(w, term)
	}
	t.contacted = true
	return t.fence(w, term), nil
}

// fence raises the term of a worker, and returns the rejections of the pulls that were held for its older term. An
// older or equal term changes nothing.
func (t *workerTable) fence(w param.Worker, term param.Term) (refused []PullResponse) {
	if term <= t.terms[w] {
		return nil
	}
	t.terms[w] = term
	for _, h := range t.held[w] {
		refused = append(refused, PullResponse{Ticket: h.ticket, Err: t.staleError(w, h.pull.Term)})
	}
	t.held[w] = nil
	return refused
}

// hold keeps a pull until Range.releasePulls responds to it. If the worker then has more than maxHeld, hold drops the
// oldest, and returns a Superseded response for it. That tells the driver to forget the ticket without sending
// anything.
func (t *workerTable) hold(p Pull, ticket PullTicket) (answers []PullResponse) {
	held := append(t.held[p.Worker], heldPull{ticket: ticket, pull: p})
	if len(held) > maxHeld {
		answers = append(answers, PullResponse{Ticket: held[0].ticket, Superseded: true})
		held = held[1:]
	}
	t.held[p.Worker] = held
	return answers
}

// checkWorker returns an Invalid error for a worker that the job does not have.
func (t *workerTable) checkWorker(w param.Worker) error {
	if int(w) >= len(t.terms) {
		return rangeErrorf(t.rangeID, param.Invalid, "worker %d is not one of the job's %d", w, len(t.terms))
	}
	return nil
}

func (t *workerTable) staleError(w param.Worker, term param.Term) error {
	return rangeErrorf(t.rangeID, param.Stale, "worker %d has term %d now, not %d", w, t.terms[w], term)
}
