package ps

import "parley/internal/param"

// PullTicket identifies a pull. The driver chooses it, and gets it back in the response.
type PullTicket uint64

// Pull asks for the state of some keys at Version(Round).
type Pull struct {
	Worker  param.Worker
	Term    param.Term
	Round   param.Round
	Offsets []uint32 // ascending columns, relative to the span; empty to only wait for the version
	// Checked says that Offsets were validated with an earlier request.
	Checked bool
	// Alloc returns uninitialized memory for the response; nil stands for make. It may be called during a later request
	// of another worker, and must not call the range.
	Alloc func(n int) []float32
	// Lend says that a response of all columns may be the range's memory (PullResponse.Done).
	Lend bool
}

// Push is one worker's contribution to a round: a gradient, or the change that its local steps made. Under a
// full-batch method it may be the sum over a param.WorkerTeam, which is accepted or rejected as a whole.
type Push struct {
	Worker  param.Worker // the first of the team
	Term    param.Term
	Others  []param.Term // of the rest of the team
	Round   param.Round
	Offsets []uint32  // columns, as in Pull
	Change  []float32 // slot-major; a full-batch method appends scalars, and may overwrite it
	Rows    int64     // rows that the worker learned from in the round
	Loss    float64   // sum of their losses, each before its own step
	Checked bool      // as in Pull
	// Done is called once, when the range no longer refers to Offsets and Change. For a rejected or duplicate
	// contribution that is before Push returns; otherwise it may be rounds later, or never if the range is dropped.
	// It must not call the range.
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
	Ticket PullTicket
	Values []float32 // slot-major, owned by the receiver; of a full-batch method with its attachment
	// Done is set if Values is the range's own read-only memory. The receiver calls it afterwards, on any goroutine.
	Done func()
	Err  error
	// Superseded says that the pull was resent over newer connections. No response is to be sent for this ticket.
	Superseded bool
}

// Drop releases a response that will not be sent.
func (a *PullResponse) Drop() {
	if a.Done != nil {
		a.Done()
	}
}
