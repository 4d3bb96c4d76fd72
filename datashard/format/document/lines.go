package document

import (
	"bytes"

	"parley/datashard/format/compression"
	"parley/internal/parse/charset"
	"parley/internal/rows/table"
)

// LineRows takes every line as a row, empty ones too.
func LineRows(at *table.RowOffsets, text []byte) {
	for i := 0; i < len(text); i += bytes.IndexByte(text[i:], '\n') + 1 {
		at.Total++
		at.Add(i, at.Total)
	}
}

// ParseLines makes a column with one cell per line. Invalid UTF-8 is left to the scan, but NUL makes a row bad.
func ParseLines(dst *table.Batch, at *table.RowOffsets, text []byte) {
	if len(dst.Columns) != 1 {
		dst.Columns = make([]table.Column, 1)
	}
	c := &dst.Columns[0]
	c.Text = text
	c.Start = c.Start[:0]
	c.End = c.End[:0]
	dst.Rows = 0
	dst.Bad = dst.Bad[:0]
	for i := 0; i < len(text); dst.Rows++ {
		end := i + bytes.IndexByte(text[i:], '\n')
		at.Total++
		at.Add(i, at.Total)
		c.Start, c.End = append(c.Start, uint32(i)), append(c.End, uint32(i+len(bytes.TrimSuffix(text[i:end],
			[]byte{'\r'}))))
		if line := text[i:end]; bytes.IndexByte(line, 0) >= 0 {
			dst.Bad.Mark(dst.Rows, "binary", "has a NUL byte, so it is binary data or UTF-16: "+
				charset.AdviceForNUL+compression.Hint(line))
		}
		i = end + 1
	}
}
