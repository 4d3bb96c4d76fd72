package ps

// This file estimates the memory of ranges, in bytes. With it, a node checks that a range or a checkpoint fits before
// allocating it, and reports what each job takes. The buffers of a round are left out. A range stores some float32s
// (slots) for each parameter (key), hence the factors of 4.
//
// What a range allocates depends on its store:
//
//   - denseParameters has all keys, twice. It serves synchronous rounds (BSP) if the model is Dense, or if the update
//     rule is not lazy. A lazy rule leaves alone the keys that a round does not touch.
//   - sparseParameters serves the other rules in BSP, and asyncParameters all rules in the other modes. Under a lazy
//     rule, a small (flat) range has all keys from the start, and a large one allocates a row for each column, the
//     keys of one feature, when it is first written. Such rows implement listedRows.
//   - fullBatchParameters has the state of a full-batch method, which reports its own memory.

// Bytes returns the memory of a new range. Sparse ranges and those of a full-batch method grow beyond it with
// the columns that the data has.
func (s Spec) Bytes() int64 {
	if method := s.FullBatch(); method != nil {
		return method.Bytes(s)
	}
	keys := int64(s.Span.Len())
	slots := int64(s.Slots())
	rule := s.rule()
	once := int64(rule.Pushed()) // the floats of a key that exist only once: first those of a contribution
	if s.Penalty != nil {
		once++ // the factor of the key's penalty
	}
	switch {
	case s.Mode == BSP && (s.Dense || !rule.Lazy()): // denseParameters: two versions, the sum, and counts
		return 4*keys*(2*slots+once) + 4*int64(s.Columns())
	case !rule.Lazy(): // asyncParameters with a denseUpdate, which has the change and a count for each key
		return 4 * keys * (slots + recentSlots + once + 1)
	case !s.flat(): // rows are allocated when they are written
		return 0
	case s.Mode != BSP: // asyncParameters counts the recent touches of each key
		slots += recentSlots
	}
	return 4 * keys * slots
}

// FullBytes returns the memory of one version of the slots when all keys are in use.
func (s Spec) FullBytes() int64 {
	return 4 * int64(s.Slots()) * int64(s.Span.Len())
}

// Bytes returns the memory that the range has now.
func (r *Range) Bytes() int64 {
	grown := sparseBytes(rowsOf(r.parameters))
	if t, ok := r.parameters.(*sparseParameters); ok && t.admission != nil { // it counts updates by column
		grown += t.admission.seen.bytes()
	}
	if state, ok := stateOf(r.parameters).(growingState); ok {
		grown += state.Bytes()
	}
	return r.spec.Bytes() + grown
}

// sparseBytes returns the memory of rows that grow with their keys, and 0 for others.
func sparseBytes(r rowStore) int64 {
	if rows, ok := r.(listedRows); ok {
		return rows.bytes()
	}
	return 0
}

// PendingKeyBytes returns the bytes per pushed key that the range will allocate when the current round completes. It is
// 0 except in the first round of a full-batch method, which determines the keys that are stored.
func (r *Range) PendingKeyBytes() int64 {
	if state, ok := stateOf(r.parameters).(SparseState); ok {
		return state.PendingKeyBytes()
	}
	return 0
}

// FreezeBytes returns the memory that Freeze allocates when it captures the range for a checkpoint. Large sparse
// ranges share their rows with the FrozenRange, so only those count that the next round is expected to change: as many
// as the last one did (undoRows). FrozenRange.Bytes is the memory for copying all later.
func (r *Range) FreezeBytes() int64 {
	switch t := r.parameters.(type) {
	case *sparseParameters:
		if rows, ok := t.rowStore.(listedRows); ok {
			return rows.freezeBytes() + 4*int64(len(t.undoRows.offsets)*t.layout.width*t.rule.Slots())
		}
	case *asyncParameters:
		return 4 * int64(t.size())
	case *fullBatchParameters:
		return r.Bytes()
	}
	return r.spec.FullBytes()
}
