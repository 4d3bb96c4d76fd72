package columnar

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg/buffer"
)

// ListKind says what the lists of a column hold. It is 0 for columns that File.ReadLists cannot read.
type ListKind uint8

// The kinds of lists.
const (
	NumberLists  ListKind = iota + 1
	SparkVectors          // they are read like NumberLists
	StringLists
	// NullLists have no type: pandas and Polars write the type null for a column without values, and for the elements of
	// lists that are all empty.
	NullLists

	// The elements of the fields of File.ReadJSONLists are appended in these forms.
	jsonNumbers
	jsonStrings
)

// HasNumbers reports whether the cells of such lists are read with Numbers.
func (k ListKind) HasNumbers() bool { return k == NumberLists || k == SparkVectors }

// ReadLists makes a field with a ListKind readable as a Text column, so that a list stays one cell while rows are
// filtered or deleted. Each string of a list is followed by a bar, and numbers are packed for Numbers.
func (f *File) ReadLists(field int) {
	if c := &f.schema.Fields[field]; c.Unsupported && c.List != 0 && !f.isList(field) {
		f.lists = append(f.lists, field)
	}
}

func (f *File) isList(field int) bool { return slices.Contains(f.lists, field) }

// Numbers returns the elements of a list of numbers, with NaN for nulls. They share the memory of the cell.
func Numbers(cell []byte) []float64 { return buffer.View[float64](cell) }

// nullElement has the bits of the NaN that stands for a null. No float32 is converted to it.
const nullElement = 0x7FF8_0000_0000_0001

// growNumbers extends a cell by n numbers, and returns these too.
func growNumbers(cell []byte, n int) ([]byte, []float64) {
	grown := slices.Grow(cell, 8*n)[:len(cell)+8*n]
	return grown, Numbers(grown[len(cell):])
}

// appendElements appends the cursor's next n cells, which are elements of a list, to the cell of that list.
func (c *columnCursor) appendElements(dst []byte, n int, kind ListKind) []byte {
	if kind >= jsonNumbers {
		return c.appendJSON(dst, n, kind)
	}
	v := &c.vector
	if !kind.HasNumbers() {
		for i := range n {
			if at := v.at(c.first + i); at >= 0 {
				dst = append(v.values.text(dst, at), '|')
			}
		}
		return dst
	}
	dst, numbers := growNumbers(dst, n)
	if v.index == nil && v.values.numbers != nil {
		v.values.numbers(numbers, c)
		return dst
	}
	for i := range numbers {
		numbers[i] = math.Float64frombits(nullElement)
		if at := v.at(c.first + i); at >= 0 {
			numbers[i], _ = v.values.number(at) // integers beyond 2^53 are rounded
		}
	}
	return dst
}

// listFunc appends the cell of the next list to dst.
type listFunc func(dst []byte) (cell []byte, null bool, err error)

// listCursor is a cursor over the lists of a row group or a record batch. It holds the cells of one batch at a time.
type listCursor struct {
	columnCursor
	next  listFunc
	end   int64 // the row after those in vector
	cells []byte
	ends  []int // cell i is cells[ends[i]:ends[i+1]]
}

// seek moves forward to one of so many rows of a file.
func (c *listCursor) seek(f *File, row, rows int64) (_ *columnCursor, err error) {
	for row >= c.end {
		index := c.vector.index[:0]
		c.cells, c.ends = c.cells[:0], append(c.ends[:0], 0)
		for ; c.end < rows && len(index) < cmp.Or(f.partRows, listRows) && len(c.cells) < 8*maxValues; c.end++ {
			at, null := len(index), false
			if c.cells, null, err = c.next(c.cells); err != nil {
				return nil, err
			}
			if null {
				at = -1
			}
			index, c.ends = append(index, int32(at)), append(c.ends, len(c.cells))
		}
		cell := func(i int) []byte { return c.cells[c.ends[i]:c.ends[i+1]] }
		c.vector = cellVector{rows: len(index), index: index, values: texts(cell)}
	}
	c.first = c.vector.rows - int(c.end-row)
	return &c.columnCursor, nil
}
