package coded

import (
	"slices"

	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/rows/batch"
)

// Expander turns rows of a block into sparse rows. The zero value is ready.
type Expander struct {
	// A tile of rows is filled one field at a time. Each row has room for a nonzero of every field.
	columns []uint32
	values  []float32
	ends    []int // of each row's nonzeros so far
	sorter  batch.RowSorter

	// picked has the rows of Pick, whose fields are in the other two.
	picked       Block
	pickedValues []float32
	pickedCodes  []uint16
}

// tileCells is the size of a tile that stays in the processor's first cache.
const tileCells = 2048

// Expand sets dst to the rows of a block from first up to end. dst reuses its memory, and shares none with the block.
func (x *Expander) Expand(dst *batch.CSR, b *Block, first, end int) {
	dst.Reset()
	dst.FirstRow, dst.Labels = b.FirstRow+int64(first), append(dst.Labels, b.Labels[first:end]...)
	dst.Weights, dst.Exposure = part(b.Weights, first, end), part(b.Exposure, first, end)
	dst.Folds = part(b.Folds, first, end)
	dst.Offsets = append(slices.Grow(dst.Offsets, end-first+1), 0)
	if b.isMatrix() {
		x.expandMatrix(dst, b, first, end)
		return
	}
	ordered, width := b.isOrdered(), len(b.Fields)|1
	for first < end {
		x.fillTile(b, first, min(end-first, max(16, tileCells/width)), width)
		for i, to := range x.ends {
			columns, values := x.columns[i*width:to], x.values[i*width:to]
			if !ordered {
				n, _ := x.sorter.Sort(columns, values)
				columns, values = columns[:n], values[:n]
			}
			dst.Columns, dst.Values = append(dst.Columns, columns...), append(dst.Values, values...)
			if lo, hi := b.Offsets[first+i], b.Offsets[first+i+1]; lo < hi {
				dst.Columns, dst.Values = append(dst.Columns, b.Columns[lo:hi]...), append(dst.Values, b.Values[lo:hi]...)
			}
			dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
		}
		first += len(x.ends)
	}
}

// Pick sets dst to the nonzeros that the fields of a block give some ascending rows. That is much faster than to expand
// these one by one, since it goes through each field only once.
func (x *Expander) Pick(dst *batch.CSR, b *Block, rows []int) {
	p := &x.picked
	p.Labels, p.Offsets = buffer.Gather(p.Labels, b.Labels, rows), emptyRows[:len(rows)+1]
	p.Fields = buffer.Resize(p.Fields, len(b.Fields))
	x.pickedValues = buffer.Resize(x.pickedValues, len(rows)*len(b.Fields))
	x.pickedCodes = buffer.Resize(x.pickedCodes, len(rows)*len(b.Fields))
	for i := range b.Fields {
		f, codes := &b.Fields[i], x.pickedCodes[i*len(rows):][:len(rows)]
		if f.IsDense() {
			p.Fields[i] = Field{Columns: f.Columns, Values: buffer.Gather(x.pickedValues[i*len(rows):], f.Values, rows)}
			continue
		}
		for at, row := range rows {
			codes[at] = f.codeOf(row)
		}
		p.Fields[i] = Field{Columns: f.Columns, Values: f.Values, Wide: codes}
	}
	x.Expand(dst, p, 0, len(rows))
}

// part returns a copy of a part of an optional slice.
func part[T any](s []T, first, end int) []T {
	if s == nil {
		return nil
	}
	return slices.Clone(s[first:end])
}

// isOrdered reports whether each field's columns come before those of the next. With feature hashing they do not.
func (b *Block) isOrdered() bool {
	for i := 1; i < len(b.Fields); i++ {
		if before := b.Fields[i-1].Columns; before[len(before)-1] >= b.Fields[i].Columns[0] {
			return false
		}
	}
	return true
}

// isMatrix reports whether a block has nothing but a dense field for each of the first columns.
func (b *Block) isMatrix() bool {
	for i := range b.Fields {
		if f := &b.Fields[i]; !f.IsDense() || int(f.Columns[0]) != i {
			return false
		}
	}
	return len(b.Fields) > 0 && len(b.Columns) == 0
}

// expandMatrix appends the nonzeros and offsets of some rows of such a block, which only have to be transposed.
func (x *Expander) expandMatrix(dst *batch.CSR, b *Block, first, end int) {
	const tileRows = 80 // a power of two would put a row's values into the same cache sets
	width := len(b.Fields)
	x.values = buffer.Resize(x.values, 2*tileRows*width)
	byColumn, byRow := x.values[:tileRows*width], x.values[tileRows*width:]
	for ; first < end; first += tileRows {
		n := min(tileRows, end-first)
		for j := range b.Fields {
			copy(byColumn[j*tileRows:], b.Fields[j].Values[first:][:n])
		}
		gemm.Transpose(byRow, width, byColumn, tileRows, width, n)
		for row := range slices.Chunk(byRow[:n*width], width) {
			dst.AppendDense(row)
		}
	}
}

// fillTile collects the nonzeros of n rows from first on. Those of row i begin at i*width.
func (x *Expander) fillTile(b *Block, first, n, width int) {
	x.columns, x.values = buffer.Resize(x.columns, n*width), buffer.Resize(x.values, n*width)
	x.ends = buffer.Resize(x.ends, n)
	for i := range x.ends {
		x.ends[i] = i * width
	}
	for i := range b.Fields {
		switch f := &b.Fields[i]; {
		case f.IsDense():
			x.addDense(f.Columns[0], f.Values[first:][:n])
		case f.Rows != nil:
			for at := f.listedFrom(first); at < len(f.Rows) && int(f.Rows[at]) < first+n; at++ {
				addCodes(x, f, f.Wide[at:at+1], x.ends[int(f.Rows[at])-first:])
			}
		case f.Narrow != nil:
			addCodes(x, f, f.Narrow[first:][:n], x.ends)
		default:
			addCodes(x, f, f.Wide[first:][:n], x.ends)
		}
	}
}

func (x *Expander) addDense(column uint32, values []float32) {
	for i, at := range x.ends[:len(values)] {
		x.columns[at], x.values[at] = column, values[i]
		if values[i] != 0 {
			at++
		}
		x.ends[i] = at
	}
}

// addCodes appends the entries of some codes to the rows with the given ends. To avoid a branch, a row without a nonzero
// gets the last entry, but keeps its end.
func addCodes[C uint8 | uint16](x *Expander, f *Field, codes []C, ends []int) {
	columns, values, last := x.columns, x.values[:len(x.columns)], len(f.Columns)-1
	for i, at := range ends[:len(codes)] {
		absent := int(uint(last-int(codes[i])) >> 63)
		code := int(codes[i]) - absent
		columns[at], values[at], ends[i] = f.Columns[code], f.Value(code), at+1-absent
	}
}
