package selfcheck

import (
	"parley/internal/feature"
	"parley/internal/rows/batch"
)

// RowHasher returns the function that hashes rows for the sketch of a model's training rows, which OfHoldout has made.
// t and columns describe the model's features, and t may be nil. The function leaves out rows of weight 0, and is safe
// for concurrent use.
func RowHasher(t *feature.Transform, columns int64) func(*batch.CSR) []uint32 {
	names := columnNames(t, columns)
	return func(rows *batch.CSR) []uint32 { return rowHashes(rows, names) }
}
