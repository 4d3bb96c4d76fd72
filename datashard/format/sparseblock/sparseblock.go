// Package sparseblock stores the sparse rows of typed files and of matrices in the blocks of package table, so that they
// are indexed, cached and sent to other trainers like the rows of any typed file. Package rowindex writes the blocks
// with an Encoder, and datashard reads them with a Decoder. Only one goroutine at a time may use either.
package sparseblock

import (
	"errors"
	"slices"

	"parley/datashard/format/libsvm"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// These are the columns of a block. The kept cells of a file with wide vectors follow them.
const (
	labelColumn  = iota // the label before it is rounded to float32
	weightColumn        // 1 if the file has no weights
	// indexColumn has the memory of a row's columns, which count from 0. If they are consecutive, as in a dense matrix,
	// it has only the first.
	indexColumn
	valueColumn // the memory of a row's values
	// Columns is the number of columns before the kept ones.
	Columns
)

// wordBytes is the size of an index and of a value.
const wordBytes = 4

// Encoder makes batches of cells out of sparse rows.
type Encoder struct {
	cells table.Batch
}

// Encode returns the cells of some rows, given their unrounded labels and their kept cells. The result shares the
// memory of the arguments, and is valid until the next call.
func (e *Encoder) Encode(rows *batch.CSR, labels []float64, kept []table.Column) *table.Batch {
	b := &e.cells
	b.Rows = rows.Rows()
	b.Float32 = true
	b.Columns = buffer.Resize(b.Columns, Columns+len(kept))
	b.Columns[labelColumn] = table.Column{Kind: table.Number, Numbers: labels}

	weights := buffer.Resize(b.Columns[weightColumn].Numbers, b.Rows)
	for i := range weights {
		weights[i] = batch.Weight(rows.Weights, i)
	}
	b.Columns[weightColumn] = table.Column{Kind: table.Number, Numbers: weights}

	starts := buffer.Resize(b.Columns[valueColumn].Start, b.Rows)
	valueEnds := buffer.Resize(b.Columns[valueColumn].End, b.Rows)
	indexEnds := buffer.Resize(b.Columns[indexColumn].End, b.Rows)
	for i := range b.Rows {
		lo, hi := rows.Offsets[i], rows.Offsets[i+1]
		starts[i] = wordBytes * lo
		valueEnds[i] = wordBytes * hi
		indexEnds[i] = wordBytes * hi
		if hi > lo && rows.Columns[hi-1]-rows.Columns[lo] == hi-1-lo {
			indexEnds[i] = wordBytes * (lo + 1)
		}
	}
	b.Columns[indexColumn] = table.Column{Binary: true, Text: buffer.View[byte](rows.Columns), Start: starts, End: indexEnds}
	b.Columns[valueColumn] = table.Column{Binary: true, Text: buffer.View[byte](rows.Values), Start: starts, End: valueEnds}

	for k := range kept {
		c := &b.Columns[Columns+k]
		c.Clear()
		c.Binary = true
		for i := range b.Rows {
			c.AddText(kept[k].AppendText(nil, i))
			c.Missing[i] = c.Start[i] == c.End[i]
		}
	}
	return b
}

// Decoder reads the sparse rows of blocks.
type Decoder struct {
	cells   table.Batch
	columns []uint32 // consecutive numbers, for the rows that store only their first column
}

var errMalformed = errors.New("a block of sparse rows is malformed")

// Read decodes the rows [from, to) of a block, for the other methods.
func (d *Decoder) Read(block []byte, from, to int) error {
	if err := d.cells.ReadBlock(block, []int{labelColumn, weightColumn, indexColumn, valueColumn}, from, to); err != nil {
		return err
	}
	for i, c := range d.cells.Columns {
		if isNumber := i < indexColumn; c.Codes != nil || isNumber && c.Kind != table.Number || !isNumber && c.Kind != table.Text {
			return errMalformed
		}
	}
	return nil
}

// Label returns the label of a row before it was rounded to float32.
func (d *Decoder) Label(row int) float64 { return d.cells.Columns[labelColumn].Numbers[row] }

// Row returns the nonzeros of a row, which are valid until the next call.
func (d *Decoder) Row(row int) (columns []uint32, values []float32) {
	columns = buffer.View[uint32](d.cells.Columns[indexColumn].Cell(row))
	values = buffer.View[float32](d.cells.Columns[valueColumn].Cell(row))
	if len(columns) == len(values) {
		return columns, values
	}
	if len(columns) == 0 {
		return nil, nil
	}
	if len(d.columns) < len(values) || d.columns[0] != columns[0] {
		d.columns = buffer.Resize(d.columns, max(1, len(values)))
		for i := range d.columns {
			d.columns[i] = columns[0] + uint32(i)
		}
	}
	return d.columns[:len(values)], values
}

// AppendRows appends the rows to dst, which has no weights yet. It treats their ids as p treats those of libsvm text.
// base is that of the ids in the file.
func (d *Decoder) AppendRows(dst *batch.CSR, bad *table.BadRows, p *libsvm.Parser, base libsvm.Base, weighted bool) {
	nonzeros := len(d.cells.Columns[valueColumn].Text) / wordBytes
	dst.Columns = slices.Grow(dst.Columns, nonzeros)
	dst.Values = slices.Grow(dst.Values, nonzeros)
	dst.Reserve(0, 0)
	for row := 0; row < d.cells.Rows; row++ {
		columns, values := d.Row(row)
		first := len(dst.Columns)
		p.AppendRow(dst, bad, float32(d.Label(row)), columns, values, base)
		// A row that p has taken whole shows what it would make of the following ones with the same columns.
		if p.HashBits == 0 && len(values) > 1 && len(dst.Columns)-first == len(values) {
			row += d.appendAlike(dst, row)
		}
	}
	if weighted {
		for _, w := range d.cells.Columns[weightColumn].Numbers {
			dst.Weights = append(dst.Weights, float32(w))
		}
	}
}

// appendAlike appends the rows after one that have the same consecutive columns, as all rows of a dense matrix do, and
// returns their number. That row is the last of dst.
func (d *Decoder) appendAlike(dst *batch.CSR, row int) (n int) {
	indices, values := &d.cells.Columns[indexColumn], &d.cells.Columns[valueColumn]
	if len(indices.Cell(row)) != wordBytes || len(values.Cell(row))%wordBytes != 0 {
		return 0
	}
	size := values.End[row] - values.Start[row]
	firstColumn := [wordBytes]byte(indices.Cell(row))
	isAlike := func(i int) bool {
		return indices.End[i]-indices.Start[i] == wordBytes && [wordBytes]byte(indices.Cell(i)) == firstColumn &&
			values.Start[i] == values.End[i-1] && values.End[i]-values.Start[i] == size
	}
	width := int(size / wordBytes)
	for i := row + 1; i < d.cells.Rows && isAlike(i); i++ {
		n++
		dst.Labels = append(dst.Labels, float32(d.Label(i)))
		dst.Offsets = append(dst.Offsets, uint32(len(dst.Values)+n*width))
	}
	dst.Values = append(dst.Values, buffer.View[float32](values.Text[values.End[row]:values.End[row+n]])...)
	for first := len(dst.Columns) - width; len(dst.Columns) < len(dst.Values); { // the copies double
		some := dst.Columns[first:]
		dst.Columns = append(dst.Columns, some[:min(len(some), len(dst.Values)-len(dst.Columns))]...)
	}
	return n
}
