package datashard

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"parley/datashard/format/csv"
	"parley/internal/rows/table"
)

// csvLines renders typed rows as csv for the data hash, so its output must never change. It works by column: the inner
// loop has no branch on the kind, and each dictionary value is formatted once.
type csvLines struct {
	lines     [][]byte
	formatted table.Column
	numbers   numberEncoding
}

// numberEncoding says how csvLines writes numbers: as decimal text, or as bits, the 8 bytes of the float64.
type numberEncoding int

const (
	asShortestText numberEncoding = iota
	asLegacyText
	// longAsBits uses bits only for numbers with more than six decimals, which are ten times slower to format than to
	// decode.
	longAsBits
	allAsBits
)

func (e numberEncoding) takesBits(x float64) bool {
	return e == allAsBits || e == longAsBits && math.Abs(x) < 1e9 && math.RoundToEven(x*1e6)/1e6 != x
}

// of returns one csv line per row of b, with the given number of empty cells appended. The lines are valid until the
// next call.
func (w *csvLines) of(b *table.Batch, empty int) [][]byte {
	const largeLine = 64 << 10
	for len(w.lines) < b.Rows {
		w.lines = append(w.lines, nil)
	}
	lines := w.lines[:b.Rows]
	for i, line := range lines {
		lines[i] = line[:0]
		if cap(line) > max(largeLine, 4*len(line)) { // release a large buffer that only an earlier row needed
			lines[i] = nil
		}
	}
	for i := range b.Columns {
		if c := &b.Columns[i]; c.Codes != nil {
			appendCells(lines, w.format(c.Values), c.Codes)
		} else {
			appendCells(lines, w.format(c), nil)
		}
	}
	commas := bytes.Repeat([]byte{','}, empty)
	for i, line := range lines {
		lines[i] = append(append(line[:max(0, len(line)-1)], commas...), '\n')
	}
	return lines
}

// csvCells are cells as csv has them: cell i is text[starts[i]:ends[i]].
type csvCells struct {
	text         []byte
	starts, ends []uint32
}

// format returns the cells of a plain column. They are valid until the next call.
func (w *csvLines) format(c *table.Column) csvCells {
	if c.Kind == table.Text && isVerbatim(c) {
		return csvCells{c.Text, c.Start, c.End}
	}
	f := &w.formatted
	text, starts, ends := f.Text[:0], f.Start[:0], f.End[:0]
	for row := range c.Len() {
		starts = append(starts, uint32(len(text)))
		switch {
		case c.IsMissing(row):
		case c.Kind == table.Text:
			text = csv.AppendCell(text, c.Cell(row), ',', false)
		case c.Kind == table.Number && w.numbers.takesBits(c.Numbers[row]):
			text = binary.LittleEndian.AppendUint64(text, math.Float64bits(c.Numbers[row]))
		case c.Kind == table.Number && w.numbers == asLegacyText:
			text = table.AppendLegacyNumber(text, c.Numbers[row])
		default:
			text = c.AppendText(text, row)
		}
		ends = append(ends, uint32(len(text)))
	}
	f.Text, f.Start, f.End = text, starts, ends
	return csvCells{text, starts, ends}
}

// isVerbatim reports whether the cells of a Text column certainly need no quotes, and the
// missing ones are empty.
func isVerbatim(c *table.Column) bool {
	first, last, ends := ^uint32(0), uint32(0), c.End[:len(c.Start)]
	for i, start := range c.Start {
		if (start == ends[i]) != c.IsMissing(i) {
			return false
		}
		first, last = min(first, start), max(last, ends[i])
	}
	if first > last || int(last) > len(c.Text) {
		return false
	}
	// Quotes, separators, blanks and line breaks are all below '-', and a byte order mark is not ASCII.
	text, odd := c.Text[first:last], uint64(0)
	for ; len(text) >= 8; text = text[8:] {
		word := binary.LittleEndian.Uint64(text)
		odd |= word | (word - '-'*0x0101010101010101)
	}
	for _, b := range text {
		odd |= uint64(b | (b - '-'))
	}
	return odd&0x8080808080808080 == 0
}

// appendCells appends a cell and a comma to each line. Line i gets cell codes[i], or cell i if codes is nil.
func appendCells(lines [][]byte, cells csvCells, codes []byte) {
	const short = 16 // shorter cells are copied by a fixed-size move, which avoids a call of memmove
	text, starts, ends := cells.text[:cap(cells.text)], cells.starts, cells.ends[:len(cells.starts)]
	for row := range lines {
		i := row
		if row < len(codes) {
			i = int(codes[row])
		}
		line, start, size := &lines[row], int(starts[i]), int(ends[i]-starts[i])
		n := len(*line)
		if size >= short || n+short > cap(*line) || start+short > len(text) {
			*line = append(append(slices.Grow(*line, size+short), text[start:start+size]...), ',')
			continue
		}
		room := (*[short]byte)((*line)[n : n+short])
		*room = [short]byte(text[start : start+short])
		room[size] = ','
		*line = (*line)[:n+size+1]
	}
}
