package lanczos

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/rows/batch"
	"parley/trainer"
)

// This file tells singular values that are 0 from those that are merely too small to compute. A job that asks for more
// topics than the data's rank is refused, but only on clear evidence. In doubt it saves its model, with a warning.
// Worker 0 calls shape.rank from Lanczos.checkSubspace, and all workers supply the scale of their data by
// hostWorkers.smallness.
//
// A topic is a singular vector of the data matrix A. The values here are the computed eigenvalues of AᵀA, which are the
// squared singular values. unitRoundoff, 2⁻²⁴, is the relative rounding error of float32, and underflow, 1e-36, is the
// eigenvalue below which float32 products lose digits.

// shape is the size of the data matrix.
type shape struct {
	// rows is the number of training rows.
	rows int64
	// columns is the number of columns of the data.
	columns int64
}

// rank returns the number of nonzero eigenvalues among the descending values, or the number of all if that is in doubt.
// smallness is the sum of hostWorkers.smallness over the workers, and so at least 1/x² for the typical entry x of any
// row or column.
//
// The rest counts as 0 if rounding the data to float32 explains it, and a wide gap separates it from the others. It
// must also be far below the entries of every row and column. Otherwise a huge one may merely hide the others.
func (s shape) rank(values []float64, smallness float64) int {
	// This is about the norm of a matrix of independent rounding errors, relative to the Frobenius norm of the data.
	noise := unitRoundoff * (1/math.Sqrt(float64(s.rows)) + 1/math.Sqrt(float64(s.columns)))
	// n counts the values that reach this bound. Their sum stands in for the squared Frobenius norm.
	n := countFrom(values, max(noise*noise*linalg.Sum(values), underflow))
	if n == len(values) {
		return n
	}
	// Both are ratios of squares. Larger ones would refuse fewer jobs, and warn instead.
	const (
		wideGap  = 1e4 // the last nonzero singular value must be 100 times the rest
		farBelow = 1e3 // the entries of each row and column must be about 30 times the rest
	)
	// A negative eigenvalue can only be a rounding error, so it shows how large these are.
	rest := max(values[n], -values[len(values)-1], underflow)
	if n > 0 && values[n-1] < wideGap*rest || farBelow*rest*smallness > 1 {
		return len(values)
	}
	return n
}

// magnitude is the geometric mean of some nonzero numbers, by their binary exponents. A few huge ones hardly move it.
type magnitude struct {
	// exponents is the sum of the numbers' binary exponents.
	exponents int
	// count is how many numbers there are.
	count int
}

// add includes a number, unless it is 0.
func (m *magnitude) add(x float64) {
	if x != 0 {
		_, exponent := math.Frexp(x)
		m.exponents += exponent
		m.count++
	}
}

// inverseSquare returns 1 over the squared mean, or 0 if there are no numbers.
func (m magnitude) inverseSquare() float64 {
	if m.count == 0 {
		return 0
	}
	return math.Ldexp(1, -2*m.exponents/m.count)
}

// smallness returns 1/x² for the smallest magnitude x of any row or column of a worker's data. Unlike a minimum, this
// can be summed over the workers. Only the first call for a worker reads its rows.
func (p *hostWorkers) smallness(a trainer.Assignment) (largest float64, err error) {
	if known, ok := p.smallnesses.Load(a.Worker()); ok {
		return known.(float64), nil
	}
	// p.rows counts the rows of the block of vectors that a pass multiplies, which has one for each column of A.
	columns := make([]magnitude, p.rows())
	err = p.EachShard(a, func(rows *batch.CSR, trains func(i int) bool) {
		for i := range rows.Rows() {
			if !trains(i) {
				continue
			}
			var row magnitude
			// A row of weight w counts in AᵀA as if its values were √w times as large.
			scale := math.Sqrt(rowWeight(p.Plan, rows, i))
			// Known leaves out the nonzeros in columns beyond those of the training data.
			index, values, _ := rows.Known(i, int(p.Plan.Train.Columns))
			for j, column := range index {
				x := float64(values[j])
				row.add(scale * x)
				// With Center, the method decomposes A with each column's mean subtracted.
				if p.solver.Center {
					x -= p.mean[column]
				}
				columns[column].add(scale * x)
			}
			largest = max(largest, row.inverseSquare())
		}
	})
	for _, column := range columns {
		largest = max(largest, column.inverseSquare())
	}
	if err == nil {
		p.smallnesses.Store(a.Worker(), largest)
	}
	return largest, err
}
