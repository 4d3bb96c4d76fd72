package libsvm

import (
	"strconv"

	"parley/internal/parse/decimal"
	"parley/internal/rows/batch"
)

// Append appends row i of rows as a line; weights and exposures are not part of
// the format. What it writes reads back as the same bits.
func Append(dst []byte, rows *batch.CSR, i int, base Base) []byte {
	dst = decimal.AppendFloat32(dst, rows.Labels[i])
	for j := rows.Offsets[i]; j < rows.Offsets[i+1]; j++ {
		dst = append(dst, ' ')
		dst = strconv.AppendUint(dst, uint64(rows.Columns[j])+uint64(base), 10)
		dst = append(dst, ':')
		dst = decimal.AppendFloat32(dst, rows.Values[j])
	}
	return append(dst, '\n')
}
