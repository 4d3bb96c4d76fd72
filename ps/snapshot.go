package ps

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
)

// This file takes snapshots of a Range and restores it from them. For a checkpoint, package psserver freezes the range
// at a version, and another goroutine copies and writes the FrozenRange while rounds continue. After a failure, package
// node/agent calls Restore, and ApplyDelta if the checkpoint is incremental.
//
// A column is the neighbouring parameters (keys) of one feature, and the span is all keys of the range. Each key has
// several floats (slots). BSP stands for synchronous rounds. In the stale synchronous (SSP) and asynchronous (ASP)
// modes, each contribution is applied on arrival, a worker's clock counts its contributions, and the version is the
// smallest clock. Only sparseParameters, the store that updates just the columns that a round touches, can share its
// memory with a FrozenRange or take deltas.

// Snapshot is the state of a range at a version, as a checkpoint stores it. It has no contributions to the
// next round, terms or held pulls.
type Snapshot struct {
	Version param.Version // the number of rounds that all workers had completed
	Since   param.Version // if above 0, this is a delta with the columns that changed since that version
	Applied int64         // the number of updates: of rounds in BSP, and otherwise of contributions
	Total   LossTally     // the rows and loss of all of them
	Tallies []LossTally   // Total at the end of each epoch

	Offsets []uint32  // the columns in State, ascending and relative to the span; nil for all
	State   []float32 // all slots of these columns, slot-major: the weights, and then each accumulator
	Memory  []float32 // the other state of a full-batch method (State.Save); otherwise nil

	// These are set only in SSP and ASP, where a window is a run of as many contributions as there are workers.
	Clocks []param.Round // by worker, its next round
	Recent []uint32      // the counters of each key's recent touches (recentSlots), laid out as State
	Window int64         // the rows of the contributions in the current window

	// Seen is the state of an AdmissionPolicy, which stores only frequent and recent columns, or nil. It has three
	// equally long parts: some columns, the number of contributions to each, and the version that the last of these
	// led to.
	Seen []uint32
	// L2Clock is the running total of an L2 penalty that is applied only when keys are read (optim.DeferredL2), at the
	// version, and at the one before. It is 0 under other methods.
	L2Clock [2]float64
	// Progress is the JSON of a savedProgress, which is only for display, or nil.
	Progress []byte
}

// Snapshot returns a copy of the range at its current version.
func (r *Range) Snapshot() *Snapshot {
	s := &Snapshot{}
	r.SnapshotInto(s)
	return s
}

// SnapshotInto is like Snapshot, but reuses the memory of s.
func (r *Range) SnapshotInto(s *Snapshot) {
	r.saveCounters(s)
	r.parameters.save(s)
	if r.async != nil {
		r.async.save(s)
	}
}

// saveCounters copies the state that does not belong to a key.
func (r *Range) saveCounters(s *Snapshot) {
	s.Version = r.version
	s.Applied = r.applied
	s.Total = r.total
	s.Tallies = append(s.Tallies[:0], r.tallies...)
	s.Progress = r.progress.save(r.solver(), len(r.tallies))
	if t, ok := r.parameters.(*sparseParameters); ok {
		s.L2Clock = t.clocks
	}
}

// FrozenRange is a copy-on-write view of a range at a version, from which a snapshot is taken while training
// continues. Only what changes meanwhile is stored twice.
type FrozenRange struct {
	snapshot Snapshot   // has the counters, and gets the columns from rows
	rows     frozenRows // nil if the snapshot is already complete
}

// frozenRows is a copy-on-write view of a row store. It is used by one goroutine.
type frozenRows interface {
	// save and read are as in parameterStore.
	save(s *Snapshot)
	read(dst []float32, offsets []uint32)
	// size returns the number of floats and offsets that save copies.
	size() int
	// thaw releases the view.
	thaw()
}

// Freeze returns a view of the range at its current version. since is the version of the caller's last full
// snapshot, or 0. If little has changed since then, the view is a delta with only the changed columns.
func (r *Range) Freeze(since param.Version) *FrozenRange {
	f := &FrozenRange{}
	t, ok := r.parameters.(*sparseParameters)
	if !ok { // other stores are copied at once
		r.SnapshotInto(&f.snapshot)
		return f
	}
	// t.dirty has the columns written since the last full snapshot. A delta pays if they take under half of the range.
	if since > 0 && since == r.lastFullSnapshot && t.dirty.worthDelta(t) {
		r.saveCounters(&f.snapshot)
		f.snapshot.Since = since
		f.rows = t.freezeDelta(&f.snapshot)
		return f
	}
	r.lastFullSnapshot = r.version
	t.dirty = newDirtyColumns(t)
	// freeze returns nil if the rows are one flat array, which cannot be shared and is copied at once.
	f.rows = t.freeze()
	if f.rows != nil {
		r.saveCounters(&f.snapshot)
	} else {
		r.SnapshotInto(&f.snapshot)
	}
	return f
}

// Bytes returns the memory that Snapshot takes.
func (f *FrozenRange) Bytes() int64 {
	if f.rows == nil {
		return 0
	}
	return 4 * int64(f.rows.size())
}

// Snapshot returns the snapshot of the frozen version. It may be called while training continues.
func (f *FrozenRange) Snapshot() *Snapshot {
	if f.rows != nil {
		f.rows.save(&f.snapshot)
		f.Drop()
	}
	return &f.snapshot
}

// Drop releases a FrozenRange without taking its snapshot.
func (f *FrozenRange) Drop() {
	if f.rows != nil {
		f.rows.thaw()
		f.rows = nil
	}
}

// Restore rebuilds a range from a snapshot, which the caller keeps. The error is Invalid for an invalid spec, and
// Corrupt if the snapshot does not match it.
func Restore(spec Spec, s *Snapshot) (*Range, error) {
	if err := spec.Validate(); err != nil {
		return nil, err
	}
	r := NewRange(spec)
	if err := r.ApplyDelta(s); err != nil {
		return nil, err
	}
	return r, nil
}

// ApplyDelta applies a delta snapshot to a range that has just been restored, or a full snapshot to a new range. The
// caller keeps the snapshot. If it does not match, the error is Corrupt and the range is unusable.
func (r *Range) ApplyDelta(s *Snapshot) error {
	if s.Since != r.version {
		return s.mismatch(r.spec, "it is a delta from version %d, but the range is at version %d", s.Since, r.version)
	}
	if err := s.validate(r.spec); err != nil {
		return err
	}
	r.version = s.Version
	r.applied = s.Applied
	r.total = s.Total
	r.tallies = slices.Clone(s.Tallies)
	r.progress.load(s.Progress, len(r.tallies))
	if state := stateOf(r.parameters); state != nil {
		return s.loadInto(state, r.spec)
	}
	r.parameters.load(s)
	if r.async != nil {
		r.async.load(s)
	}
	return nil
}

// loadInto restores the State of a full-batch method from a snapshot that has passed validate.
func (s *Snapshot) loadInto(state State, spec Spec) error {
	// Only a state that allocates its parameters as it meets them can be restored from a part of them.
	if _, sparse := state.(growingState); !sparse && s.Offsets != nil {
		return s.mismatch(spec, "the state has only %d of the parameters", len(s.Offsets))
	}
	if err := state.Load(s); err != nil {
		return s.mismatch(spec, "%w", err)
	}
	return nil
}

// validate checks that the snapshot matches the spec. The error is Corrupt.
func (s *Snapshot) validate(spec Spec) error {
	keys := spec.keysOf(s.Offsets)
	switch {
	case s.Since > 0 && s.Offsets == nil:
		return s.mismatch(spec, "it is a delta without a list of columns")
	case len(s.State) != keys*spec.Slots():
		return s.mismatch(spec, "%d floats for %d parameters with %d floats each", len(s.State), keys, spec.Slots())
	case len(s.Memory) > 0 && spec.FullBatch() == nil:
		return s.mismatch(spec, "%d words of optimizer state, not 0", len(s.Memory))
	// Only a policy that leaves out rare columns or expires old ones (bounded) has counters.
	case len(s.Seen)%3 != 0 || len(s.Seen) > 0 && !spec.Admission.bounded() ||
		!ascending(s.Seen[:len(s.Seen)/3], spec.Columns()):
		return s.mismatch(spec, "its feature admission state does not match its columns")
	case uint64(len(s.Tallies)) != uint64(s.Version)/uint64(spec.PerTally): // an epoch has PerTally rounds
		return s.mismatch(spec, "%d tallies, one every %d rounds", len(s.Tallies), spec.PerTally)
	case !ascending(s.Offsets, spec.Columns()):
		return s.mismatch(spec, "its columns are not ascending, or beyond %v", spec.Span)
	case s.Total.Rows < 0 || s.Applied < 0:
		return s.mismatch(spec, "%d rows, %d updates", s.Total.Rows, s.Applied)
	}
	return s.validateMode(spec, keys)
}

// validateMode checks what depends on the consistency mode, for a number of keys.
func (s *Snapshot) validateMode(spec Spec, keys int) error {
	if spec.Mode == BSP {
		if s.Applied != int64(s.Version) || len(s.Clocks)+len(s.Recent) > 0 {
			return s.mismatch(spec, "%d updates, %d clocks: it was taken in another consistency mode", s.Applied,
				len(s.Clocks))
		}
		return nil
	}
	var sum int64
	for _, c := range s.Clocks {
		sum += int64(c)
	}
	switch {
	case len(s.Clocks) != spec.Workers:
		return s.mismatch(spec, "%d clocks for %d workers", len(s.Clocks), spec.Workers)
	case slices.Min(s.Clocks) != param.Round(s.Version) || sum != s.Applied:
		return s.mismatch(spec, "%d updates, but clocks %v", s.Applied, s.Clocks)
	// recentSlots is 2: the window in which a key was last touched, and its touches in that one and the one before.
	case len(s.Recent) != keys*recentSlots || s.Window < 0:
		return s.mismatch(spec, "%d update counters for %d parameters", len(s.Recent), keys)
	}
	return nil
}

func (s *Snapshot) mismatch(spec Spec, format string, args ...any) error {
	return mismatch("snapshot", spec, s.Version, format, args...)
}

// mismatch returns the Corrupt error for a snapshot or handover (what) that does not fit a range.
func mismatch(what string, spec Spec, v param.Version, format string, args ...any) error {
	err := param.Errorf(param.Corrupt, format, args...)
	return param.Errorf(param.Corrupt, "range %d: the %s of version %d does not match this range: %w", spec.ID, what,
		v, err)
}

// ascending reports whether the offsets are strictly ascending and below n.
func ascending(offsets []uint32, n int) bool {
	// The first check is faster, but it also fails for offsets of 2³⁰ or more.
	if !linalg.Ascending(offsets) && !buffer.Ascending(offsets) {
		return false
	}
	return len(offsets) == 0 || int64(offsets[len(offsets)-1]) < int64(n)
}

// SetTerms raises all terms to a floor, so that a restored range rejects earlier workers. It must hold no pulls yet.
func (r *Range) SetTerms(floor param.Term) {
	for w := range r.workers.terms {
		r.workers.terms[w] = max(r.workers.terms[w], floor)
	}
}

// SetWeights sets the initial weights of all keys, before the first contribution. The error is Invalid.
func (r *Range) SetWeights(w []float32) error {
	if err := r.checkInitial(w, r.spec.Span.Len()); err != nil {
		return err
	}
	r.parameters.setWeights(w)
	return nil
}
