package drift

import (
	"math"
	"slices"
	"testing"

	"parley/internal/rows/batch"
)

func TestCounterOfHighIDs(t *testing.T) {
	id := uint32(math.MaxUint32 - 1)
	c := NewCounter(&Baseline{Columns: []Column{{Feature: &id, Edges: []float64{1}, Counts: []int64{1, 1}}}}, math.MaxUint32)
	var counts Counts
	c.Add(&counts, &batch.CSR{Labels: []float32{0}, Offsets: []uint32{0, 2}, Columns: []uint32{3, id}, Values: []float32{0.5, 2}}, nil, []bool{false})
	if len(c.features) > 0 || !slices.Equal(counts.Columns[0].Bins, []int64{0, 1}) {
		t.Errorf("a table of %d features, and the counts %v", len(c.features), counts.Columns[0].Bins)
	}
}
