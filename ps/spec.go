package ps

import (
	"fmt"
	"math"

	"parley/internal/param"
	"parley/internal/plan/scaling"
	"parley/ps/optim"
)

// This file has Spec, the configuration of a range, and the checks that need nothing else. Package node/agent derives
// the specs from a job's plan, and passes them to NewRange, Restore or Adopt.
//
// A key is the index of a parameter in the model. A column is the Width neighbouring keys of one feature, and an
// offset counts from the start of the range. A range stores several floats (slots) for each key, such as its weight
// and the optimizer's accumulators.
//
// A range's method is either a full-batch method or an update rule, which is a mini-batch optimizer. A rule is lazy if
// it leaves alone the keys that a round does not touch. It is local if workers push the changes that their own steps
// made, and not gradients.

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
	ID      param.RangeID // the number of the range within its job
	Span    param.Span    // the keys of the range's parameters
	Width   int           // keys per column; messages list columns, not keys
	Workers int           // the number of the job's workers, each of which contributes once a round
	Method  Method        // the update rule or full-batch method

	Penalized param.Key        // the model's keys below this one, which are whole columns, are regularized
	Penalty   *scaling.Penalty // the factors of the L2 and L1 strengths for each key; nil if all are 1
	PerTally  param.Round      // the number of rounds in an epoch; a LossTally is recorded after each

	// Relays says that only the first round of an epoch is a pass over the rows. In the others, worker 0 alone
	// contributes: it relays sums between the ranges of a full-batch method.
	Relays bool
	// Dense says that rounds update most keys, so the range updates all of them even under a lazy rule.
	Dense bool
	// Wide says that the model is too large to allocate memory for keys that are not in use.
	Wide bool

	Initial   Initializer     // the initial weights under an update rule; nil for zeros
	Admission AdmissionPolicy // which columns are stored; it must be the zero value except in BSP with a lazy rule
	Mode      ConsistencyMode // when contributions are applied and pulls are answered
	Staleness param.Round     // in SSP, how many rounds a worker may be ahead of the slowest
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

// These limits keep a malformed message from exhausting memory.
const (
	// MaxKeys bounds a range that may allocate memory for all its keys: 2²⁸ weights, which take 1 GiB for each slot,
	// and a bias.
	MaxKeys = 1<<28 + 1
	// MaxWideKeys bounds a Wide range that stores only the keys in use. Its offsets must fit a uint32.
	MaxWideKeys = 1 << 31
	// MaxWorkers bounds the workers of a job, since a range has several arrays with an element for each.
	MaxWorkers = 1 << 16
)

// Validate checks the preconditions of NewRange. The error is Invalid.
func (s Spec) Validate() error {
	// Each of rule and fullBatch is nil unless Method is of that kind.
	rule := s.rule()
	fullBatch := s.FullBatch()
	most := param.Key(MaxKeys)
	// The methods sparse and packed mark the full-batch methods that store only the keys in the data (SparseMethod),
	// and those that lay out their columns themselves and so may have any width (PackedMethod).
	if _, sparse := fullBatch.(interface{ sparse() }); s.Wide && (sparse || rule != nil && rule.Lazy() && !s.Dense) {
		most = MaxWideKeys
	}
	_, packed := fullBatch.(interface{ packed() })
	switch {
	case s.Span.Lo >= s.Span.Hi || s.Span.Hi-s.Span.Lo > most:
		return s.errorf(param.Invalid, "parameters %v: a range must have between 1 and %d", s.Span, most)
	case s.Width < 1 || s.Width > 1 &&
		(rule == nil && !packed || s.Span.Len()%s.Width != 0 || s.penalized()%s.Width != 0):
		return s.errorf(param.Invalid, "parameters %v, %d of them regularized, do not fit the column width %d: "+
			"columns must be whole, and a full-batch method needs width 1",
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
	// A bounded policy limits memory: it stores a column only once enough contributions have touched it (admission), or
	// resets one that none has touched for some rounds (expiry).
	case s.Admission.bounded() && (s.Mode != BSP || s.Dense || rule == nil || !rule.Lazy()):
		return s.errorf(param.Invalid, "feature admission and expiry require synchronous rounds and sparse updates")
	case s.replaces() && (s.Mode != BSP || s.Workers != 1):
		return s.errorf(param.Invalid, "pushes that replace values need synchronous rounds and a single worker")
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
	return rangeErrorf(s.ID, kind, format, args...)
}

func rangeErrorf(id param.RangeID, kind param.ErrorKind, format string, args ...any) error {
	return param.Errorf(kind, "range %d: %w", id, fmt.Errorf(format, args...))
}

// isRelay reports whether worker 0 is the only one that contributes to a round.
func (s Spec) isRelay(round param.Round) bool { return s.Relays && round%s.PerTally != 0 }

// endsEpoch reports whether the round that led to a version was the last of an epoch.
func (s Spec) endsEpoch(v param.Version) bool { return param.Round(v)%s.PerTally == 0 }

// checkOffsets returns an Invalid error unless the columns of a worker's request ascend and lie within the range.
func (s Spec) checkOffsets(w param.Worker, offsets []uint32) error {
	switch {
	case ascending(offsets, s.Columns()):
		return nil
	case !ascending(offsets, math.MaxInt):
		return s.errorf(param.Invalid, "worker %d: columns are not ascending", w)
	}
	return s.errorf(param.Invalid, "worker %d: column %d is beyond the %d of %v", w, offsets[len(offsets)-1],
		s.Columns(), s.Span)
}

// checkValues returns an Invalid error unless the number of values and rows of a contribution suit the update rule.
func (s Spec) checkValues(p *Push) error {
	// pushed is the number of floats that a worker sends for each key. Change has them for all columns in Offsets.
	pushed := s.rule().Pushed()
	switch {
	case len(p.Change) != len(p.Offsets)*s.Width*pushed || p.Rows < 0:
		return s.errorf(param.Invalid, "worker %d: %d values for %d columns of %d parameters with %d floats each",
			p.Worker, len(p.Change), len(p.Offsets), s.Width, pushed)
	case p.Rows == 0 && len(p.Offsets) > 0 && !s.rule().Local():
		return s.errorf(param.Invalid, "worker %d: a gradient over zero rows", p.Worker)
	}
	return nil
}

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

// layout returns what maps a column to its places in the range's arrays, which have one slot of all keys after another.
func (s Spec) layout() columnLayout { return columnLayout{s.Span.Len(), s.Width} }

// penalized returns the number of leading keys that are regularized.
func (s Spec) penalized() int {
	if s.Penalized <= s.Span.Lo {
		return 0
	}
	return int(min(s.Penalized, s.Span.Hi) - s.Span.Lo)
}

// factorLookup finds the penalty factors of a range's parameters (keys), which the range's store passes to the update
// rule or solver. A key's L1 strength is multiplied by its factor, and its L2 strength by the square. Training uses
// standardized features, and the factors make a penalty that is meant for the weights of the raw features apply to the
// trained ones (scaling.Penalty). So a factor is inversely proportional to the scale by which its feature was divided.
// Precisely, it is k/√U if the saved parameter is k times the trained one, and the raw loss U times the standardized
// one: dividing the raw objective by U turns l2/2·(k·θ)² into l2/2·(factor·θ)², for a trained parameter θ.
//
// The zero value is that of a range whose factors are all 1, and returns none.
type factorLookup struct {
	penalty *scaling.Penalty // the factors of the whole model; nil if all are 1
	span    param.Span       // the keys of the range
	width   int              // the number of keys in a column, which are those of one feature
	found   []float32        // the reused buffer that factorLookup.of returns
}

func (s Spec) factors() factorLookup {
	return factorLookup{penalty: s.Penalty, span: s.Span, width: s.Width}
}

// all returns the factors of all keys.
func (l factorLookup) all() optim.PenaltyFactors {
	// A nil penalty appends nothing.
	return l.penalty.AppendFactors(nil, l.span.Lo, l.span.Len())
}

// of returns the factors of the keys of some columns, given by their offsets, which count columns from the start of the
// range. The result is valid until the next call.
func (l *factorLookup) of(offsets []uint32) optim.PenaltyFactors {
	if l.penalty == nil {
		return nil
	}
	l.found = l.found[:0]
	for _, o := range offsets {
		l.found = l.penalty.AppendFactors(l.found, l.span.Lo+param.Key(o)*param.Key(l.width), l.width)
	}
	return l.found
}
