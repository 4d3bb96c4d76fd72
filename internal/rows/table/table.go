// Package table holds raw rows: the output of a format's parser, before features are extracted. A
// Batch is a sequence of rows with named columns (csv, jsonl, Arrow, Parquet, documents). RowOffsets
// says where rows begin in a text. BadRows lists the rows that cannot be used. A block is the
// binary form of some rows of a Batch.
//
// Parsers fill these values and reuse their memory for the next batch. internal/feature reads them.
// Only one goroutine at a time may use a value.
package table

import (
	"slices"
	"sort"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// RowOffsets records where the rows of a text begin. A text is a sequence of complete lines.
type RowOffsets struct {
	Starts []uint32 // offset of each row's first byte
	Lines  []uint32 // number of its first line, from 1 within the text
	Total  int      // lines of the text, including those that are not rows
}

// Reset empties p and keeps its memory.
func (p *RowOffsets) Reset() { p.Starts, p.Lines, p.Total = p.Starts[:0], p.Lines[:0], 0 }

// Add notes a row.
func (p *RowOffsets) Add(start, line int) {
	p.Starts, p.Lines = append(p.Starts, uint32(start)), append(p.Lines, uint32(line))
}

// BadRow is a row that cannot be used, and why. A bad row keeps its position: it is
// a row without values that nobody reads.
type BadRow struct {
	Row    int    // within the batch
	Code   string // short and constant, to count by: "label", "columns", "number", …
	Reason string // for display: what is wrong with which cell, and what to do
}

// BadRows are the bad rows of a batch, by row, each once.
type BadRows []BadRow

// Has reports whether a row is bad.
func (b BadRows) Has(row int) bool {
	i := b.find(row)
	return i < len(b) && b[i].Row == row
}

// Mark adds a bad row; the first reason of a row stands.
func (b *BadRows) Mark(row int, code, reason string) {
	if n := len(*b); n == 0 || (*b)[n-1].Row < row {
		*b = append(*b, BadRow{row, code, reason})
		return
	}
	if i := b.find(row); (*b)[i].Row != row {
		*b = slices.Insert(*b, i, BadRow{row, code, reason})
	}
}

func (b BadRows) find(row int) int {
	return sort.Search(len(b), func(i int) bool { return b[i].Row >= row })
}

// Kind is the in-memory representation of a column's cells.
type Kind uint8

const (
	// Text is bytes as they are written; a parser of numbers or times reads them
	// where they are needed.
	Text Kind = iota
	// Number is float64: columns of typed files.
	Number
	// Time is an instant, without a zone.
	Time
)

// Column is one column of a batch. Cell i of a Text column is
// Text[Start[i]:End[i]]; texts of several columns may be one.
type Column struct {
	Kind       Kind
	Text       []byte
	Start, End []uint32
	Numbers    []float64
	Times      []int64 // nanoseconds since 1970 in UTC
	Missing    []bool  // nil: none is missing. The value of a missing cell is undefined
	// Plain marks the cells of a Text column that were numbers of JSON or of a program: their point is a
	// decimal point, however the column is read otherwise. nil: none was.
	Plain []bool
	// Zone is what the schema of a typed file says of times, which are given in UTC: the name or
	// the offset of their zone, or WallClock. It is empty for other columns.
	Zone string
	// Binary says that the cells of a Text column may have any bytes, so that a block does not check them for UTF-8.
	Binary bool
	// Declared is set only in the batches from which the inputs of a user's model are fitted.
	Declared Declared

	// Codes is not nil if the column is dictionary-encoded. Then cell i is cell Codes[i] of Values, a
	// plain column of the same Kind, and the other slices and the methods on cells must not be used
	// before Expand. Values may be missing, repeated or unused.
	Codes  []uint16
	Values *Column
}

// Declared is the type that a file gives the values of a column, or the elements of its lists, whatever their Kind.
type Declared uint8

// The declared types.
const (
	Undeclared Declared = iota // as in csv, where only the text of the cells tells
	Integers
	Floats    // and booleans
	NoNumbers // such as strings and datetimes
)

// WallClock is the Zone of times that have none. They are given as if they were in UTC.
const WallClock = "none"

// IsMissing reports whether cell i has no value.
func (c *Column) IsMissing(i int) bool { return c.Missing != nil && c.Missing[i] }

// CountMissing returns how many cells have no value.
func (c *Column) CountMissing() (n int64) {
	for _, is := range c.Missing {
		n += int64(linalg.OneIf(is))
	}
	return n
}

// Cell returns the bytes of cell i of a Text column.
func (c *Column) Cell(i int) []byte { return c.Text[c.Start[i]:c.End[i]] }

// Batch is a sequence of rows. Columns has one entry for each requested column, in the requested
// order.
type Batch struct {
	Rows    int
	Columns []Column
	Bad     BadRows
	// Float32 lets AppendBlock store numbers as float32 where that is exact. Nodes of release 0.2.1 would misread them.
	Float32 bool

	text    []byte   // the memory of the texts that ReadBlock reads
	codes   []uint16 // and of its codes
	recoded []uint16 // scratch for dropUnused, like used
	used    []int
	offsets []int // where every eighth value begins, for pickTexts
}

// Index finds columns by name in constant time. Tables may have hundreds of thousands of columns,
// so code that looks up each of them must not search a list.
type Index map[string]int

// NewIndex indexes names. A name that is repeated has its first position.
func NewIndex(names []string) Index {
	x := make(Index, len(names))
	for i, name := range slices.Backward(names) {
		x[name] = i
	}
	return x
}

// Of returns the position of a name, or -1.
func (x Index) Of(name string) int {
	if i, ok := x[name]; ok {
		return i
	}
	return -1
}

// Has reports whether a name is there.
func (x Index) Has(name string) bool { return x.Of(name) >= 0 }

// MarkHeaders marks the rows as bad that repeat the names of their two or more columns, as in files that were joined.
func (b *Batch) MarkHeaders(names []string) {
	for row := 0; row < b.Rows && len(names) > 1; row++ {
		repeats := true
		for i := 0; repeats && i < len(names); i++ {
			c := &b.Columns[i]
			repeats = c.Kind == Text && c.Codes == nil && !c.IsMissing(row) && string(c.Cell(row)) == names[i]
		}
		if repeats && !b.Bad.Has(row) {
			b.Bad.Mark(row, "header", "the line repeats the header: remove it")
		}
	}
}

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

// Select sets b to some rows of src, whose numbers must ascend. b reuses its memory, and shares texts and dictionaries
// with src, so it is valid only as long as src is.
func (b *Batch) Select(src *Batch, rows []int) {
	b.Rows, b.Bad = len(rows), b.Bad[:0]
	if len(b.Columns) != len(src.Columns) {
		b.Columns = make([]Column, len(src.Columns))
	}
	for i := range src.Columns {
		b.Columns[i].Select(&src.Columns[i], rows)
	}
	for i := 0; i < len(rows) && len(src.Bad) > 0; i++ {
		if at := src.Bad.find(rows[i]); at < len(src.Bad) && src.Bad[at].Row == rows[i] {
			b.Bad = append(b.Bad, BadRow{i, src.Bad[at].Code, src.Bad[at].Reason})
		}
	}
}

// Select sets c to the cells of some rows of src, whose numbers must ascend. c may be src itself.
func (c *Column) Select(src *Column, rows []int) {
	c.Kind, c.Zone, c.Text, c.Values = src.Kind, src.Zone, src.Text, src.Values
	c.Declared = src.Declared
	isCoded := src.Codes != nil
	c.Codes = pick(c.Codes, src.Codes, rows)
	switch {
	case isCoded:
		return
	case src.Kind == Number:
		c.Numbers = pick(c.Numbers, src.Numbers, rows)
	case src.Kind == Time:
		c.Times = pick(c.Times, src.Times, rows)
	default:
		c.Start, c.End = pick(c.Start, src.Start, rows), pick(c.End, src.End, rows)
	}
	c.Missing, c.Plain = pick(c.Missing, src.Missing, rows), pick(c.Plain, src.Plain, rows)
}

// pick returns the values of some rows in the memory of dst, or nil if there are no values.
func pick[T any, Row int | uint16](dst, values []T, rows []Row) []T {
	if len(values) == 0 {
		return nil
	}
	return buffer.Gather(dst, values, rows)
}
