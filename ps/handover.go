package ps

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// This file moves a range to another server. The old server calls Range.Handover, or ReplicaState to start a replica,
// and the new one passes the result to Adopt, which checks it before use. codec.go encodes it for the way.
//
// A column is the Width neighbouring parameters (keys) of one feature, and its offset is its index in the range, whose
// keys are its span. Each key has several floats (slots), and slot-major values have slot 0 of all their keys first.
//
// Range.round has the round in progress. It is nil in the asynchronous modes, which apply each contribution on
// arrival. Under an update rule, it adds the contributions in worker order: workers 0 to next-1 are in the sum, and
// the pushes of later ones wait. Under a full-batch method, round.teams is set instead, and holds one Push for each
// team, which is a run of workers whose contributions are already added up. The PartialSum is then empty.

// Handover is the complete state of a range in the middle of a round, for moving it to another server without
// a rollback. It shares no memory with the range. Held pulls are not included: their senders retry them.
type Handover struct {
	Snapshot *Snapshot    // the current version
	Undo     *UndoRecord  // the previous version; nil if that cannot be read
	Sum      PartialSum   // the contributions that were already added, in worker order
	Pushes   []Push       // contributions that are not in Sum yet, in worker order; without Done
	Terms    []param.Term // by worker, the highest term that the range has seen
}

// UndoRecord has the previous values of the parameters that the last round changed. With it a range can read
// the previous version.
type UndoRecord struct {
	Steps   param.Round // from the previous version to the current one; 0 stands for 1
	Offsets []uint32    // the changed columns, ascending; nil for all of the span
	Values  []float32   // the slots that workers pull, slot-major; under a full-batch method, the result of State.Undo
}

// columns returns the offsets of the record, in a span of n columns.
func (u *UndoRecord) columns(n int) []uint32 {
	if u.Offsets != nil {
		return u.Offsets
	}
	return buffer.Consecutive(nil, 0, n)
}

// PartialSum is the sum of the contributions of the first workers to an incomplete round.
type PartialSum struct {
	Workers int       // the sum has the contributions of workers 0 to Workers-1
	Tally   LossTally // their rows and loss
	Offsets []uint32  // the columns that they touched, ascending
	Counts  []uint32  // how many of the workers touched each
	Values  []float32 // the sums for these columns, slot-major as in Push.Change
}

// Handover returns a copy of the range, in whatever state it is.
func (r *Range) Handover() *Handover {
	h := &Handover{Snapshot: r.Snapshot(), Terms: slices.Clone(r.workers.terms)}
	if r.round != nil {
		r.round.handOver(h)
	}
	return h
}

// ReplicaState returns the initial state of a replica: a snapshot and, if undo is true, the undo record. A
// replica needs that if it may take over before the next version.
func (r *Range) ReplicaState(s *Snapshot, undo bool) *Handover {
	h := &Handover{Snapshot: s, Terms: make([]param.Term, r.spec.Workers)}
	// hasPrevious says that the range can still read its previous version. It cannot at version 0, or after a restore.
	if undo && r.round != nil && r.round.hasPrevious {
		h.Undo = r.round.undo()
	}
	return h
}

// CheckNoRequests returns an error if a worker has reached the range since it came to this server. That can
// happen before workers learn of a move, if the range has returned to its former server. A replica would lack
// what was acknowledged then.
func (r *Range) CheckNoRequests() error {
	if r.workers.contacted {
		return param.Errorf(param.Retryable,
			"range %d received requests on its new server before its replica was ready", r.spec.ID)
	}
	return nil
}

// handOver copies the state of the round in progress to h.
func (g *roundCollector) handOver(h *Handover) {
	h.Sum = g.parameters.sum()
	h.Sum.Workers = g.next
	h.Sum.Tally = g.tally
	if g.hasPrevious {
		h.Undo = g.undo()
	}
	for _, p := range g.held() {
		h.Pushes = append(h.Pushes, p.clone())
	}
}

// undo returns a copy of what the last round has overwritten.
func (g *roundCollector) undo() *UndoRecord {
	u := g.parameters.undo()
	u.Steps = g.lastSteps
	return u
}

// held returns the contributions that are not in the parameters' sum, by worker.
func (g *roundCollector) held() []*Push {
	if g.teams != nil {
		return g.teams.Parts()
	}
	return slices.DeleteFunc(slices.Clone(g.waiting), func(p *Push) bool { return p == nil })
}

// Adopt returns the range that was handed over. The handover's pushes belong to
// it from then on. The errors are those of Restore.
func Adopt(spec Spec, h *Handover) (*Range, error) {
	if h.Snapshot == nil {
		return nil, param.Errorf(param.Corrupt, "range %d: the handover has no snapshot", spec.ID)
	}
	r, err := Restore(spec, h.Snapshot)
	if err != nil {
		return nil, err
	}
	if err := r.validateHandover(h); err != nil {
		return nil, err
	}
	if h.Undo != nil && !r.acceptUndo(h.Undo) {
		return nil, mismatch("handover", spec, r.version, "the undo record of the previous version is malformed")
	}
	copy(r.workers.terms, h.Terms)
	if r.round != nil {
		r.round.adopt(h)
	}
	return r, nil
}

// adopt is the inverse of handOver, for a handover that has been validated.
func (g *roundCollector) adopt(h *Handover) {
	g.hasPrevious = h.Undo != nil
	if g.hasPrevious {
		g.lastSteps = max(1, h.Undo.Steps)
	}
	g.parameters.resume(&h.Sum, h.Undo)
	g.next = h.Sum.Workers
	g.tally = h.Sum.Tally
	for w := range h.Sum.Workers {
		g.contributed[w] = true
	}
	for i := range h.Pushes {
		p := &h.Pushes[i]
		if g.teams != nil {
			// acceptTeam stores the push in g.teams, and marks all its workers as having contributed.
			g.acceptTeam(p)
			continue
		}
		g.contributed[p.Worker] = true
		g.waiting[p.Worker] = p
	}
}

// validateHandover checks a handover against this range, which was restored from its snapshot. The error is
// Corrupt.
//
// The pushes must ascend by worker without overlap, and some worker must be missing, since the round would otherwise
// have been applied.
func (r *Range) validateHandover(h *Handover) error {
	bad := func(format string, args ...any) error {
		return mismatch("handover", r.spec, r.version, format, args...)
	}
	if len(h.Terms) != r.spec.Workers {
		return bad("%d terms for %d workers", len(h.Terms), r.spec.Workers)
	}
	if r.round == nil {
		if h.Undo != nil || len(h.Sum.Offsets)+h.Sum.Workers+len(h.Pushes) > 0 {
			return bad("it has pending contributions, which asynchronous rounds never have")
		}
		return nil
	}
	if err := h.Sum.validate(r.spec); err != nil {
		return bad("%w", err)
	}
	// minWorker is the lowest worker that the next push may be from. Under an update rule, the worker right after the
	// sum cannot have a waiting push, since that would have been added.
	minWorker := h.Sum.Workers + 1
	contributed := h.Sum.Workers
	teams := r.round.teams != nil
	if teams {
		minWorker = 0
	}
	for i := range h.Pushes {
		p := &h.Pushes[i]
		// isTeam checks that the push's workers are a run that the round can add as one. Others has the terms of a
		// team's further workers, and only a full-batch method has such pushes.
		if int(p.Worker) < minWorker || !r.isTeam(p) || !teams && len(p.Others) > 0 {
			return bad("a contribution of worker %d is out of order", p.Worker)
		}
		minWorker = int(p.Worker) + p.team().Size
		contributed += p.team().Size
		if contributed == r.spec.Workers {
			return bad("it has pending contributions of all workers")
		}
		if p.Round != param.Round(r.version) {
			return bad("a contribution to round %d", p.Round)
		}
		// check validates the push's columns and values, as it does when a push arrives.
		if err := r.check(p); err != nil {
			return bad("%w", err)
		}
	}
	return nil
}

// validate returns a Corrupt error unless the sum is that of an incomplete round of a range with the spec.
func (s *PartialSum) validate(spec Spec) error {
	m := len(s.Offsets)
	if spec.FullBatch() != nil {
		if m+len(s.Counts)+len(s.Values)+s.Workers > 0 {
			return param.Errorf(param.Corrupt, "a full-batch range cannot have a partial sum")
		}
	} else if !ascending(s.Offsets, spec.Columns()) || len(s.Counts) != m ||
		len(s.Values) != m*spec.Width*spec.rule().Pushed() {
		return param.Errorf(param.Corrupt, "the sum of contributions is malformed")
	}
	if s.Workers < 0 || s.Workers >= spec.Workers {
		return param.Errorf(param.Corrupt, "the sum of contributions covers %d of %d workers", s.Workers, spec.Workers)
	}
	return nil
}

// acceptUndo reports whether an undo record fits the range. The State of a full-batch method also loads it.
func (r *Range) acceptUndo(u *UndoRecord) bool {
	// state is nil under an update rule. The record then has Pulled floats for each key of its columns.
	if state := stateOf(r.parameters); state != nil {
		return u.Offsets == nil && state.LoadUndo(u.Values)
	}
	return ascending(u.Offsets, r.spec.Columns()) && len(u.Values) == r.spec.keysOf(u.Offsets)*r.spec.Pulled()
}
