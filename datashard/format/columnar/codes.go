package columnar

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

// KeepCodes makes NextTable return batches of at most the given number of rows. A column stays dictionary-encoded if
// the file has a dictionary for it and the batch uses few of its values. All calls of NextTable must then request the
// same columns. rows must be less than table.MaxCodes.
func (f *File) KeepCodes(rows int) { f.partRows, f.recoder = rows, new(recoder) }

// recoder maps the positions in a file's dictionary, which may be large, to codes for the values that one batch uses.
type recoder struct {
	// codes has 1 more than the code of each position, or 0 if it has none. Null, whose position is -1, comes first.
	codes  []uint16
	used   []int32      // the position of each code's value
	cursor columnCursor // over these values
}

// skippedRows is how many rows of a column stay plain after a batch of at least leastProbed that had too many values.
const skippedRows, leastProbed = 15 * leastProbed, 512

// recode fills codes with a code for each dictionary position in index, and returns the position of each code. index
// must be shorter than table.MaxCodes.
func (r *recoder) recode(codes []uint16, index []int32) []int32 {
	if slices.Equal(index[1:], index[:len(index)-1]) { // common in sorted and in sparse columns
		clear(codes)
		return index[:1]
	}
	r.used = buffer.Resize(r.used, len(index))
	n := 0
	for len(index) > 0 {
		var done int
		done, n = assignCodes(codes, index, r.codes, r.used, n)
		if codes, index = codes[done:], index[done:]; len(index) > 0 {
			r.codes = append(r.codes, make([]uint16, int(slices.Max(index))+2)...)
		}
	}
	for _, at := range r.used[:n] {
		r.codes[at+1] = 0
	}
	return r.used[:n]
}

// assignCodes is the loop of recode, when n codes are in use. It stops at a position that known has no room for, and
// returns the number of cells before that, and of the codes. It has no branch on whether a value is new.
//
//go:noinline
func assignCodes(codes []uint16, index []int32, known []uint16, used []int32, n int) (done, assigned int) {
	codes = codes[:len(index)]
	for i, at := range index {
		slot := uint(at + 1)
		if slot >= uint(len(known)) {
			return i, n
		}
		code := int(known[slot])
		isNew := (code - 1) >> 63 // all ones or zeros
		used[n] = at
		n -= isNew
		code |= n & isNew
		known[slot], codes[i] = uint16(code), uint16(code-1)
	}
	return len(index), n
}

// encode makes dst a dictionary-encoded column of the next rows if that pays, and returns a cursor
// from which its Values are to be filled. Otherwise it returns nil. r may be nil.
func (r *recoder) encode(dst *table.Column, c *columnCursor, rows int, kind table.Kind) *columnCursor {
	codes := dst.Codes
	if dst.Codes = nil; r == nil || !c.vector.dictionary {
		return nil
	}
	if c.skip > 0 {
		c.skip -= rows
		return nil
	}
	codes = slices.Grow(codes[:0], rows)[:rows]
	used := r.recode(codes, c.vector.index[c.first:][:rows])
	if len(used) > table.CodeLimit(kind, rows) {
		if rows >= leastProbed {
			c.skip = skippedRows
		}
		return nil
	}
	if dst.Codes = codes; dst.Values == nil {
		dst.Values = new(table.Column)
	}
	r.cursor = columnCursor{vector: cellVector{rows: len(used), index: used, values: c.vector.values}}
	return &r.cursor
}
