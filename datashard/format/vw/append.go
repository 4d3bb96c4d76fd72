package vw

import (
	"strconv"

	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// Append appends one row to dst as a line of vw text: the label, the importance
// unless it is 1, and the features in the default namespace, values that are 1
// left out. The columns are written as numbers, which a Parser of enough
// bits reads as the same columns.
func Append(dst []byte, rows *batch.CSR, row int) []byte {
	dst = decimal.AppendFloat32(dst, rows.Labels[row])
	if rows.Weights != nil && rows.Weights[row] != 1 {
		dst = decimal.AppendFloat32(append(dst, ' '), rows.Weights[row])
	}
	dst = append(dst, ' ', '|')
	for i := rows.Offsets[row]; i < rows.Offsets[row+1]; i++ {
		dst = strconv.AppendUint(append(dst, ' '), uint64(rows.Columns[i]), 10)
		if value := rows.Values[i]; value != 1 {
			dst = decimal.AppendFloat32(append(dst, ':'), value)
		}
	}
	return append(dst, '\n')
}
