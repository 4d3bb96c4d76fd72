package feature

import (
	"parley/internal/param"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// ApplySparse transforms sparse rows in place: it weights term counts, scales values and hashes columns. It adds rows
// whose label is not allowed to bad, and empties all bad rows.
func (a *Applier) ApplySparse(rows *batch.CSR, bad *table.BadRows) {
	r := a.binding.Config
	write, begin := uint32(0), uint32(0)
	for row := range rows.Rows() {
		end := rows.Offsets[row+1]
		columns, values := rows.Columns[begin:end], rows.Values[begin:end]
		begin = end
		if !bad.Has(row) {
			if reason := r.NotAllowed(rows.Labels[row]); reason != "" {
				bad.Mark(row, BadLabelCode, reason)
			}
		}
		if bad.Has(row) {
			columns, values = nil, nil
		}
		columns, values = a.transformRow(columns, values)
		copy(rows.Columns[write:], columns)
		copy(rows.Values[write:], values)
		write += uint32(len(columns))
		rows.Offsets[row+1] = write
	}
	rows.Columns, rows.Values = rows.Columns[:write], rows.Values[:write]
}

// transformRow transforms the nonzeros of one row in place.
func (a *Applier) transformRow(columns []uint32, values []float32) ([]uint32, []float32) {
	r := &a.t.def.Config
	if a.encoder != nil {
		columns, values = a.encoder.Weigh(columns, values)
	}
	if scale := float32(r.Scale); scale != 1 {
		for i := range values {
			values[i] *= scale
		}
	}
	if r.HashBits > 0 {
		for i, column := range columns {
			columns[i] = hashed(uint64(column), r.HashBits)
		}
		n, _ := a.sorter.Sort(columns, values)
		columns, values = columns[:n], values[:n]
	}
	return columns, values
}

// hashed returns the hashed column of a feature id: the upper bits of the
// finalizer of MurmurHash3.
func hashed(id uint64, bits int) uint32 {
	id ^= id >> 33
	id *= 0xFF51AFD7ED558CCD
	id ^= id >> 33
	id *= 0xC4CEB9FE1A85EC53
	id ^= id >> 33
	return param.HashedColumn(uint32(id >> (64 - bits)))
}
