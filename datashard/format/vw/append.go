package vw

import (
	"strconv"

	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// Append appends one row to dst as a line of vw text: the label, the importance weight unless it is 1, and the features
// in the default namespace. A value of 1 is implied, and so not written. Features are named by their column numbers,
// which a Parser with enough bits maps to the same columns.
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
