package feature

import (
	"slices"
	"testing"

	"parley/internal/rows/batch"
)

// TestVacateColumn: a feature that is hashed to the offset's column collides with the column before. The row in front stays.
func TestVacateColumn(t *testing.T) {
	for _, c := range []struct {
		row, columns []uint32
		values       []float32
	}{
		{nil, []uint32{9}, []float32{1}},
		{[]uint32{3, 8}, []uint32{9, 3, 8}, []float32{1, 1, 1}},
		{[]uint32{3, 9}, []uint32{9, 3, 8}, []float32{1, 1, 1}},
		{[]uint32{8, 9}, []uint32{9, 8}, []float32{1, 2}},
	} {
		rows := &batch.CSR{Offsets: []uint32{0, 1}, Columns: append([]uint32{9}, c.row...), Values: slices.Repeat([]float32{1}, 1+len(c.row))}
		if vacateColumn(rows, 9); !slices.Equal(rows.Columns, c.columns) || !slices.Equal(rows.Values, c.values) {
			t.Errorf("the row %v gives the columns %v with %v", c.row, rows.Columns, rows.Values)
		}
	}
}
