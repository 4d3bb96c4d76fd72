package feature

import "parley/internal/batch"

// appendOffset appends data.offset to a row as its last column, even if it is 0. See scaling.RowOffset.
func (a *Applier) appendOffset(dst *batch.CSR, in *batchParser, row int) {
	column := uint32(a.t.columns - 1)
	vacateColumn(dst, column)
	dst.Columns = append(dst.Columns, column)
	dst.Values = append(dst.Values, float32(in.number(a.binding.offset).values[row]))
}

// vacateColumn moves what the unfinished row of dst has in the last column to the column before. With 32 hash bits there
// is no column behind the hashed ones, so the offset takes the last of these.
func vacateColumn(dst *batch.CSR, column uint32) {
	first, last := int(dst.Offsets[len(dst.Offsets)-1]), len(dst.Columns)-1
	if last < first || dst.Columns[last] != column {
		return
	}
	if dst.Columns[last]--; last > first && dst.Columns[last-1] == column-1 {
		dst.Values[last-1] += dst.Values[last]
		dst.Columns, dst.Values = dst.Columns[:last], dst.Values[:last]
	}
}

// offsetName is the name of the offset's column among those of the model.
func (r *featureConfig) offsetName() string { return r.Offset + " (offset)" }
