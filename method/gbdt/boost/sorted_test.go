package boost

import (
	"slices"
	"testing"
)

func TestDaysBetweenSampledShardsGetBins(t *testing.T) {
	var values []float32
	for shard := range 40 { // of the days 1 to 90
		values = append(values, slices.Repeat([]float32{float32(1 + shard*13%90)}, 1024)...)
	}
	distinct := countValues(values, len(values))
	if !isSorted(values, len(distinct)) || isSorted(slices.Repeat([]float32{1, 3, 2}, 1000), 40) {
		t.Error("only the days are sorted")
	}
	days := int(slices.Max(values))
	for bins, want := range map[int]int{255: days - 1, 2: 1} {
		if edges := evenEdges(distinct, bins); len(edges) != want {
			t.Errorf("%d bins: edges %v, want %d", bins, edges, want)
		}
	}
}
