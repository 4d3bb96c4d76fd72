// Package coded holds the model rows of a large table by feature, in about a quarter of the memory that sparse rows
// take (docs/adr/0059-coded-blocks.md). Package feature fills a Builder, which makes a Block. Full-batch methods
// multiply with a Block as it is (Multiplier), or expand it into sparse rows.
//
// A Block depends only on its rows' columns and values, and not on how the files encoded or divided them. So neither
// does the rounding of a sum over it.
//
// coded.go has the layout of a Block, multiply.go the products for one output, and matrix.go those for many classes.
//
// A Block is not modified once it is built, so goroutines may share it. The other types are not safe for concurrent use.
package coded

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/storage/rowstore"
)

// MaxRows is the most rows that a block with fields has, so that a code or a row number fits into two bytes.
const MaxRows = 1 << 16

// Block has consecutive rows. The nonzeros of a row are those that each field gives it, and those in the CSR.
type Block struct {
	// CSR has the labels, weights and folds. Beside fields its only nonzeros are those of data.offset. Text and sparse
	// input have no fields, and all their nonzeros here.
	batch.CSR
	Fields []Field
}

// Field gives each row of a block at most one nonzero. A feature has one field, or two with its missing indicator, or
// none if it is 0 in all rows of the block.
//
// A coded field has a dictionary of entries, which are pairs of a column and a value, in the order of their columns.
// Each row has the code of an entry, or the code len(Columns) if it has no nonzero. A dense field has a single column,
// and a value for each row.
type Field struct {
	Columns []uint32
	Values  []float32 // of each entry, or nil if all are 1; in a dense field, of each row
	// A coded field has its codes in one of these, and a dense field has neither.
	Narrow []uint8
	Wide   []uint16
	// Rows is set if few rows have a nonzero. It lists them in order, and Wide has only their codes.
	Rows []uint16
}

// IsDense reports whether the field has a value for each row, instead of a code.
func (f *Field) IsDense() bool { return f.Narrow == nil && f.Wide == nil }

// Value returns the value of an entry.
func (f *Field) Value(code int) float32 {
	if f.Values == nil {
		return 1
	}
	return f.Values[code]
}

// Lookup sets dst[i] to table[code of row first+i] for a coded field. table has an element for each entry, and one more
// for the rows without a nonzero.
func Lookup[T any](dst []T, f *Field, first int, table []T) {
	switch {
	case f.Rows != nil:
		buffer.Fill(dst, table[len(f.Columns)])
		for at := f.listedFrom(first); at < len(f.Rows) && int(f.Rows[at]) < first+len(dst); at++ {
			dst[int(f.Rows[at])-first] = table[f.Wide[at]]
		}
	case f.Narrow != nil:
		for i, code := range f.Narrow[first:][:len(dst)] {
			dst[i] = table[code]
		}
	default:
		for i, code := range f.Wide[first:][:len(dst)] {
			dst[i] = table[code]
		}
	}
}

// codeOf returns the code of a row in a coded field.
func (f *Field) codeOf(row int) uint16 {
	switch {
	case f.Narrow != nil:
		return uint16(f.Narrow[row])
	case f.Rows == nil:
		return f.Wide[row]
	}
	if at, listed := slices.BinarySearch(f.Rows, uint16(row)); listed {
		return f.Wide[at]
	}
	return uint16(len(f.Columns))
}

// listedFrom returns the position in f.Rows of the first row that is not before the given one.
func (f *Field) listedFrom(row int) int {
	at, _ := slices.BinarySearch(f.Rows, uint16(row))
	return at
}

// emptyRows are the offsets of all blocks whose CSR has no nonzeros.
var emptyRows [MaxRows + 1]uint32

// Code implements rowstore.Value.
func (b *Block) Code(c *rowstore.Codec) {
	c.Int(&b.FirstRow)
	rowstore.Array(c, &b.Labels)
	rowstore.Array(c, &b.Weights)
	rowstore.Array(c, &b.Exposure)
	rowstore.Array(c, &b.Folds)
	rowstore.Array(c, &b.Groups)
	rowstore.Array(c, &b.Names)
	rowstore.Array(c, &b.Columns)
	rowstore.Array(c, &b.Values)
	if len(b.Columns) > 0 {
		rowstore.Array(c, &b.Offsets)
	} else if c.Decoding() {
		b.Offsets = emptyRows[: b.Rows()+1 : b.Rows()+1]
	}
	rowstore.List(c, &b.Fields, func(c *rowstore.Codec, f *Field) {
		rowstore.Array(c, &f.Columns)
		rowstore.Array(c, &f.Values)
		rowstore.Array(c, &f.Narrow)
		rowstore.Array(c, &f.Wide)
		rowstore.Array(c, &f.Rows)
	})
}

// AppendColumns appends the columns of all entries of the fields, and then those of the CSR.
func (b *Block) AppendColumns(dst []uint32) []uint32 {
	for i := range b.Fields {
		dst = append(dst, b.Fields[i].Columns...)
	}
	return append(dst, b.Columns...)
}

// WithColumns returns a block that has other columns, given in the order of AppendColumns, and shares all else with b.
func (b *Block) WithColumns(columns []uint32) *Block {
	out := &Block{CSR: b.CSR, Fields: slices.Clone(b.Fields)}
	for i := range out.Fields {
		f := &out.Fields[i]
		f.Columns, columns = columns[:len(f.Columns)], columns[len(f.Columns):]
	}
	out.Columns = columns
	return out
}
