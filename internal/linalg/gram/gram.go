// Package gram sums the Hessian of a linear model over its rows, which is a weighted Gram matrix.
//
// Rows with few of the columns are added one by one. The others are collected into dense blocks for matrix products.
// All arithmetic is in float64: sums in float32 would lose the small eigenvalues of nearly collinear columns.
package gram

import (
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

const (
	// blockRows is the length of a dense block. A power of two would put a row's values into the same cache sets.
	blockRows = 56
	// linalg.AddMul is fastest for multiples of tileRows by tileColumns, and needs multiples of lanes columns.
	tileRows, tileColumns, lanes = 12, 16, 8
)

// Sum is the sum of (x·xᵀ) ⊗ C over rows. x has a row's values and then 1 for the bias, and C is the Hessian of its loss
// with respect to its outputs. A Sum is not safe for concurrent use.
type Sum struct {
	hessian          []float64
	columns, outputs int // the bias is the last column
	width            int // of the upper triangle of C, with padding
	// With one output, packed has the sum of the dense rows, in strips of tileColumns columns. Otherwise it has the
	// triangle of C for each pair of columns i ≤ j.
	packed []float64

	rows  int       // in the block
	block []float64 // column-major
	right []float64 // the block's other factor: the strips of C·x with one output, otherwise C

	index   []uint32
	values  []float32
	scratch []float64
}

// New returns a Sum that fills the upper triangle of hessian, a zero matrix of keys rows. The parameter of
// column j and output k is j·outputs + k.
func New(hessian []float64, keys, outputs int) *Sum {
	d := keys / outputs
	s := finished.Get().(*Sum)
	s.hessian = hessian
	s.columns = d
	s.outputs = outputs
	s.width = roundUp(outputs*(outputs+1)/2, lanes)
	s.block = buffer.Zeros(s.block, roundUp(d, tileRows)*blockRows)
	if outputs == 1 {
		s.packed = s.packed[:0]
		s.right = buffer.Zeros(s.right, roundUp(d, tileColumns)*blockRows)
		return s
	}
	s.packed = buffer.Zeros(s.packed, d*(d+1)/2*s.width)
	s.right = buffer.Zeros(s.right, blockRows*s.width)
	s.scratch = buffer.Zeros(s.scratch, max(s.width, 4*tileRows*blockRows))
	return s
}

// finished has the memory of finished Sums. Each worker needs one for every pass and fold, which is larger than the rows
// of a small job.
var finished = sync.Pool{New: func() any { return new(Sum) }}

func roundUp(n, unit int) int { return (n + unit - 1) / unit * unit }

// Add adds a row with strictly ascending columns. curvatures is the upper triangle of C, row by row.
func (s *Sum) Add(index []uint32, values []float32, curvatures ...float64) {
	n := len(index) + 1
	if s.outputs == 1 && 3*n >= s.columns+2*tileColumns {
		s.addDenseSingle(index, values, curvatures[0])
		return
	}
	s.index = append(append(s.index[:0], index...), uint32(s.columns-1))
	s.values = append(append(s.values[:0], values...), 1)
	switch {
	case s.outputs == 1:
		linalg.ScatterOuter(s.hessian, s.columns, s.index, s.values, curvatures[0])
	case s.outputs > 1 && 2*n < s.columns:
		scaled := s.scratch[:s.width]
		for at, i := range s.index {
			clear(scaled)
			linalg.AddScaled(scaled[:len(curvatures)], curvatures, float64(s.values[at]))
			linalg.ScatterRows(s.pair(int(i), 0), s.index[at:], s.values[at:], scaled)
		}
	default:
		s.addDense(curvatures)
	}
}

// pair returns the rest of packed, starting at the entry for the columns i ≤ j.
func (s *Sum) pair(i, j int) []float64 { return s.packed[(i*s.columns-i*(i+1)/2+j)*s.width:] }

// addDense adds a row to the block of a model with several outputs.
func (s *Sum) addDense(curvatures []float64) {
	block, values := s.block[s.rows:], s.values[:len(s.index)]
	for at, j := range s.index {
		block[j*blockRows] = float64(values[at])
	}
	copy(s.right[s.rows*s.width:], curvatures)
	s.endRow()
}

// addDenseSingle adds a row to the block of a model with one output.
func (s *Sum) addDenseSingle(index []uint32, values []float32, curvature float64) {
	const stripSize = tileColumns * blockRows
	block, right := s.block[s.rows:], s.right[s.rows*tileColumns:]
	values = values[:len(index)]
	at := 0
	// The strips in which the row has every column need no indices.
	for ; at+tileColumns <= len(index) && isRun(index[at:], at); at += tileColumns {
		x := (*[tileColumns]float32)(values[at:])
		b := (*[stripSize - blockRows + 1]float64)(block[at*blockRows:])
		r := (*[tileColumns]float64)(right[at*blockRows:])
		for j := 0; j < tileColumns; j += 4 {
			x0, x1, x2, x3 := float64(x[j]), float64(x[j+1]), float64(x[j+2]), float64(x[j+3])
			b[j*blockRows], b[(j+1)*blockRows], b[(j+2)*blockRows], b[(j+3)*blockRows] = x0, x1, x2, x3
			r[j], r[j+1], r[j+2], r[j+3] = curvature*x0, curvature*x1, curvature*x2, curvature*x3
		}
	}
	put := func(j uint32, x float64) {
		block[j*blockRows] = x
		right[j/tileColumns*stripSize+j%tileColumns] = curvature * x
	}
	for ; at < len(index); at++ {
		put(index[at], float64(values[at]))
	}
	put(uint32(s.columns-1), 1)
	s.endRow()
}

// isRun reports whether the first tileColumns of some ascending columns are those from first on.
func isRun(index []uint32, first int) bool {
	return int(index[0]) == first && int(index[tileColumns-1]) == first+tileColumns-1
}

// endRow counts a row of the block, and multiplies the block if it is full.
func (s *Sum) endRow() {
	s.rows++
	if s.rows == blockRows {
		s.multiply()
	}
}

// multiply adds the block to packed, and empties it.
func (s *Sum) multiply() {
	if s.outputs == 1 {
		s.multiplyStrips()
	} else {
		s.multiplyPairs()
	}
	clear(s.block)
	s.rows = 0
}

func (s *Sum) multiplyStrips() {
	height := roundUp(s.columns, tileRows)
	if len(s.packed) == 0 {
		s.packed = buffer.Zeros(s.packed, height*roundUp(s.columns, tileColumns))
	}
	for j := 0; j < s.columns; j += tileColumns {
		strip := s.packed[j*height:][:min(height, j+tileColumns)*tileColumns]
		linalg.AddMul(strip, s.block, blockRows, s.rows, s.right[j*blockRows:][:s.rows*tileColumns], tileColumns)
	}
	clear(s.right)
}

// multiplyPairs multiplies the products of all pairs of columns by C, as many at a time as scratch holds.
func (s *Sum) multiplyPairs() {
	rest, pairs := s.packed, 0
	for i := range s.columns {
		for j := i; j < s.columns; j++ {
			linalg.MultiplyDoubles(columnOf(s.scratch, pairs), columnOf(s.block, i), columnOf(s.block, j))
			pairs++
			if (pairs+1)*blockRows > len(s.scratch) || pairs*s.width == len(rest) {
				linalg.AddMul(rest[:pairs*s.width], s.scratch, blockRows, s.rows, s.right[:s.rows*s.width], s.width)
				rest, pairs = rest[pairs*s.width:], 0
			}
		}
	}
}

func columnOf(block []float64, j int) []float64 { return block[j*blockRows:][:blockRows] }

// Finish completes the Hessian. It is the last call.
func (s *Sum) Finish() {
	if s.rows > 0 {
		s.multiply()
	}
	if len(s.packed) > 0 {
		s.addPacked()
	}
	s.hessian = nil
	finished.Put(s)
}

// addPacked adds the sums of the dense rows to the Hessian.
func (s *Sum) addPacked() {
	d, height := s.columns, roundUp(s.columns, tileRows)
	for i := range d {
		for j := i; j < d; j++ {
			if s.outputs == 1 {
				s.hessian[i*d+j] += s.packed[(j/tileColumns*height+i)*tileColumns+j%tileColumns]
			} else {
				s.unpack(s.hessian[(i*d*s.outputs+j)*s.outputs:], s.pair(i, j))
			}
		}
	}
}

// unpack sets the symmetric block of two columns to a triangle.
func (s *Sum) unpack(block, triangle []float64) {
	keys := s.columns * s.outputs
	for k := range s.outputs {
		for l := k; l < s.outputs; l++ {
			block[k*keys+l], block[l*keys+k] = triangle[0], triangle[0]
			triangle = triangle[1:]
		}
	}
}

// MeanSquare returns the mean of the squares of a row's nonzero values, counting the 1 of its bias as one of them. It
// scales the damping of Newton's method, and is bounded so that a huge row cannot make all steps vanish.
func MeanSquare(values []float32) float64 {
	return min(1<<20, (linalg.SumSquares(values)+1)/float64(len(values)+1))
}
