package columnar

import (
	"slices"

	"parley/internal/rows/table"
)

// KeepCodes makes NextTable return batches of at most the given number of rows. A column stays dictionary-encoded if
// the file has a dictionary for it and the batch uses few of its values. All calls of NextTable must then request the
// same columns.
func (f *File) KeepCodes(rows int) { f.partRows, f.recoder = rows, new(recoder) }

// recoder maps the positions in a file's dictionary, which may be large, to one-byte codes for the few values that one
// batch uses.
type recoder struct {
	// slots is a direct-mapped cache from a position in the dictionary to its code: a slot has
	// the high bits of the position, and the code in place of the low ones. A value that is evicted
	// gets a second code, which does no harm.
	slots  [recoderSlots]uint32
	used   [table.MaxCodes + 1]int32 // the position of each code's value
	cursor columnCursor              // over these values
}

const (
	recoderSlots = 2048
	// skippedBatches is how many batches of a column stay plain after one that had too many values.
	skippedBatches = 15
)

// recode fills codes with a code for each dictionary position in index, and returns the position of each code. It
// returns nil if more than limit codes are needed. limit is at most table.MaxCodes.
func (r *recoder) recode(codes []byte, index []int32, limit uint32) []int32 {
	codes = codes[:len(index)]
	if limit > 0 && slices.Equal(index[1:], index[:len(index)-1]) { // common in sorted and in sparse columns
		clear(codes)
		return index[:1]
	}
	clear(r.slots[:])
	n := uint32(0)
	for i, at := range index {
		key := uint32(at) + 1 + recoderSlots // no key matches an empty slot
		slot, tag := &r.slots[key%recoderSlots], key&^(recoderSlots-1)
		code := *slot ^ tag
		if code >= recoderSlots {
			code = n
		}
		r.used[code], *slot, codes[i] = at, tag|code, byte(code)
		if n = max(n, code+1); n > limit {
			return nil
		}
	}
	return r.used[:n]
}

// encode makes dst a dictionary-encoded column of the next rows if that pays, and returns a cursor
// from which its Values are to be filled. Otherwise it returns nil. r may be nil.
func (r *recoder) encode(dst *table.Column, c *columnCursor, rows int) *columnCursor {
	codes := dst.Codes
	if dst.Codes = nil; r == nil || !c.vector.dictionary {
		return nil
	}
	if c.skip > 0 {
		c.skip--
		return nil
	}
	codes = slices.Grow(codes[:0], rows)[:rows]
	used := r.recode(codes, c.vector.index[c.first:][:rows], uint32(min(table.MaxCodes, rows/2)))
	if used == nil {
		if rows >= 2*table.MaxCodes {
			c.skip = skippedBatches
		}
		return nil
	}
	if dst.Codes = codes; dst.Values == nil {
		dst.Values = new(table.Column)
	}
	r.cursor = columnCursor{vector: cellVector{rows: len(used), index: used, values: c.vector.values}}
	return &r.cursor
}
