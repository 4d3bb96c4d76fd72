package ps

import "parley/internal/param"

// This file has the requests that a driver passes to Range.Pull and Range.Push, and the responses that it gets back.
//
// A column is the neighbouring parameters of one feature, and requests list columns by their offsets, which count from
// the start of the range (its span). Each parameter has several floats (slots), such as its weight and an accumulator.
// Slot-major values have slot 0 of all listed parameters first, then slot 1, and so on. A team is a run of consecutive
// workers on one trainer that add up their contributions before pushing.

// PullTicket identifies a pull. The driver chooses it, and gets it back in the response.
type PullTicket uint64

// Pull asks for the state of some columns at the version with which a round is computed. Version r is the state after
// rounds 0 to r-1.
type Pull struct {
	Worker  param.Worker // the worker that asks
	Term    param.Term   // its term, by which the range fences a former owner of the worker
	Round   param.Round  // the round that it is about to compute
	Offsets []uint32     // ascending columns, relative to the span; empty to only wait for the version
	// Checked says that Offsets were validated with an earlier request, so the range does not check them again.
	Checked bool
	// Alloc returns uninitialized memory for the response; nil stands for make. It may be called during a later request
	// of another worker, and must not call the range.
	Alloc func(n int) []float32
	// Lend permits a response that refers to shared, read-only memory instead of a copy (PullResponse.Done).
	Lend bool
}

// Push is one worker's contribution to a round: a gradient, or the change that its local steps made. Under a
// full-batch method it may be the sum over a param.WorkerTeam, which is accepted or rejected as a whole.
type Push struct {
	Worker  param.Worker // the worker that contributes, or the first of the team
	Term    param.Term   // the term of Worker
	Others  []param.Term // the terms of the team's other workers, Worker+1 and so on; empty for a single worker
	Round   param.Round  // the round that it contributes to
	Steps   param.Round  // the number of optimizer steps in that round (steps.go); 0 stands for 1
	Offsets []uint32     // the columns that it touches, as in Pull
	Change  []float32    // their values, slot-major; a full-batch method appends scalars, and the range may overwrite it
	Rows    int64        // the number of rows that the worker learned from in the round
	Loss    float64      // the sum of their losses, each before its own step
	Checked bool         // Offsets were validated with an earlier request
	// Done, unless nil, is called once, when the range no longer refers to Offsets and Change. For a rejected or
	// duplicate contribution that is before Push returns; otherwise it may be rounds later, or never if the range is
	// dropped. It must not call the range.
	Done func()
}

// team returns the workers that made the contribution.
func (p *Push) team() param.WorkerTeam {
	return param.WorkerTeam{First: p.Worker, Size: 1 + len(p.Others)}
}

// Release says that the contribution's memory may be used for something else.
func (p *Push) Release() {
	if p.Done != nil {
		p.Done()
		p.Done = nil
	}
}

// PullResponse is the response to a pull: parameter values or an error.
type PullResponse struct {
	Ticket PullTicket // identifies the pull
	// Values are the slots that workers read, slot-major, followed by a full-batch method's own message to its workers
	// (State.Attachment). The receiver owns them unless Done is set.
	Values []float32
	// Done is set if Values is shared, read-only memory. The receiver calls it afterwards, on any goroutine.
	Done func()
	// Err says why the pull was rejected, and is nil if it was not.
	Err error
	// Superseded says that the pull was resent over newer connections. No response is to be sent for this ticket.
	Superseded bool
}

// Drop releases a response that will not be sent.
func (a *PullResponse) Drop() {
	if a.Done != nil {
		a.Done()
	}
}
