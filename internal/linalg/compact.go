package linalg

import (
	"math"
	"slices"
)

// The functions in this file turn dense numbers into sparse rows, and check those, 8 at a time and without a branch for
// each number. So rows with zeros cost no more than rows without.

// NoIndex is the column of an element that a sparse row leaves out.
const NoIndex = math.MaxUint32

// Padded returns how much room Nonzeros needs for n elements.
func Padded(n int) int { return (n + 7) &^ 7 }

// Nonzeros writes the positions and the values of a row's elements that are neither 0 nor -0, and returns their number.
// It may overwrite Padded(len(row)) elements.
func Nonzeros(index []uint32, values, row []float32) (n int) {
	index, values = index[:Padded(len(row))], values[:Padded(len(row))]
	if n, taken := simdNonzeros(index, values, row); taken {
		return n
	}
	for column, x := range row {
		index[n] = uint32(column)
		values[n] = x
		n += OneIf(math.Float32bits(x)<<1 != 0)
	}
	return n
}

// Compact writes the pairs of columns and x whose column is not NoIndex, and returns their number. It may overwrite
// len(x) elements. index and values may be columns and x, or begin before them.
func Compact(index []uint32, values []float32, columns []uint32, x []float32) int {
	checkLength(len(columns), len(x))
	index, values = index[:len(x)], values[:len(x)]
	i, n := simdCompact(index, values, columns, x)
	for ; i < len(x); i++ {
		index[n] = columns[i]
		values[n] = x[i]
		n += OneIf(columns[i] != NoIndex)
	}
	return n
}

// MarkZeros replaces each NaN in x by missing. It then sets columns[i] to NoIndex if x[i] is 0, and otherwise to column.
// It returns the largest magnitude.
func MarkZeros(columns []uint32, x []float32, column uint32, missing float32) float32 {
	checkLength(len(columns), len(x))
	i, largest := simdMarkZeros(columns, x, column, missing)
	for ; i < len(x); i++ {
		// These masks take no comparisons, whose results would each wait for the one before.
		const infinity = 0xFF << 24 // without the sign
		bits := math.Float32bits(x[i])
		isNaN := uint32((infinity - int64(bits<<1)) >> 63)
		bits ^= (bits ^ math.Float32bits(missing)) & isNaN
		isZero := uint32((int64(bits<<1) - 1) >> 63)
		columns[i] = column | isZero
		x[i] = math.Float32frombits(bits)
		largest = max(largest, bits<<1)
	}
	return math.Float32frombits(largest >> 1)
}

// Intervals has an open interval for each of some columns.
type Intervals struct {
	columns   []uint32
	low, high []float32
}

// Append adds the interval of a column.
func (s *Intervals) Append(column uint32, low, high float32) {
	s.columns = append(s.columns, column)
	s.low = append(s.low, low)
	s.high = append(s.high, high)
}

// Leading returns how many nonzeros at the start of a sparse row match the intervals from number first on, one for one:
// each has the column of its interval, and lies within it.
func (s *Intervals) Leading(first int, index []uint32, values []float32) int {
	most := min(len(index), len(s.columns)-first)
	columns, low, high := s.columns[first:][:most], s.low[first:][:most], s.high[first:][:most]
	index, values = index[:most], values[:most]
	n := simdLeadingWithin(index, values, columns, low, high)
	for n < most && index[n] == columns[n] && low[n] < values[n] && values[n] < high[n] {
		n++
	}
	return n
}

// LargestColumn returns the largest of one or more columns.
func LargestColumn(index []uint32) uint32 {
	if largest, taken := simdMaxIndex(index); taken {
		return largest
	}
	return slices.Max(index)
}
