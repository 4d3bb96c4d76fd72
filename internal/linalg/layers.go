package linalg

import "math"

// Strided is a row-major matrix whose rows begin Stride elements apart.
type Strided struct {
	Data   []float32
	Stride int
}

// From returns the part of the matrix that begins at a row and a column.
func (m Strided) From(row, column int) Strided {
	return Strided{m.Data[min(row*m.Stride+column, len(m.Data)):], m.Stride}
}

// height returns how many rows of a width the matrix has.
func (m Strided) height(width int) int {
	if m.Stride < width {
		panic(badLength)
	}
	return (len(m.Data) + m.Stride - width) / m.Stride
}

// SparseRows are N sparse rows. Row i has the nonzeros Bounds[i*Step] to Bounds[i*Step+1] of Index and Values.
// Step is 1 in compressed sparse row form, and more for one field of each row.
type SparseRows struct {
	N, Step       int
	Bounds, Index []uint32
	Values        []float32
}

// MulRows sets width columns of dst to the product of sparse rows and a matrix, in float32, nonzero by nonzero:
//
//	dst[i][k] = 0
//	dst[i][k] += values[j] * matrix[index[j]][k]
func MulRows(dst Strided, rows SparseRows, matrix Strided, width int) {
	if rows.N == 0 || width == 0 {
		return
	}
	if rows.N > dst.height(width) || rows.Step < 1 || (rows.N-1)*rows.Step+2 > len(rows.Bounds) || len(rows.Index) != len(rows.Values) {
		panic(badLength)
	}
	if simdMulRows(dst, &rows, matrix, width) {
		return
	}
	data := matrix.Data[:len(matrix.Data):len(matrix.Data)]
	for i := range rows.N {
		to := dst.Data[i*dst.Stride:][:width]
		clear(to)
		for j := rows.Bounds[i*rows.Step]; j < rows.Bounds[i*rows.Step+1]; j++ {
			x := rows.Values[j]
			for k, w := range data[int(rows.Index[j])*matrix.Stride:][:width] {
				to[k] += float32(x * w)
			}
		}
	}
}

// ReLU sets dst, which may be x, to max(x, 0). NaN stays.
func ReLU(dst, x []float32) {
	checkLength(len(dst), len(x))
	for i := simdReLU(dst, x); i < len(x); i++ {
		dst[i] = max(x[i], 0)
	}
}

// ReLUGradient sets dst to dy where y is above 0, and to 0 elsewhere.
func ReLUGradient(dst, dy, y []float32) {
	checkLength(len(dst), len(y))
	checkLength(len(dy), len(y))
	for i := simdReLUGradient(dst, dy, y); i < len(y); i++ {
		bits := math.Float32bits(dy[i]) // as an integer it is chosen without a branch, which no processor would predict
		if !(y[i] > 0) {
			bits = 0
		}
		dst[i] = math.Float32frombits(bits)
	}
}
