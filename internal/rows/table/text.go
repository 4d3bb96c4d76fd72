package table

import (
	"slices"

	"parley/internal/linalg/buffer"
)

// Begin resets b to an empty batch with the given number of Text columns, and keeps its memory. A parser then calls
// Reserve, fills the cells, increments Rows, and calls End.
func (b *Batch) Begin(columns int) {
	b.Rows, b.Bad = 0, b.Bad[:0]
	b.Columns = buffer.Resize(b.Columns, columns)
	for i := range b.Columns {
		c := &b.Columns[i]
		c.Kind, c.Text, c.Codes = Text, nil, nil
		c.Start, c.End, c.Missing = c.Start[:0], c.End[:0], c.Missing[:0]
	}
}

// Reserve extends Start, End and Missing of all columns to at least the given number of rows. Existing rows are kept,
// and the new elements are undefined.
func (b *Batch) Reserve(rows int) {
	for i := range b.Columns {
		c := &b.Columns[i]
		c.Start, c.End, c.Missing = reserve(c.Start, rows), reserve(c.End, rows), reserve(c.Missing, rows)
	}
}

func reserve[T any](s []T, n int) []T { return slices.Grow(s, max(n-len(s), 0))[:max(n, len(s))] }

// End completes a batch: it truncates the columns to b.Rows, and sets text as the buffer that their cells refer to.
func (b *Batch) End(text []byte) {
	for i := range b.Columns {
		c := &b.Columns[i]
		c.Text, c.Start, c.End, c.Missing = text, c.Start[:b.Rows], c.End[:b.Rows], c.Missing[:b.Rows]
	}
}

// Reject makes the row after the last one a bad row, without values, and counts
// it.
func (b *Batch) Reject(code, reason string) {
	for i := range b.Columns {
		c := &b.Columns[i]
		c.Start[b.Rows], c.End[b.Rows], c.Missing[b.Rows] = 0, 0, true
	}
	b.Bad.Mark(b.Rows, code, reason)
	b.Rows++
}
