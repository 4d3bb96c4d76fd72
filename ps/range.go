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
	"fmt"

	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/ps/optim"
)

// ConsistencyMode says how stale the parameters may be that a worker computes with.
type ConsistencyMode int

const (
	// BSP computes round r with version r, so the state has the same bits in every run.
	BSP ConsistencyMode = iota
	// SSP computes round r with the latest parameters, once every worker has contributed to round r-1-Staleness (Ho et
	// al., "More effective distributed ML via a stale synchronous parallel parameter server", NIPS 2013).
	SSP
	// ASP uses the latest parameters without waiting.
	ASP
)

// Spec is the configuration of a range. It never changes while the job runs.
type Spec struct {
	ID        param.RangeID
	Span      param.Span
	Width     int              // keys per column; messages list columns, not keys
	Workers   int              // each contributes once a round
	Penalized param.Key        // keys below this one, whole columns, are subject to l2
	Penalty   *scaling.Penalty // the factors of l2 and l1; nil for none
	PerTally  param.Round      // the number of rounds in an epoch; a LossTally is recorded after each
	Method    Method
	Relays    bool            // as in kind.Method: only worker 0 contributes to the rounds after the first of an epoch
	Dense     bool            // rounds update most keys
	Wide      bool            // the model is too large to allocate memory for keys that are not in use
	Initial   Initializer     // the initial weights under an update rule; nil for zeros
	Admission AdmissionPolicy // only for BSP with a lazy rule
	Mode      ConsistencyMode
	Staleness param.Round // SSP: how many rounds a worker may be ahead of the slowest
}

// Initializer provides the initial weights of a model.
type Initializer interface {
	// Draw sets values to the weights of the keys from lo on. It is deterministic and safe for concurrent use.
	Draw(values []float32, lo param.Key)
}

// draw sets values to the initial weights from an offset on.
func (s Spec) draw(values []float32, offset uint32) {
	if s.Initial == nil {
		clear(values)
		return
	}
	s.Initial.Draw(values, s.Span.Lo+param.Key(offset))
}

// Limits that keep a malformed message from exhausting memory: the keys of a dense and of a sparse range, and the
// workers of a job.
const (
	MaxKeys     = 1<<28 + 1
	MaxWideKeys = 1 << 31
	MaxWorkers  = 1 << 16
)

// Validate checks the preconditions of NewRange. The error is Invalid.
func (s Spec) Validate() error {
	rule, fullBatch := s.rule(), s.FullBatch()
	most := param.Key(MaxKeys)
	if _, sparse := fullBatch.(interface{ sparse() }); s.Wide && (sparse || rule != nil && rule.Lazy() && !s.Dense) {
		most = MaxWideKeys
	}
	_, packed := fullBatch.(interface{ packed() })
	switch {
	case s.Span.Lo >= s.Span.Hi || s.Span.Hi-s.Span.Lo > most:
		return s.errorf(param.Invalid, "parameters %v: a range must have between 1 and %d", s.Span, most)
	case s.Width < 1 || s.Width > 1 && (rule == nil && !packed || s.Span.Len()%s.Width != 0 || s.penalized()%s.Width != 0):
		return s.errorf(param.Invalid, "parameters %v, %d of them regularized, do not fit the column width %d: columns must be whole, and a full-batch method needs width 1",
			s.Span, s.penalized(), s.Width)
	case s.Workers < 1 || s.Workers > MaxWorkers:
		return s.errorf(param.Invalid, "%d workers: must be between 1 and %d", s.Workers, MaxWorkers)
	case s.PerTally < 1:
		return s.errorf(param.Invalid, "the tally interval must be at least 1 round")
	case rule == nil && fullBatch == nil:
		return s.errorf(param.Invalid, "%T is neither an update rule nor a full-batch method", s.Method)
	case fullBatch == nil && s.Relays:
		return s.errorf(param.Invalid, "only a full-batch method has rounds that relay sums")
	case fullBatch != nil && s.Mode != BSP:
		return s.errorf(param.Invalid, "a full-batch method needs synchronous rounds, not mode %d", s.Mode)
	case s.Admission.bounded() && (s.Mode != BSP || s.Dense || rule == nil || !rule.Lazy()):
		return s.errorf(param.Invalid, "feature admission and expiry require synchronous rounds and sparse updates")
	case s.Mode < BSP || s.Mode > ASP:
		return s.errorf(param.Invalid, "consistency mode %d: must be between 0 and %d", s.Mode, ASP)
	case fullBatch != nil:
		if err := fullBatch.Check(s); err != nil {
			return s.errorf(param.Invalid, "%w", err)
		}
	}
	return nil
}

// errorf returns an error that names the range.
func (s Spec) errorf(kind param.ErrorKind, format string, args ...any) error {
	return param.Errorf(kind, "range %d: %w", s.ID, fmt.Errorf(format, args...))
}

// isRelay reports whether worker 0 is the only one that contributes to a round.
func (s Spec) isRelay(round param.Round) bool { return s.Relays && round%s.PerTally != 0 }

// Slots returns the number of floats stored for each key.
func (s Spec) Slots() int { return s.Method.Slots() }

// Pulled returns the number of leading slots that workers read.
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

// penalized returns the number of leading keys that are regularized.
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
	applied          int64           // updates so far
	parameters       parameterStore  // the store of round or async
	round            *roundCollector // in bsp
	async            *asyncClocks    // in ssp and asp
	terms            []param.Term
	held             [][]heldPull // by worker; at most maxHeld each
	total            LossTally
	tallies          []LossTally
	steps            []Step
	restoredProgress optim.Progress // from a snapshot; it counts in that epoch while the method reports none
	lastFullSnapshot param.Version  // the base of delta snapshots
	contacted        bool           // a worker has pulled or pushed since the range came to its server
	replicating      bool           // updates are recorded for a replica
	updates          []Push
}

// heldPull is a pull that waits for its version.
type heldPull struct {
	ticket PullTicket
	pull   Pull
}

// maxHeld bounds the held pulls of a worker, which are retries over new connections. They can arrive out of order, so
// the range cannot tell which connection is alive, and answers the last few.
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

// Spec returns the configuration of the range.
func (r *Range) Spec() Spec { return r.spec }

// Version returns the number of rounds applied.
func (r *Range) Version() param.Version { return r.version }

// Tallies returns the running totals at the end of each epoch. The caller must not change them.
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

// Missing returns the workers that have not yet contributed to the current round.
func (r *Range) Missing() []param.Worker {
	if r.async != nil {
		return r.async.slowest()
	}
	if r.spec.isRelay(param.Round(r.version)) {
		return []param.Worker{0}
	}
	return r.round.missing()
}

// Weights appends the current weights of all keys of the span.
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

// admit checks the worker and term of a request. A newer term acts as a Fence, which the request may have overtaken.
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
	return r.spec.errorf(param.Invalid, "worker %d is not one of the job's %d", w, r.spec.Workers)
}

func (r *Range) stale(w param.Worker, term param.Term) error {
	return r.spec.errorf(param.Stale, "worker %d has term %d now, not %d", w, r.terms[w], term)
}
