package ps

// This file estimates the memory of ranges, in bytes. With it, a node checks that a range or a checkpoint fits before
// allocating it, and reports what each job takes. The buffers of a round are left out. A range stores some float32s
// (slots) for each parameter (key), hence the factors of 4.
//
// What a range allocates depends on its store:
//
//   - denseParameters has all keys, twice. It serves synchronous rounds (BSP) if rounds update most keys (Spec.Dense),
//     or if the update rule is not lazy. A lazy rule leaves alone the keys that a round does not touch.
//   - sparseParameters serves the other rules in BSP, and asyncParameters all rules in the other modes. Under a lazy
//     rule, a range is flat if it has up to flatKeys (about 4 million) keys, and its model is not too large to allocate
//     whole. It then has all keys from the start. Any other allocates a row for each column, the keys of one feature,
//     when it is first written. The store of such rows implements listedRows.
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
	// once counts the floats that a store which updates all keys in every round has for each key beside its slots: the
	// Pushed() floats of a change, and the factor of the key's penalty if these differ among keys. A store that updates
	// only the touched keys has these just for the keys of a round, so they are left out.
	once := int64(rule.Pushed())
	if s.Penalty != nil {
		once++
	}
	// Some rules divide a key's change by the number of workers that touch it in a round. denseParameters counts them
	// for each column. asyncParameters applies a contribution before that number is known, and estimates it from the
	// key's recent touches, which it records in recentSlots (2) further slots.
	switch {
	case s.Mode == BSP && (s.Dense || !rule.Lazy()): // denseParameters: two versions, and a count for each column
		return 4*keys*(2*slots+once) + 4*int64(s.Columns())
	case !rule.Lazy(): // asyncParameters with all keys; the 1 is a buffer for each key's estimate
		return 4 * keys * (slots + recentSlots + once + 1)
	case !s.flat(): // rows are allocated when they are written
		return 0
	case s.Mode != BSP: // a flat asyncParameters; a flat sparseParameters has only the rule's slots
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
	// A range with an admission policy stores only frequent or recently updated columns. To tell them, seen has a count
	// and a version for every column that a contribution has touched.
	if t, ok := r.parameters.(*sparseParameters); ok && t.admission != nil {
		grown += t.admission.seen.bytes()
	}
	// A growingState is the state of a full-batch method that allocates memory as it trains.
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
	// A SparseState is the state of a full-batch method that stores only the keys that the data has.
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
		// Its whole store is copied. size counts the floats and the offsets of columns in it, of 4 bytes each.
		return 4 * int64(t.size())
	case *fullBatchParameters:
		return r.Bytes()
	}
	return r.spec.FullBytes()
}
