package columnar

import (
	"encoding/binary"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/rows/table"
)

// valueAccessors give access to the values of a vector, whatever their type. text is always set,
// unless all cells are null. Numeric and timestamp columns also have number or time, for the values
// that fit.
type valueAccessors struct {
	number func(i int) (v float64, fits bool)
	text   func(dst []byte, i int) []byte // appends value i as text
	size   func(i int) int                // bytes that text appends, at most
	time   func(i int) (ns int64, fits bool)

	// The following are optional fast paths for common types, which avoid a call per cell. numbers fills dst with the
	// cursor's next values, and is set only if all values fit a float64. If offsets is set, text i is
	// bytes[offsets[i]:offsets[i+1]].
	numbers func(dst []float64, c *columnCursor)
	bytes   []byte
	offsets []uint32
	longest int  // the length of the longest text in bytes
	uniform bool // all texts have that length
}

// cellVector holds consecutive cells of one column: an Arrow array or a Parquet page. Cell i has
// the value index[i], or is null if that is negative.
type cellVector struct {
	rows       int
	index      []int32 // nil: cell i has value i
	values     valueAccessors
	dictionary bool // there is an index, and cells share values
}

// at returns the position of a cell's value, or a negative number.
func (v *cellVector) at(i int) int {
	if v.index == nil {
		return i
	}
	return int(v.index[i])
}

// columnCursor is the read position within a column.
type columnCursor struct {
	vector cellVector
	first  int // the current row's cell within vector
	skip   int // how many more rows to return without trying dictionary encoding

	element []byte // scratch for appendJSON
}

func (c *columnCursor) left() int { return c.vector.rows - c.first }

// fit returns how many of the next rows keep a column of text within maxText, at
// least one.
func (c *columnCursor) fit(rows int, kind table.Kind) int {
	if v := &c.vector.values; kind != table.Text || v.offsets != nil && rows*v.longest <= maxText {
		return rows
	}
	total := 0
	for i := range rows {
		if at := c.vector.at(c.first + i); at >= 0 {
			total += c.vector.values.size(at)
		}
		if total > maxText && i > 0 {
			return i
		}
	}
	return rows
}

// allNumbers reports whether the values of the next rows of a numeric column all fit a float64.
func (c *columnCursor) allNumbers(rows int) bool {
	v := &c.vector
	for i := 0; i < rows && v.values.numbers == nil; i++ {
		if at := v.at(c.first + i); at >= 0 {
			if _, fits := v.values.number(at); !fits {
				return false
			}
		}
	}
	return true
}

// fill sets dst to the cursor's next rows. The column becomes Text if a value does not fit the requested kind. fill
// returns -1, or the row at which the column's text would exceed 4 GiB.
func (c *columnCursor) fill(dst *table.Column, rows int, kind table.Kind) int {
	dst.Kind = kind
	dst.Text, dst.Start, dst.End = dst.Text[:0], dst.Start[:0], dst.End[:0]
	dst.Numbers, dst.Times = dst.Numbers[:0], dst.Times[:0]
	c.missing(dst, rows)
	switch kind {
	case table.Number:
		dst.Numbers = slices.Grow(dst.Numbers, rows)[:rows]
		if numbers := c.vector.values.numbers; numbers != nil {
			numbers(dst.Numbers, c)
			return -1
		}
		if convert(c, dst.Numbers, c.vector.values.number) {
			return -1
		}
	case table.Time:
		dst.Times = slices.Grow(dst.Times, rows)[:rows]
		if convert(c, dst.Times, c.vector.values.time) {
			return -1
		}
	}
	dst.Kind = table.Text
	if v := &c.vector.values; v.offsets != nil && rows*v.longest <= maxText {
		c.fillTexts(dst, rows)
		return -1
	}
	for i := range rows {
		dst.Start = append(dst.Start, uint32(len(dst.Text)))
		if at := c.vector.at(c.first + i); at >= 0 {
			dst.Text = c.vector.values.text(dst.Text, at)
		}
		if len(dst.Text) > math.MaxUint32 {
			return i
		}
		dst.End = append(dst.End, uint32(len(dst.Text)))
	}
	return -1
}

// short is how many bytes copyShort copies.
const short = 16

// copyShort copies exactly 16 bytes. For short strings that is faster than the built-in copy, which calls memmove.
func copyShort(dst, src []byte) {
	low, high := binary.LittleEndian.Uint64(src), binary.LittleEndian.Uint64(src[8:])
	binary.LittleEndian.PutUint64(dst, low)
	binary.LittleEndian.PutUint64(dst[8:], high)
}

// fillTexts is fill for texts that have offsets.
func (c *columnCursor) fillTexts(dst *table.Column, rows int) {
	bytes, offsets := c.vector.values.bytes, c.vector.values.offsets
	starts, ends := slices.Grow(dst.Start, rows)[:rows], slices.Grow(dst.End, rows)[:rows]
	dst.Start, dst.End = starts, ends
	if c.vector.index == nil {
		offsets = offsets[c.first:][:rows+1]
		for i := range starts {
			starts[i], ends[i] = offsets[i]-offsets[0], offsets[i+1]-offsets[0]
		}
		dst.Text = append(dst.Text, bytes[offsets[0]:offsets[rows]]...)
		return
	}
	var size int
	if v, index := &c.vector.values, c.vector.index[c.first:][:rows]; v.uniform {
		size = locateUniform(starts, ends, index, offsets[0], uint32(v.longest))
	} else {
		size = locateTexts(starts, ends, index, offsets)
	}
	dst.Text = slices.Grow(dst.Text, size+short)[:size+short]
	copyTexts(dst.Text, starts, ends, bytes)
	dst.Text = dst.Text[:size]
}

// locateTexts sets from to the source offset of each cell's text, and ends to its end offset once the texts are
// concatenated. It returns their total size. Locating and copying are separate loops, because short loops let the
// processor overlap more cache misses.
func locateTexts(from, ends []uint32, index []int32, offsets []uint32) int {
	from, ends = from[:len(index)], ends[:len(index)]
	size := uint32(0)
	for i, at := range index {
		first, next := offsets[max(at, 0)], offsets[max(at+1, 0)] // equal for a null, whose index is -1
		size += next - first
		from[i], ends[i] = first, size
	}
	return int(size)
}

// locateUniform is locateTexts for texts that all have the same length, as ids often do. It computes the offsets
// instead of loading them, which saves a cache miss per cell.
func locateUniform(from, ends []uint32, index []int32, first, width uint32) int {
	from, ends = from[:len(index)], ends[:len(index)]
	size := uint32(0)
	for i, at := range index {
		there := ^uint32(at >> 31)
		size += width & there
		from[i], ends[i] = first+uint32(at)*width&there, size
	}
	return int(size)
}

// copyTexts concatenates the texts that locateTexts has found into dst, and changes starts from source offsets to
// offsets in dst. dst must have 16 spare bytes at its end, for copyShort.
func copyTexts(dst []byte, starts, ends []uint32, src []byte) {
	start := 0
	for i, end := range ends[:len(starts)] {
		if from := int(starts[i]); int(end)-start <= short && from+short <= len(src) {
			copyShort(dst[start:start+short], src[from:from+short])
		} else {
			copy(dst[start:end], src[from:])
		}
		starts[i], start = uint32(start), int(end)
	}
}

// missing sets dst.Missing, to nil if no cell is missing.
func (c *columnCursor) missing(dst *table.Column, rows int) {
	mask := dst.Missing[:0]
	dst.Missing = nil
	if c.vector.index == nil {
		return
	}
	index := c.vector.index[c.first:][:rows]
	var signs int32
	for _, at := range index {
		signs |= at
	}
	if signs >= 0 {
		return
	}
	mask = slices.Grow(mask, rows)[:rows]
	for i, at := range index {
		mask[i] = at < 0
	}
	dst.Missing = mask
}

// gather sets dst to the values of the cursor's next cells, with 0 for nulls.
func gather[T number](dst []float64, c *columnCursor, values []T) {
	if singles, ok := any(values).([]float32); ok && c.vector.index == nil {
		linalg.AppendDoubles(dst[:0], singles[c.first:][:len(dst)])
		return
	}
	if c.vector.index == nil {
		for i, x := range values[c.first:][:len(dst)] {
			dst[i] = float64(x)
		}
		return
	}
	if len(values) == 0 {
		clear(dst)
		return
	}
	for i, at := range c.vector.index[c.first:][:len(dst)] {
		null := at >> 31 // all ones or zeros: a branch would be mispredicted
		dst[i] = math.Float64frombits(math.Float64bits(float64(values[at&^null])) &^ uint64(null))
	}
}

// convert sets dst to the values of the cursor's next cells, with 0 for nulls, and reports whether all fit the type T.
func convert[T float64 | int64](c *columnCursor, dst []T, value func(int) (T, bool)) bool {
	for i := range dst {
		at := c.vector.at(c.first + i)
		if at < 0 {
			dst[i] = 0
			continue
		}
		v, fits := value(at)
		if !fits {
			return false
		}
		dst[i] = v
	}
	return true
}
