package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// This file is for data with few columns. A worker then reads its rows only once, to form their Gram matrix AᵀA, and
// each pass multiplies the panel by that matrix. Forming it squares the condition number, but its float64 sums still
// have more digits than the float32 products of the first cycle. Later cycles look for smaller singular values, and
// read the rows.

// isNarrow reports whether the workers form their Gram matrices. That changes the rounding, so it depends only on the
// plan.
func isNarrow(p *plan.Plan) bool {
	const (
		// For each nonzero of a row, the passes of a job take about as long as adding to so many elements of the matrix.
		elementsPerValue = 256
		mostElements     = 8 << 20 // of the matrices of all workers
	)
	values := p.Train.Columns // in a row; only those of sparse input are counted
	if p.Train.Sparse {
		values = 1 + p.Train.Nonzeros/max(1, p.Train.Rows)
	}
	elements := p.Train.Columns * p.Train.Columns
	return p.Train.Columns <= elementsPerValue && elements <= elementsPerValue*values &&
		elements*int64(p.Job.Run.Workers) <= mostElements
}

// gramMatrix is AᵀA of a worker's training rows, which are weighted, and centered if the job says so.
type gramMatrix struct {
	// columns is the number of columns of the data, and stride is that rounded up for the kernels.
	columns, stride int
	// sums has a row of stride elements for each column.
	sums []float64
	// rows is the number of training rows.
	rows int64
}

// newGramMatrix reads a worker's rows. mean is empty unless they are centered.
func newGramMatrix(p *plan.Plan, a trainer.Assignment, mean []float64) (*gramMatrix, error) {
	const (
		lanes     = 8
		blockRows = 48 // that are multiplied at once, in the processor's first cache
	)
	d := int(p.Train.Columns)
	m := &gramMatrix{columns: d, stride: (d + lanes - 1) / lanes * lanes}
	m.sums = make([]float64, d*m.stride)
	origin := make([]float64, m.stride) // a row of zeros after centering
	for j := range min(d, len(mean)) {
		origin[j] = -mean[j]
	}
	block := make([]float64, 0, blockRows*m.stride)
	var weighted []float64 // the rows of block times their weights, unless these are all 1
	var spare batch.RowBuffer
	for _, id := range p.Pass(a.Worker()) {
		rows, err := a.Load(id, &spare)
		if err != nil {
			return nil, err
		}
		flush := func() {
			right := block
			if rows.Weights != nil {
				right = weighted
			}
			linalg.AddMulTransposed(m.sums, block, m.stride, d, right, m.stride)
			block = block[:0]
			weighted = weighted[:0]
		}
		a.Compute(func() {
			trains := p.Members(plan.SetTrain, rows.FirstRow, rows.Folds)
			for i := range rows.Rows() {
				if !trains(i) {
					continue
				}
				m.rows++
				block = append(block, origin...)
				row := block[len(block)-m.stride:]
				index, values, _ := rows.Known(i, d)
				linalg.ScatterAxpy(row, index, values, 1)
				if rows.Weights != nil {
					weighted = append(weighted, make([]float64, m.stride)...)
					linalg.AddScaled(weighted[len(weighted)-m.stride:], row, rowWeight(p, rows, i))
				}
				if len(block) == cap(block) {
					flush()
				}
			}
			flush()
		})
	}
	return m, nil
}

// addProduct adds AᵀA·P to sum. Both sum and the panel P have n columns.
func (m *gramMatrix) addProduct(sum []float64, panel []float32, n int) {
	linalg.AddMul(sum[:m.columns*n], m.sums, m.stride, m.columns, linalg.Doubles(panel[:m.columns*n]), n)
}
