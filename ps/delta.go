package ps

import "parley/internal/linalg/buffer"

// This file lets Range.Freeze take incremental checkpoints of a sparse range. A delta is a snapshot with only the
// columns that were written since the last full one. Sizes count 4-byte values: the floats of the columns, and an
// offset for each.
//
// A column is the layout.width neighbouring parameters of one feature, each with rule.Slots() floats, and its offset
// is its index in the range. To freeze a store is to take a view of it that later writes leave unchanged, so that it
// can be written out while rounds continue.

// dirtyColumns is a bitmap of the columns written since the last full snapshot. A nil pointer stands for a range that
// takes no deltas.
type dirtyColumns struct {
	words []uint64 // bit o%64 of word o/64 is set if the column at offset o was written
	count int      // the number of set bits
}

// minDeltaSize is the size of a range, 1 MiB, from which dirty columns are tracked. For
// smaller ranges the cost of a checkpoint is the number of files, not their size.
const minDeltaSize = 1 << 18

// newDirtyColumns returns an empty bitmap for a range of which a full snapshot was just taken, or nil if deltas are not
// used. That is so in three cases:
//   - The range is small.
//   - It has an admission policy, under which rare columns are not stored and unused ones expire. A delta cannot
//     express that a column is gone.
//   - So few of the possible columns are stored that the bitmap, at one 4-byte value for 32 columns, would be more than
//     half their size.
func newDirtyColumns(t *sparseParameters) *dirtyColumns {
	size := t.rowStore.size()
	if t.admission != nil || size < minDeltaSize || t.layout.columns()/16 > size {
		return nil
	}
	return &dirtyColumns{words: make([]uint64, (t.layout.columns()+63)/64)}
}

// add marks columns as written.
func (c *dirtyColumns) add(offsets []uint32) {
	if c == nil {
		return
	}
	for _, o := range offsets {
		word := &c.words[o/64]
		bit := o % 64
		c.count += int(^*word >> bit & 1) // 1 if the bit was clear, without a branch
		*word |= 1 << bit
	}
}

// worthDelta reports whether the changes take less than half of what the whole range does.
func (c *dirtyColumns) worthDelta(t *sparseParameters) bool {
	return c != nil && 2*c.size(t) < t.rowStore.size()
}

// size returns the size of a delta with these columns.
func (c *dirtyColumns) size(t *sparseParameters) int {
	return c.count * (1 + t.layout.width*t.rule.Slots())
}

// offsets returns the columns, ascending.
func (c *dirtyColumns) offsets() []uint32 {
	return buffer.AppendSetBits(make([]uint32, 0, c.count), c.words, 0)
}

// freezeDelta sets the offsets of s to the dirty columns. It returns a view of them, or copies them and returns nil.
func (t *sparseParameters) freezeDelta(s *Snapshot) frozenRows {
	s.Offsets = t.dirty.offsets()
	// A store that is a flat array has no copy-on-write views.
	if x, ok := t.rowStore.(interface{ freeze() frozenRows }); ok {
		return frozenDelta{x.freeze(), t.dirty.size(t)}
	}
	s.State = make([]float32, len(s.Offsets)*t.layout.width*t.rule.Slots())
	t.rowStore.read(s.State, s.Offsets)
	return nil
}

// frozenDelta is a copy-on-write view of the dirty columns alone.
type frozenDelta struct {
	frozenRows     // the view of the whole store
	floats     int // the size of the delta, including its offsets
}

func (f frozenDelta) size() int { return f.floats }

// save reads the state of the columns that freezeDelta has listed in s.
func (f frozenDelta) save(s *Snapshot) {
	s.State = make([]float32, f.floats-len(s.Offsets))
	f.frozenRows.read(s.State, s.Offsets)
}
