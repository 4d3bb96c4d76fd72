package inmemory

import (
	"slices"

	"parley/datashard/format/columnar"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// ReadDense reads a matrix of so many rows. They are stored one after the other, or with byColumns its columns are.
func (r *Reader) ReadDense(values []float32, rows int, byColumns bool, visit Visitor) error {
	if rows <= 0 || len(values) == 0 || len(values)%rows != 0 {
		return errNeedsLoader
	}
	width := len(values) / rows
	for first := 0; first < rows; first += blockRows(width) {
		n := min(blockRows(width), rows-first)
		block := values[first*width:][:n*width]
		if byColumns {
			r.matrix = buffer.Resize(r.matrix, n*width)
			block = r.matrix
			gemm.Transpose(block, width, values[first:], rows, width, n)
		}
		r.features.Reset()
		r.features.Reserve(n, n*linalg.Padded(width))
		for row := range slices.Chunk(block, width) {
			r.features.AppendDense(row)
		}
		if err := r.applyToMatrix(&r.features, visit); err != nil {
			return err
		}
	}
	return nil
}

// ReadSparse reads a matrix in compressed sparse row form, as one block. It changes its memory.
func (r *Reader) ReadSparse(offsets, columns []uint32, values []float32, visit Visitor) error {
	if len(offsets) == 0 || offsets[0] != 0 || !slices.IsSorted(offsets) || len(columns) != len(values) ||
		int(offsets[len(offsets)-1]) != len(values) {
		return errNeedsLoader
	}
	for i := range len(offsets) - 1 {
		if !linalg.Ascending(columns[offsets[i]:offsets[i+1]]) {
			return errNeedsLoader
		}
	}
	return r.applyToMatrix(&batch.CSR{Offsets: offsets, Columns: columns, Values: values}, visit)
}

// applyToMatrix gives labels of 0 to the rows of a matrix, turns them into features in place, and visits these.
func (r *Reader) applyToMatrix(rows *batch.CSR, visit Visitor) error {
	if !areUsable(rows.Values) {
		return errNeedsLoader
	}
	if err := r.bind(columnar.Schema{Sparse: true}); err != nil {
		return err
	}
	r.features.Labels = buffer.Resize(r.features.Labels, len(rows.Offsets)-1)
	rows.Labels = r.features.Labels
	clear(rows.Labels)
	var bad table.BadRows
	if r.applier != nil {
		r.applier.ApplySparse(rows, &bad)
	}
	if len(bad) > 0 {
		return errNeedsLoader
	}
	return visit(rows)
}

// areUsable reports whether no value is NaN or absurd. The sum of their squares usually shows that, and is faster.
func areUsable(values []float32) bool {
	isAbsurd := func(x float32) bool { return !(-plan.AbsurdValue < x && x < plan.AbsurdValue) }
	return linalg.SumSquares(values) < plan.AbsurdValue*plan.AbsurdValue/2 || !slices.ContainsFunc(values, isAbsurd)
}
