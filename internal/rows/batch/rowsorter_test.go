package batch

import (
	"math"
	"slices"
	"testing"
)

// TestRowSorter: values of one column are added up in the order in which they came.
func TestRowSorter(t *testing.T) {
	var s RowSorter
	const large = math.MaxFloat32
	for _, c := range []struct {
		columns     []uint32
		values      []float32
		want        []uint32
		sums        []float32
		notInFloats bool
	}{
		{},
		{columns: []uint32{7, 2, 5}, values: []float32{1, 2, 3}, want: []uint32{2, 5, 7}, sums: []float32{2, 3, 1}},
		{columns: []uint32{7, 2, 7, 7}, values: []float32{1 << 24, 2, 1, -1 << 24}, want: []uint32{2, 7}, sums: []float32{2, 0}},
		{columns: []uint32{3, 3, 1}, values: []float32{large, large, 1}, want: []uint32{1, 3}, sums: []float32{1, float32(math.Inf(1))}, notInFloats: true},
	} {
		columns, values := slices.Clone(c.columns), slices.Clone(c.values)
		n, finite := s.Sort(columns, values)
		if !slices.Equal(columns[:n], c.want) || !slices.Equal(values[:n], c.sums) || finite == c.notInFloats {
			t.Errorf("%v %v: %v %v, finite %v", c.columns, c.values, columns[:n], values[:n], finite)
		}
		var pairs []uint64
		for i, column := range c.columns {
			pairs = append(pairs, uint64(column)<<32|uint64(math.Float32bits(c.values[i])))
		}
		row := &CSR{Columns: []uint32{9}, Values: []float32{9}}
		s.Append(row, pairs, 3)
		if !slices.Equal(row.Columns, append([]uint32{9}, c.want...)) || !slices.Equal(row.Values, append([]float32{9}, c.sums...)) {
			t.Errorf("%v %v: appended %v %v", c.columns, c.values, row.Columns, row.Values)
		}
	}
}
