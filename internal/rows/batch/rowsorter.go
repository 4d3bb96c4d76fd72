package batch

import (
	"math"
	"math/bits"
	"slices"

	"parley/internal/numeric/radix"
)

// RowSorter puts the nonzeros of a row in the order of their columns, and adds up the values
// of one column in the order in which they came: hashed names come in any order, and some
// share a column. It keeps its tables between rows; one goroutine uses it at a time.
type RowSorter struct {
	sorter radix.Sorter
	pairs  []uint64
}

// Sort sorts nonzeros in place. It returns how many are left, and whether all sums are within
// a float32.
func (s *RowSorter) Sort(columns []uint32, values []float32) (n int, finite bool) {
	s.pairs = slices.Grow(s.pairs[:0], len(columns))[:len(columns)]
	all := uint32(0)
	for i, column := range columns {
		s.pairs[i] = uint64(column)<<32 | uint64(math.Float32bits(values[i]))
		all |= column
	}
	return s.merge(columns, values, s.pairs, bits.Len32(all))
}

// Append sorts pairs and appends them to the last row of c. A pair is column<<32 | bits of the value, and columns have
// width bits.
func (s *RowSorter) Append(c *CSR, pairs []uint64, width int) {
	begin, end := len(c.Columns), len(c.Columns)+len(pairs)
	c.Columns, c.Values = slices.Grow(c.Columns, len(pairs)), slices.Grow(c.Values, len(pairs))
	n, _ := s.merge(c.Columns[begin:end], c.Values[begin:end], pairs, width)
	c.Columns, c.Values = c.Columns[:begin+n], c.Values[:begin+n]
}

// merge writes the pairs in column order, summing duplicates. Its results are those of Sort.
func (s *RowSorter) merge(columns []uint32, values []float32, pairs []uint64, width int) (n int, finite bool) {
	s.sorter.Sort(pairs, 32, width)
	columns, values = columns[:len(pairs)], values[:len(pairs)]
	before := uint64(math.MaxUint64)
	for ; n < len(pairs) && pairs[n]>>32 != before; n++ { // most rows have no column twice
		before = pairs[n] >> 32
		columns[n], values[n] = uint32(before), math.Float32frombits(uint32(pairs[n]))
	}
	finite = true
	for _, pair := range pairs[n:] {
		column, value := uint32(pair>>32), math.Float32frombits(uint32(pair))
		if columns[n-1] == column {
			values[n-1] += value
			finite = finite && math.Abs(float64(values[n-1])) <= math.MaxFloat32
			continue
		}
		columns[n], values[n] = column, value
		n++
	}
	return n, finite
}
