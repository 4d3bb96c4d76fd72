package rowhash

import (
	"encoding/binary"
	"math"
	"slices"

	"parley/datashard/format/csv"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

// CSVLines renders typed rows as csv for the data hash, so its output must never change. It formats each value of a
// dictionary once, and then assembles the lines without a branch on the kind of a column.
type CSVLines struct {
	Numbers NumberEncoding // how numbers are written

	columns   []csvColumn
	cells     []paddedCell // of all columns
	long      []byte       // the cells that do not fit into a paddedCell
	sequence  []uint16     // 0, 1, 2 and so on: the codes of a plain column
	formatted table.Column

	// Lines are written a tile at a time, column by column. A column's cells are then looked up together, and the
	// position of a cell does not wait for the cell just before it.
	lines      [tileRows][]byte
	rows       int    // of the batch
	tileStart  int    // the row of lines[0], or -1
	tileHeight int    // the rows of a tile: at most tileRows
	room       int    // the bytes that the longest line needs
	tile       []byte // the memory of lines, unless they are written directly

	// A batch that mostly has plain numbers gains nothing from cells, and they would not fit into the cache. Its lines
	// are written directly.
	direct      *table.Batch       // nil for other batches
	directLines [directRows][]byte // the memory of its lines
	prefetched  uint64             // keeps the compiler from removing the reads of prefetch
}

// A tile is the part of a batch that is formatted at a time, so that it stays in the processor's cache.
const (
	tileRows  = 256     // the cache lines at the ends of so many lines fit into the first cache
	tileBytes = 1 << 20 // bounds the room for a tile's lines, unless a single one needs more

	// Lines that are written directly are long, so their tiles have fewer rows, and take several columns at a time.
	directRows  = 64
	tileColumns = 8
)

// csvColumn says that row i has cells[first+codes[i]].
type csvColumn struct {
	codes []uint16
	first int
}

// paddedCell is a cell with its comma, which one move of a fixed size copies. Its last byte is the length of both. If
// that is 0, the cell is in CSVLines.long, and this has its offset there (8 bytes) and its length (4 bytes).
type paddedCell [paddedBytes]byte

const paddedBytes = 16

func (c *paddedCell) size() int { return int(c[paddedBytes-1] % paddedBytes) }

// NumberEncoding says how CSVLines writes numbers: as decimal text, or as bits, the 8 bytes of the float64. Its
// values are part of cache keys.
type NumberEncoding int

const (
	// AsShortestText writes the shortest decimal text that gives the number again.
	AsShortestText NumberEncoding = 0
	// LongAsBits uses bits only for numbers with more than six decimals, which are ten times slower to format than to
	// decode.
	LongAsBits NumberEncoding = 2
	// AllAsBits uses bits for all numbers.
	AllAsBits NumberEncoding = 3
)

func (e NumberEncoding) takesBits(x float64) bool {
	return e == AllAsBits || e == LongAsBits && math.Abs(x) < 1e9 && math.RoundToEven(x*1e6)/1e6 != x
}

// Begin formats the cells of a batch of up to table.MaxCodes rows.
func (w *CSVLines) Begin(b *table.Batch) {
	for len(w.sequence) < b.Rows {
		w.sequence = append(w.sequence, uint16(len(w.sequence)))
	}
	w.columns, w.cells, w.long = w.columns[:0], w.cells[:0], w.long[:0]
	w.rows, w.tileStart = b.Rows, -1
	if w.direct = nil; hasMostlyNumbers(b) {
		w.direct, w.tileHeight = b, directRows
		return
	}
	w.room = 0
	for i := range b.Columns {
		values, codes := &b.Columns[i], w.sequence
		if values.Codes != nil {
			values, codes = values.Values, values.Codes
		}
		w.columns = append(w.columns, csvColumn{codes, len(w.cells)})
		w.room += w.addCells(w.format(values))
	}
	// Lines that are an odd number of cache lines apart do not compete for the same sets of the cache.
	const cacheLine = 64
	w.room = (w.room+cacheLine-1)/cacheLine*cacheLine | cacheLine
	w.tileHeight = min(tileRows, max(1, tileBytes/w.room))
}

func hasMostlyNumbers(b *table.Batch) bool {
	others := 0
	for i := range b.Columns {
		if c := &b.Columns[i]; c.Kind != table.Number || c.Codes != nil {
			others++
		}
	}
	return others < len(b.Columns)/4
}

// writeDirectly sets lines to the rows of w.direct from start on, with a comma after each cell.
func (w *CSVLines) writeDirectly(lines [][]byte, start int) {
	for i := range lines {
		lines[i] = w.directLines[i][:0]
	}
	for columns := range slices.Chunk(w.direct.Columns, tileColumns) {
		w.prefetch(columns, start)
		w.appendColumns(lines, columns, start)
	}
	copy(w.directLines[:], lines)
}

// prefetch reads a number from each cache line of a tile, so that the cache misses of several columns overlap.
func (w *CSVLines) prefetch(columns []table.Column, start int) {
	for i := range columns {
		for numbers, row := columns[i].Numbers, start; row < min(len(numbers), start+directRows); row += 8 {
			w.prefetched ^= math.Float64bits(numbers[row])
		}
	}
}

// appendColumns appends the cells of up to tileColumns columns to the line of each row from start on.
func (w *CSVLines) appendColumns(lines [][]byte, columns []table.Column, start int) {
	run := make([][]float64, 0, tileColumns) // consecutive columns whose numbers are all written as bits
	for i := range columns {
		c := &columns[i]
		if c.Kind == table.Number && c.Codes == nil && c.Missing == nil && w.Numbers >= LongAsBits {
			numbers := c.Numbers[start:][:len(lines)]
			if w.Numbers == AllAsBits || linalg.LeadingWithMoreDecimals(numbers, 1e6) == len(numbers) {
				run = append(run, numbers)
				continue
			}
		}
		appendBits(lines, run)
		run = run[:0]
		w.appendColumn(lines, c, start)
	}
	appendBits(lines, run)
}

// appendColumn appends a cell and a comma to the line of each row from start on.
func (w *CSVLines) appendColumn(lines [][]byte, c *table.Column, start int) {
	plain := c.Kind == table.Number && c.Codes == nil && c.Missing == nil
	var last []byte // the last cell that was formatted, which repeats of its number copy
	for i, line := range lines {
		values, at := c, start+i
		if plain && i > 0 && math.Float64bits(c.Numbers[at]) == math.Float64bits(c.Numbers[at-1]) {
			lines[i] = append(line, last...)
			continue
		}
		if c.Codes != nil {
			values, at = c.Values, int(c.Codes[at])
		}
		lines[i] = append(w.appendCell(line, values, at), ',')
		last = lines[i][len(line):]
	}
}

// appendBits appends to each line the bits of its number in each column, and a comma after each.
func appendBits(lines [][]byte, columns [][]float64) {
	const size = 8 + 1
	for i := 0; i < len(lines) && len(columns) > 0; i++ {
		n := len(lines[i])
		lines[i] = slices.Grow(lines[i], size*tileColumns)[:n+size*len(columns)]
		cells := (*[size * tileColumns]byte)(lines[i][n:cap(lines[i])])
		for j, numbers := range columns {
			cell := (*[size]byte)(cells[j%tileColumns*size:])
			binary.LittleEndian.PutUint64(cell[:], math.Float64bits(numbers[i]))
			cell[8] = ','
		}
	}
}

// addCells appends to w.cells, and returns the room that any of these cells needs in a line.
func (w *CSVLines) addCells(cells csvCells) (room int) {
	first := len(w.cells)
	w.cells = slices.Grow(w.cells, len(cells.starts))[:first+len(cells.starts)]
	text := cells.text[:cap(cells.text)]
	for i, start := range cells.starts {
		cell, size := &w.cells[first+i], int(cells.ends[i]-start)
		switch rest := text[start:]; {
		case size >= paddedBytes-1:
			binary.LittleEndian.PutUint64(cell[:], uint64(len(w.long)))
			binary.LittleEndian.PutUint64(cell[8:], uint64(size))
			w.long, room = append(append(w.long, rest[:size]...), ','), max(room, size)
			continue
		case len(rest) >= paddedBytes:
			*cell = paddedCell(rest)
		default:
			copy(cell[:], rest)
		}
		cell[size], cell[paddedBytes-1] = ',', byte(size+1)
	}
	return room + paddedBytes
}

// Line returns a row of the batch of Begin, with the given number of empty cells appended. It is valid until the next
// call.
func (w *CSVLines) Line(row, empty int) []byte {
	if w.tileStart < 0 || row < w.tileStart || row >= w.tileStart+w.tileHeight {
		w.tileStart = row
		lines := w.lines[:min(w.tileHeight, w.rows-row)]
		if w.direct != nil {
			w.writeDirectly(lines, row)
		} else {
			w.assemble(lines, row)
		}
	}
	line := w.lines[row-w.tileStart]
	line = line[:max(0, len(line)-1)]
	for range empty {
		line = append(line, ',')
	}
	return append(line, '\n')
}

// assemble sets lines to the rows from start on, with a comma after each cell.
func (w *CSVLines) assemble(lines [][]byte, start int) {
	w.tile = buffer.Resize(w.tile, len(lines)*w.room)
	var ends [tileRows]int // of the lines so far, in w.tile
	for i := range lines {
		ends[i] = i * w.room
	}
	for _, c := range w.columns {
		codes, cells := c.codes[start:][:len(lines)], w.cells[c.first:]
		for i := copyPadded(w.tile, ends[:], codes, cells); i < len(codes); {
			cell := cells[codes[i]][:]
			text := w.long[binary.LittleEndian.Uint64(cell):][:binary.LittleEndian.Uint64(cell[8:])+1]
			ends[i] += copy(w.tile[ends[i]:], text)
			i++
			i += copyPadded(w.tile, ends[i:], codes[i:], cells)
		}
	}
	for i := range lines {
		lines[i] = w.tile[i*w.room : ends[i] : (i+1)*w.room]
	}
}

// copyPadded copies the cell of each code to its line, which ends at that element of ends, and advances the end. It
// stops at the first long cell, and returns the number of cells before that.
//
//go:noinline
func copyPadded(tile []byte, ends []int, codes []uint16, cells []paddedCell) int {
	ends = ends[:len(codes)]
	for i, code := range codes {
		cell, end := &cells[code], ends[i]
		size := cell.size()
		if size == 0 {
			return i
		}
		*(*paddedCell)(tile[end : end+paddedBytes : end+paddedBytes]) = *cell
		ends[i] = end + size
	}
	return len(codes)
}

// csvCells are cells as csv has them: cell i is text[starts[i]:ends[i]].
type csvCells struct {
	text         []byte
	starts, ends []uint32
}

// format returns the cells of a plain column. They are valid until the next call.
func (w *CSVLines) format(c *table.Column) csvCells {
	if c.Kind == table.Text && isVerbatim(c) {
		return csvCells{c.Text, c.Start, c.End}
	}
	f := &w.formatted
	text, starts, ends := f.Text[:0], f.Start[:0], f.End[:0]
	for row := range c.Len() {
		starts = append(starts, uint32(len(text)))
		text = w.appendCell(text, c, row)
		ends = append(ends, uint32(len(text)))
	}
	f.Text, f.Start, f.End = text, starts, ends
	return csvCells{text, starts, ends}
}

// appendCell appends a cell of a plain column.
func (w *CSVLines) appendCell(text []byte, c *table.Column, row int) []byte {
	switch {
	case c.IsMissing(row):
		return text
	case c.Kind == table.Text:
		return csv.AppendCell(text, c.Cell(row), ',', false)
	case c.Kind == table.Number && w.Numbers.takesBits(c.Numbers[row]):
		return binary.LittleEndian.AppendUint64(text, math.Float64bits(c.Numbers[row]))
	}
	return c.AppendText(text, row)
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
