package inmemory

import (
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// ReadDense returns the features of a matrix of so many rows, which are stored one after the other. The caller has
// checked that the values are finite.
func (r *Reader) ReadDense(values []float32, rows int) (*batch.CSR, error) {
	if rows <= 0 || len(values) == 0 || len(values)%rows != 0 {
		return nil, errNeedsLoader
	}
	r.features.Reset()
	r.features.Reserve(rows, len(values))
	for row := range slices.Chunk(values, len(values)/rows) {
		r.features.AppendDense(row)
	}
	return r.applyToMatrix(&r.features)
}

// ReadSparse returns the features of a matrix in compressed sparse row form, whose memory it changes and shares. The
// caller has checked that the values are finite.
func (r *Reader) ReadSparse(offsets, columns []uint32, values []float32) (*batch.CSR, error) {
	if len(offsets) == 0 || offsets[0] != 0 || !slices.IsSorted(offsets) || len(columns) != len(values) ||
		int(offsets[len(offsets)-1]) != len(values) {
		return nil, errNeedsLoader
	}
	for i := range len(offsets) - 1 {
		if !linalg.Ascending(columns[offsets[i]:offsets[i+1]]) {
			return nil, errNeedsLoader
		}
	}
	return r.applyToMatrix(&batch.CSR{Offsets: offsets, Columns: columns, Values: values})
}

// applyToMatrix gives labels of 0 to the rows of a matrix, and turns them into features in place.
func (r *Reader) applyToMatrix(rows *batch.CSR) (*batch.CSR, error) {
	if err := r.bind(columnar.Schema{Sparse: true}); err != nil {
		return nil, err
	}
	r.features.Labels = buffer.Resize(r.features.Labels, len(rows.Offsets)-1)
	rows.Labels = r.features.Labels
	clear(rows.Labels)
	var bad table.BadRows
	if r.applier != nil {
		r.applier.ApplySparse(rows, &bad)
	}
	if len(bad) > 0 {
		return nil, errNeedsLoader
	}
	return rows, nil
}
