// Package ps is the core of the parameter server. Its main type is Range, which holds a contiguous range of a
// job's parameters at one version and collects the workers' contributions to the next version.
//
// In round r, each worker pulls version r, computes, and pushes its contribution. When all contributions have
// arrived, the range applies the update rule to their sum, advances to version r+1 and responds to the pulls
// that waited for it. That is bulk synchronous training (BSP). In the stale synchronous (SSP) and
// asynchronous (ASP) modes, a range applies each contribution on arrival, and its version is the round of the
// slowest worker.
//
// A key is the index of a parameter, and a column is the group of neighbouring parameters that belong to one
// feature. A range stores several floats for each parameter, called slots: the weight and the optimizer's
// accumulators. Slot-major arrays have slot 0 of all parameters first, then slot 1, and so on.
//
// A Range is a state machine without goroutines, sockets or clocks: requests are method calls, and responses
// are return values. Package psserver drives the ranges of a server, and sim those of simulated servers. A
// Range is not safe for concurrent use.
package ps

import (
	"parley/internal/param"
	"parley/internal/scaling"
)

// ConsistencyMode says how stale the parameters may be that a worker computes with.
type ConsistencyMode int

const (
	// BSP: round r is computed with version r, of all contributions to the rounds
	// before and no others. The state has the same bits in every run.
	BSP ConsistencyMode = iota
	// SSP: round r is computed with what is there when every worker has contributed
	// to round r-1-Staleness (Ho et al., "More effective distributed ML via a stale
	// synchronous parallel parameter server", NIPS 2013).
	SSP
	// ASP: whatever is there.
	ASP
)

// Spec is the configuration of a range. It never changes while the job runs.
type Spec struct {
	ID        param.RangeID
	Span      param.Span
	Width     int              // keys of a column, which go together: messages name columns
	Workers   int              // each contributes once a round
	Penalized param.Key        // keys below this one, whole columns, are subject to l2
	Penalty   *scaling.Penalty // the factors of l2 and l1; nil for none
	PerTally  param.Round      // a LossTally is kept every so many rounds: one an epoch
	Method    Method
	Dense     bool            // rounds are of most keys
	Wide      bool            // the model is too large for anything to be kept of each key
	Initial   Initializer     // the weights that a rule begins with; nil: zeros
	Admission AdmissionPolicy // of columns, in bsp, where the rule lets untouched ones be
	Mode      ConsistencyMode
	Staleness param.Round // SSP: how many rounds a worker may be ahead of the slowest
}

// Initializer provides the initial weights of a model.
type Initializer interface {
	// Draw sets values to the weights of the keys from lo on, which depend on nothing
	// else. It may be called by any number of goroutines.
	Draw(values []float32, lo param.Key)
}

// draw sets values to what the weights from an offset on begin with.
func (s Spec) draw(values []float32, offset uint32) {
	if s.Initial == nil {
		clear(values)
		return
	}
	s.Initial.Draw(values, s.Span.Lo+param.Key(offset))
}

// Bounds of a range, so that a malformed message takes no memory: the keys of the
// largest dense model in one range, those of a range that holds only the keys in use, and the workers of the largest job.
const (
	MaxKeys     = 1<<28 + 1
	MaxWideKeys = 1 << 31
	MaxWorkers  = 1 << 16
)

// Validate reports what NewRange would not survive. The error is Invalid.
func (s Spec) Validate() error {
	rule, fullBatch := s.rule(), s.FullBatch()
	most := param.Key(MaxKeys)
	if _, sparse := fullBatch.(OptimizerMethod); s.Wide && (sparse || rule != nil && rule.Lazy() && !s.Dense) {
		most = MaxWideKeys
	}
	switch {
	case s.Span.Lo >= s.Span.Hi || s.Span.Hi-s.Span.Lo > most:
		return param.Errorf(param.Invalid, "range %d: parameters %v: a range must have between 1 and %d", s.ID, s.Span, most)
	case s.Width < 1 || s.Width > 1 && (rule == nil || s.Span.Len()%s.Width != 0 || s.penalized()%s.Width != 0):
		return param.Errorf(param.Invalid, "range %d: parameters %v, %d of them regularized, do not fit the column width %d: columns must be whole, and a full-batch method needs width 1", s.ID, s.Span, s.penalized(), s.Width)
	case s.Workers < 1 || s.Workers > MaxWorkers:
		return param.Errorf(param.Invalid, "range %d: %d workers: must be between 1 and %d", s.ID, s.Workers, MaxWorkers)
	case s.PerTally < 1:
		return param.Errorf(param.Invalid, "range %d: the tally interval must be at least 1 round", s.ID)
	case rule == nil && fullBatch == nil:
		return param.Errorf(param.Invalid, "range %d: %T is neither an update rule nor a full-batch method", s.ID, s.Method)
	case fullBatch != nil && s.Mode != BSP:
		return param.Errorf(param.Invalid, "range %d: a full-batch method needs synchronous rounds, not mode %d", s.ID, s.Mode)
	case s.Admission.bounded() && (s.Mode != BSP || s.Dense || rule == nil || !rule.Lazy()):
		return param.Errorf(param.Invalid, "range %d: feature admission and expiry require synchronous rounds and sparse updates", s.ID)
	case s.Mode < BSP || s.Mode > ASP:
		return param.Errorf(param.Invalid, "range %d: consistency mode %d: must be between 0 and %d", s.ID, s.Mode, ASP)
	case fullBatch != nil:
		if err := fullBatch.Check(s); err != nil {
			return param.Errorf(param.Invalid, "range %d: %w", s.ID, err)
		}
	}
	return nil
}

// Slots returns the floats that are kept a key.
func (s Spec) Slots() int { return s.Method.Slots() }

// Pulled returns the floats per parameter of what workers read.
func (s Spec) Pulled() int { return s.Method.Pulled() }

// Columns returns how many columns the span has.
func (s Spec) Columns() int { return s.Span.Len() / s.Width }

// keysOf returns the number of keys in a list of columns, where nil stands for all columns.
func (s Spec) keysOf(offsets []uint32) int {
	if offsets == nil {
		return s.Span.Len()
	}
	return len(offsets) * s.Width
}

func (s Spec) layout() columnLayout { return columnLayout{s.Span.Len(), s.Width} }

// penalized returns how many keys of the span, from the first on, are subject to
// l2.
func (s Spec) penalized() int {
	if s.Penalized <= s.Span.Lo {
		return 0
	}
	return int(min(s.Penalized, s.Span.Hi) - s.Span.Lo)
}

// PullTicket identifies a pull. The driver chooses it, and gets it back in the response.
type PullTicket uint64

// Pull asks for the state of some keys at Version(Round).
type Pull struct {
	Worker  param.Worker
	Term    param.Term
	Round   param.Round
	Offsets []uint32 // columns, the first of the span is 0; ascending; none: only wait for the version
	// Checked says that the sender's offsets are known to be ascending and in the
	// span, as they are when the same list has been checked before.
	Checked bool
	// Alloc makes room for the n values of the response, whatever they are; nil
	// stands for make. It may be called with a later message of another worker,
	// and must not call the range.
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
	Change  []float32 // slot-major, each slot by column and then by key of it; of a full-batch method with its scalars; only such a method may overwrite it
	Rows    int64     // rows that the worker learned from in the round
	Loss    float64   // sum of their losses, each before its own step
	Checked bool      // as in Pull
	// Done is called once, when the range no longer refers to Offsets and Change:
	// before Push returns when it rejects the contribution or knows it already,
	// else with it or with a later message, a Handover or Close. It must not call
	// the range.
	Done func()
}

// team returns those whose contribution it is.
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
	// Done, unless it is nil, says that Values are the range's: they stay as they are, may
	// only be read, and Done is to be called after that, from any goroutine.
	Done func()
	Err  error
	// Superseded says that the same worker has sent the pull several times more,
	// over new connections: the ticket is void, and nobody is to be told.
	Superseded bool
}

// Drop releases a response that will not be sent.
func (a *PullResponse) Drop() {
	if a.Done != nil {
		a.Done()
	}
}

// LossTally is the number of rows and the sum of their training losses up to a version. Each row counts
// exactly once.
type LossTally struct {
	Rows int64
	Loss float64
}

// Range holds one range of parameters at its current version. It can also read the previous version, and
// holds the contributions to the next one.
type Range struct {
	spec             Spec
	version          param.Version
	applied          int64           // number of applications
	parameters       parameterStore  // round's or arrived's
	round            *roundCollector // in bsp
	async            *asyncClocks    // in ssp and asp
	terms            []param.Term
	held             [][]heldPull // by worker; at most maxHeld each
	total            LossTally
	tallies          []LossTally
	steps            []Step
	lastFullSnapshot param.Version // at which it was last frozen as a whole
	contacted        bool          // a worker has pulled or pushed since the range came to its server
	replicating      bool          // what makes each version is noted, for a replica
	updates          []Push
}

// heldPull is a pull that waits for its version.
type heldPull struct {
	ticket PullTicket
	pull   Pull
}

// maxHeld bounds the pulls that are held for a worker. They are one pull that was
// sent again over new connections. Which of the connections lives is not known
// here: what was sent over the old one may be read after what was sent over the
// new one. So all are answered, but for those that are several connections old.
const maxHeld = 4

// NewRange returns the range at version 0, with the initial weights. The spec must be
// valid.
func NewRange(spec Spec) *Range {
	r := &Range{spec: spec, terms: make([]param.Term, spec.Workers), held: make([][]heldPull, spec.Workers)}
	if spec.Mode == BSP {
		r.round = newRoundCollector(spec)
		r.parameters = r.round.parameters
	} else {
		r.async = newAsyncClocks(spec)
		r.parameters = r.async.parameters
	}
	return r
}

// Spec returns what the range was made with.
func (r *Range) Spec() Spec { return r.spec }

// Version returns the number of rounds applied.
func (r *Range) Version() param.Version { return r.version }

// Tallies returns the sums at the end of each full PerTally rounds. The caller
// must not change them.
func (r *Range) Tallies() []LossTally { return r.tallies }

// L2 returns the current L2 regularization strength of a method that can choose it, and 0 for others.
func (r *Range) L2() float64 {
	if state, ok := stateOf(r.parameters).(interface{ L2() float64 }); ok {
		return state.L2()
	}
	return 0
}

// Total returns the sums over all rounds applied.
func (r *Range) Total() LossTally { return r.total }

// Missing returns the workers that keep the version from being the next: those
// whose contribution to the round of its number has not come yet.
func (r *Range) Missing() []param.Worker {
	if r.async != nil {
		return r.async.slowest()
	}
	return r.round.missing()
}

// Weights appends the weights at the current version, one a key of the span.
func (r *Range) Weights(dst []float32) []float32 {
	return r.parameters.weights(dst)
}

// Fence raises the term of a worker: from now on messages of older terms are
// rejected. It returns the round that the worker has to contribute to next, and
// the rejections of pulls that were held for an older term. An older or equal
// term changes nothing.
func (r *Range) Fence(w param.Worker, term param.Term) (next param.Round, refused []PullResponse, err error) {
	if int(w) >= r.spec.Workers {
		return 0, nil, r.unknownWorker(w)
	}
	if term > r.terms[w] {
		r.terms[w] = term
		for _, h := range r.held[w] {
			refused = append(refused, PullResponse{Ticket: h.ticket, Err: r.stale(w, h.pull.Term)})
		}
		r.held[w] = nil
	}
	return r.resumeRound(w), refused, nil
}

// next returns the round that a worker has to contribute to next.
func (r *Range) next(w param.Worker) param.Round {
	switch {
	case r.async != nil:
		return r.async.clocks[w]
	case r.round.contributed[w]:
		return param.Round(r.version) + 1
	}
	return param.Round(r.version)
}

// resumeRound returns the round at which a worker resumes under a new term. With a replica this is the round
// in progress, because the replica lacks the contributions to it. Duplicates count once.
func (r *Range) resumeRound(w param.Worker) param.Round {
	if r.replicating && r.round != nil {
		return param.Round(r.version)
	}
	return r.next(w)
}

// Close releases the contributions that the range still refers to. It must not be
// used any more.
func (r *Range) Close() {
	if r.round != nil {
		r.round.close()
	}
}

// admit checks worker and term of a message. A newer term than the one known
// fences the older ones, as Fence does; the workers' messages may overtake it.
func (r *Range) admit(w param.Worker, term param.Term) (refused []PullResponse, err error) {
	if int(w) >= r.spec.Workers {
		return nil, r.unknownWorker(w)
	}
	if term < r.terms[w] {
		return nil, r.stale(w, term)
	}
	r.contacted = true
	_, refused, err = r.Fence(w, term)
	return refused, err
}

func (r *Range) unknownWorker(w param.Worker) error {
	return param.Errorf(param.Invalid, "range %d: worker %d is not one of the job's %d", r.spec.ID, w, r.spec.Workers)
}

func (r *Range) stale(w param.Worker, term param.Term) error {
	return param.Errorf(param.Stale, "range %d: worker %d has term %d now, not %d", r.spec.ID, w, r.terms[w], term)
}
