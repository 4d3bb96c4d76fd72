package libsvm

import (
	"fmt"
	"math"

	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// AppendRow appends a row that a typed file stores as numbers, exactly as Parse would append its line. The columns
// ascend from 0, and the file gives column c the id c+base. dst must have its first offset.
func (p *Parser) AppendRow(dst *batch.CSR, bad *table.BadRows, label float32, columns []uint32, values []float32, base Base) {
	if p.HashBits > 0 {
		p.order = p.order[:0]
		for i, column := range columns {
			p.order = append(p.order, p.hashedColumn(uint64(column)+uint64(base))<<32|uint64(math.Float32bits(values[i])))
		}
		p.sorter.Append(dst, p.order, p.HashBits)
	} else if reason := p.appendFeatures(dst, columns, values, base); reason != "" {
		bad.Mark(dst.Rows(), "feature", reason)
		label = 0
	}
	dst.Labels = append(dst.Labels, label)
	dst.Offsets = append(dst.Offsets, uint32(len(dst.Columns)))
}

// appendFeatures appends the nonzeros of a row without hashing, or returns why the row is bad.
func (p *Parser) appendFeatures(dst *batch.CSR, columns []uint32, values []float32, base Base) (reason string) {
	if len(columns) == 0 {
		return ""
	}
	explain := func(i int) string {
		_, reason := p.explainFeature(fmt.Sprintf("%d:%g", uint64(columns[i])+uint64(base), values[i]), nil)
		return reason
	}
	if base < p.Base && columns[0] == 0 {
		if !p.SkipsZero {
			return explain(0)
		}
		return p.appendFeatures(dst, columns[1:], values[1:], base)
	}
	if last := len(columns) - 1; uint64(columns[last])+uint64(base) > MaxID {
		return explain(last)
	}
	first := len(dst.Columns)
	dst.Columns = append(dst.Columns, columns...)
	dst.Values = append(dst.Values, values...)
	if base != p.Base {
		for i := range dst.Columns[first:] {
			dst.Columns[first+i] += uint32(base - p.Base)
		}
	}
	return ""
}
