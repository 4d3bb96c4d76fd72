package batch

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRowsOfWeightZeroLoseTheirValues(t *testing.T) {
	labels, weights := []float32{1, 2, 3}, []float32{2, 0, 1}
	rows := &CSR{Labels: labels, Weights: weights, Offsets: []uint32{0, 1, 3, 4}, Columns: []uint32{5, 0, 1, 2}, Values: []float32{1, 1e9, 1e9, 4}}
	want := &CSR{Labels: labels, Weights: weights, Offsets: []uint32{0, 1, 1, 2}, Columns: []uint32{5, 2}, Values: []float32{1, 4}}
	if diff := cmp.Diff(want, rows.WithoutWeightless()); diff != "" {
		t.Error(diff)
	}
	if rows.Values[1] != 1e9 || rows.Offsets[2] != 3 {
		t.Error("the given rows have changed")
	}
}
