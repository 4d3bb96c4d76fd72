package profile

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// Selector chooses rows at random, by a hash of their positions in the dataset. So any part of the data can be sampled
// by itself, and a smaller sample is a part of a larger one.
type Selector uint64

// NewSelector returns the selector of about size rows out of all.
func NewSelector(size, all int64) Selector {
	if size >= all {
		return math.MaxUint64
	}
	return Selector(float64(size) / float64(all) * 0x1p64)
}

// Takes reports whether the row at a position is chosen.
func (s Selector) Takes(position int64) bool { return priority(position) <= uint64(s) }

func priority(position int64) uint64 { return linalg.Mix(uint64(position) ^ 0xa0761d6478bd642f) }

// SampleRows returns the size of a sample of a table with some columns: most rows, unless they have too many cells.
func SampleRows(most int64, columns int) int64 {
	const mostCells, leastRows = 500_000, 100
	return min(most, max(mostCells/int64(max(1, columns)), leastRows))
}

// Sample keeps some good rows, to tell how the columns relate to each other.
type Sample struct {
	Selector  Selector
	CellBytes int   // longer cells are cut
	Seen      int64 // the good rows, sampled or not

	rows   []sampledRow // by position, unless mixed is set
	mixed  bool
	buffer []byte
}

// sampledRow has its cells in one string, since a string for each would keep the garbage collector busy. They are
// preceded by the offsets of their boundaries. A missing cell is empty.
type sampledRow struct {
	position int64
	packed   string
}

// binaryCell is set in the end offset of a cell that holds the bits of a number. Most sampled cells are never read, so
// they are only formatted on demand.
const binaryCell = 1 << 31

// Add samples the good rows of a batch. position is as for Table.Add.
func (s *Sample) Add(in *Counter, position func(row int) int64) {
	for row, bad := range in.Bad {
		if bad {
			continue
		}
		s.Seen++
		if at := position(row); s.Selector.Takes(at) {
			s.append(sampledRow{at, s.pack(in.Batch, row)})
		}
	}
}

func (s *Sample) append(row sampledRow) {
	s.mixed = s.mixed || len(s.rows) > 0 && row.position < s.rows[len(s.rows)-1].position
	s.rows = append(s.rows, row)
}

func (s *Sample) pack(b *table.Batch, row int) string {
	text := buffer.Zeros(s.buffer, 4*(len(b.Columns)+1))
	binary.LittleEndian.PutUint32(text, uint32(len(text)))
	for i := range b.Columns {
		c, at, flag := &b.Columns[i], row, uint32(0)
		if c.Codes != nil {
			c, at = c.Values, int(c.Codes[row])
		}
		switch start := len(text); {
		case c.IsMissing(at):
		case c.Kind == table.Number:
			text, flag = binary.LittleEndian.AppendUint64(text, math.Float64bits(c.Numbers[at])), binaryCell
		default:
			text = c.AppendText(text, at)
			text = text[:start+min(len(text)-start, s.CellBytes)]
		}
		binary.LittleEndian.PutUint32(text[4*(i+1):], uint32(len(text))|flag)
	}
	s.buffer = text
	return string(text)
}

// Merge adds the rows of t, which stays as it is.
func (s *Sample) Merge(t *Sample) {
	s.Seen += t.Seen
	for _, row := range t.rows {
		s.append(row)
	}
}

// Positions returns the position of each sampled row in the dataset. They ascend. A sample that was merged out of order
// may be read by several goroutines only after this call.
func (s *Sample) Positions() []int64 {
	if s.mixed {
		slices.SortFunc(s.rows, func(a, b sampledRow) int { return cmp.Compare(a.position, b.position) })
		s.mixed = false
	}
	return buffer.Map(s.rows, func(row sampledRow) int64 { return row.position })
}

// bounds returns where a cell begins and ends. The end may have the flag binaryCell.
func (r *sampledRow) bounds(column int) (start, end uint32) {
	offsets := []byte(r.packed[4*column:][:8])
	return binary.LittleEndian.Uint32(offsets) &^ binaryCell, binary.LittleEndian.Uint32(offsets[4:])
}

// Cell returns a cell of a row, which is an index into Positions.
func (s *Sample) Cell(row, column int) string {
	start, end := s.rows[row].bounds(column)
	text := s.rows[row].packed[start : end&^binaryCell]
	if end&binaryCell == 0 {
		return text
	}
	var digits [32]byte
	return string(table.AppendNumber(digits[:0], math.Float64frombits(binary.LittleEndian.Uint64([]byte(text)))))
}

// Column returns the cells of a column in some rows, which are indexes into Positions.
func (s *Sample) Column(column int, rows []int, r cell.Reading) Cells {
	return ReadCells(buffer.Map(rows, func(row int) string { return s.Cell(row, column) }), r)
}

func (s *Sample) code(c *stats.Codec, columns int) {
	s.Positions()
	c.Counts(&s.Seen)
	stats.CodeList(c, &s.rows, func(row *sampledRow) {
		c.Counts(&row.position)
		row.packed = c.Text(row.packed)
		c.Require(row.isValid(columns))
	})
}

// isValid reports whether the offsets of a row from another node are within its text.
func (r *sampledRow) isValid(columns int) bool {
	if len(r.packed) < 4*(columns+1) {
		return false
	}
	for column := range columns {
		start, end := r.bounds(column)
		last := end &^ binaryCell
		if start > last || int(last) > len(r.packed) || end != last && last-start != 8 {
			return false
		}
	}
	return true
}

// Cells are the values of a column in some rows.
type Cells struct {
	Texts   []string  // a missing cell is empty
	Numbers []float64 // of numbers and datetimes, and otherwise nil; NaN is missing or unreadable
}

// ReadCells parses some cells. Datetimes become seconds since 1970.
func ReadCells(texts []string, r cell.Reading) Cells {
	c := Cells{Texts: texts}
	if !r.IsNumber() && !r.IsTime() {
		return c
	}
	var text []byte
	c.Numbers = buffer.Map(texts, func(s string) float64 {
		text = append(text[:0], s...)
		if r.IsTime() {
			if seconds, ok := r.Time(text); ok {
				return float64(seconds)
			}
		} else if x, ok := r.Number(text); ok {
			return x
		}
		return math.NaN()
	})
	return c
}

// Present returns the rows that have a value.
func (c *Cells) Present() (rows []int) {
	for row, text := range c.Texts {
		if text != "" && (c.Numbers == nil || !math.IsNaN(c.Numbers[row])) {
			rows = append(rows, row)
		}
	}
	return rows
}
