package linalg

import "slices"

// Rows is a matrix of sparse rows: row i has the nonzeros offsets[i] to offsets[i+1] of
// index, their columns, and values.
type Rows struct {
	offsets, index []uint32
	values         []float32
	columns        int // with nonzeros
}

// NewRows wraps slices in compressed sparse row form. They must not change afterwards.
func NewRows(offsets, index []uint32, values []float32) Rows {
	r := Rows{offsets: offsets, index: index, values: values}
	if len(offsets) == 0 || !slices.IsSorted(offsets) || int(offsets[len(offsets)-1]) > len(index) || len(index) != len(values) {
		panic(badLength)
	}
	if used := index[offsets[0]:offsets[len(offsets)-1]]; len(used) > 0 {
		r.columns = int(LargestColumn(used)) + 1
	}
	return r
}

// Len returns the number of rows.
func (r Rows) Len() int { return len(r.offsets) - 1 }

// AddProduct adds the product of rows lo to hi-1 and a matrix of some width to sums, which has
// as many rows; the products of elements are exact and added nonzero by nonzero:
//
//	sums[i*width+k] += float64(values[j]) * float64(matrix[index[j]*width+k])
func (r Rows) AddProduct(sums []float64, lo, hi int, matrix []float32, width int) {
	if r.columns*width > len(matrix) || len(sums) != (hi-lo)*width {
		panic(badLength)
	}
	offsets := r.offsets[lo : hi+1]
	done := simdAddRows(sums, offsets, r.index, r.values, matrix, width)
	if done == width {
		return
	}
	for i := range hi - lo {
		sums := sums[i*width+done : (i+1)*width]
		for j := offsets[i]; j < offsets[i+1]; j++ {
			x, row := r.values[j], rowOf(matrix, r.index[j], width)
			for k := range sums {
				sums[k] += product(x, row[done+k])
			}
		}
	}
}

// AddTransposedProduct adds the product of the transposed rows and a matrix of some width to sums. The matrix has as
// many rows, and sums has one for each column. The products are exact and added nonzero by nonzero:
//
//	sums[index[j]*width+k] += float64(values[j]) * float64(matrix[i*width+k])
func (r Rows) AddTransposedProduct(sums []float64, matrix []float32, width int) {
	if r.columns*width > len(sums) || len(matrix) != r.Len()*width {
		panic(badLength)
	}
	if r.Len() == 0 || r.columns == 0 || simdAddTransposed(sums, r, matrix, width) {
		return
	}
	var row []float64
	for i := range r.Len() {
		lo, hi := r.offsets[i], r.offsets[i+1]
		row = AppendDoubles(row[:0], matrix[i*width:][:width])
		ScatterRows(sums, r.index[lo:hi], r.values[lo:hi], row)
	}
}
