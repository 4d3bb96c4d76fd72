package feature

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// noColumn is the column of a row without a nonzero in a slot.
const noColumn = uint32(coded.NoColumn)

// slotMatrix holds the nonzeros that the features give the rows of a batch, before they are assembled into sparse rows.
// A slot is an array with at most one (column, value) pair per row. Each feature fills one slot, and its missing
// indicator, if it has one, the next.
type slotMatrix struct {
	first        []int // slot of each feature
	slots        int
	rows, stride int
	columns      []uint32  // indexed by slot*stride + row
	values       []float32 // likewise; 1 unless a feature sets them
}

func (m *slotMatrix) layOut(features []State) {
	for i := range features {
		m.first = append(m.first, m.slots)
		m.slots += 1 + int(bit(features[i].Indicator))
	}
}

// resize makes room for a batch. Slots are an odd number of cache lines apart, or else the entries of
// one row would evict each other from the cache.
func (m *slotMatrix) resize(rows int) {
	const line = 16
	m.rows = rows
	if rows <= m.stride {
		return
	}
	m.stride = rows
	if rows > line {
		m.stride = ((rows+line-1)/line | 1) * line
	}
	m.columns = make([]uint32, m.slots*m.stride, m.slots*m.stride+tileRows)
	m.values = slices.Repeat([]float32{1}, m.slots*m.stride)
}

func (m *slotMatrix) slot(s int) (columns []uint32, values []float32) {
	return m.columns[s*m.stride:][:m.rows], m.values[s*m.stride:][:m.rows]
}

// appendTile appends the rows from first on that have only the nonzeros of their slots, and none if they are bad.
func (m *slotMatrix) appendTile(dst *batch.CSR, first int, bad []bool) {
	begin, size := len(dst.Columns), len(bad)*m.slots
	columns := slices.Grow(dst.Columns, size)[:begin+size]
	values := slices.Grow(dst.Values, size)[:begin+size]
	from := buffer.View[float32](m.columns[first:])
	gemm.Transpose(buffer.View[float32](columns[begin:]), m.slots, from, m.stride, m.slots, len(bad))
	gemm.Transpose(values[begin:], m.slots, m.values[first:], m.stride, m.slots, len(bad))
	hasGaps := linalg.LargestColumn(columns[begin:]) == noColumn || slices.Contains(bad, true)
	end := begin
	for row, isBad := range bad {
		switch at := begin + row*m.slots; {
		case !hasGaps:
			end += m.slots
		case !isBad:
			end += linalg.Compact(columns[end:], values[end:], columns[at:at+m.slots], values[at:at+m.slots])
		}
		dst.Offsets = append(dst.Offsets, uint32(end))
	}
	dst.Columns, dst.Values = columns[:end], values[:end]
}

// copyRow writes the nonzeros of a row in the order of the slots, and returns their number. There must be
// room for one of each slot.
func (m *slotMatrix) copyRow(columns []uint32, values []float32, row int) (n int) {
	from := m.columns
	fromValues := m.values[:len(m.columns)]
	stride := m.stride
	for at := row; at < len(from); at += stride {
		columns[n], values[n] = from[at], fromValues[at]
		n += int(bit(from[at] != noColumn))
	}
	return n
}

// assemble appends the nonzeros of all rows.
func (a *Applier) assemble(dst *batch.CSR, in *Parser) {
	if len(dst.Offsets) == 0 {
		dst.Offsets = append(dst.Offsets, 0)
	}
	if a.hasOnlySlots() && hasTileKernels() {
		for first := 0; first < len(in.Bad); first += tileRows {
			a.slots.appendTile(dst, first, in.Bad[first:min(first+tileRows, len(in.Bad))])
		}
		return
	}
	tiled := a.tiles != nil && in.Batch.Rows >= tileRows/4
	for row, bad := range in.Bad {
		if tiled && row%tileRows == 0 {
			a.tiles.sort(&a.slots, row)
		}
		if !bad {
			a.appendRow(dst, in, row, tiled)
			if a.binding.OffsetAt >= 0 {
				a.appendOffset(dst, in, row)
			}
		}
		dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
	}
}

// hasOnlySlots reports whether a row is just the nonzeros of its slots, in their order.
func (a *Applier) hasOnlySlots() bool {
	return a.slots.slots > 0 && a.encoder == nil && a.hashes == nil && a.t.layout.averaged == nil &&
		a.binding.OffsetAt < 0
}

func (a *Applier) appendRow(dst *batch.CSR, in *Parser, row int, tiled bool) {
	m, begin := &a.slots, len(dst.Columns)
	if room := min(cap(dst.Columns), cap(dst.Values)) - begin; room < m.slots {
		dst.Columns, dst.Values = slices.Grow(dst.Columns, m.slots), slices.Grow(dst.Values, m.slots)
	}
	columns, values := dst.Columns[begin:begin+m.slots], dst.Values[begin:begin+m.slots]
	n, sorted := 0, false
	if tiled {
		n, sorted = a.tiles.copyRow(m, columns, values, row)
	}
	if !sorted {
		n = m.copyRow(columns, values, row)
	}
	dst.Columns, dst.Values = dst.Columns[:begin+n], dst.Values[:begin+n]
	if a.encoder != nil {
		dst.Columns, dst.Values = a.encoder.AppendFields(dst.Columns, dst.Values, a.binding.Documents.Of(in, row))
		for i := begin + n; a.t.layout.firstTerm > 0 && i < len(dst.Columns); i++ {
			dst.Columns[i] += a.t.layout.firstTerm
		}
	}
	averaged := a.t.layout.averaged != nil && a.appendAverages(dst, in, row)
	if averaged || a.hashes != nil && !sorted {
		n, _ = a.sorter.Sort(dst.Columns[begin:], dst.Values[begin:])
		dst.Columns, dst.Values = dst.Columns[:begin+n], dst.Values[:begin+n]
	}
}

// appendOffset appends data.offset to a row as its last column, even if it is 0. See scaling.RowOffset.
func (a *Applier) appendOffset(dst *batch.CSR, in *Parser, row int) {
	column := uint32(a.t.layout.columns - 1)
	vacateColumn(dst, column)
	dst.Columns = append(dst.Columns, column)
	dst.Values = append(dst.Values, float32(in.Numbers(a.binding.OffsetAt).Values[row]))
}

// vacateColumn frees the model's last column for data.offset in the row that is being appended to dst, by moving a
// value there to the column before. This is needed with 32 hash bits, where the hashed features can take every column.
func vacateColumn(dst *batch.CSR, column uint32) {
	first, last := int(dst.Offsets[len(dst.Offsets)-1]), len(dst.Columns)-1
	if last < first || dst.Columns[last] != column {
		return
	}
	dst.Columns[last]--
	if last > first && dst.Columns[last-1] == column-1 {
		dst.Values[last-1] += dst.Values[last]
		dst.Columns, dst.Values = dst.Columns[:last], dst.Values[:last]
	}
}

// offsetName is the name of the offset's column among those of the model.
func (r *Config) offsetName() string { return r.Offset + " (offset)" }
