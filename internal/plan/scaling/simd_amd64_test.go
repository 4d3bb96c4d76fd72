package scaling

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestWideScaleGivesTheBitsOfThePortableOne(t *testing.T) {
	defer func(was bool) { useSIMD = was }(useSIMD)
	has, r := useSIMD, rand.New(rand.NewPCG(1, 2))
	for _, last := range []uint32{300, 511, 512, maxTabled - 2, maxTabled + 9} {
		for _, rest := range []float64{1, 3} {
			scaler := newRows([]Column{{Column: 3, Scale: 7}, {Column: 256, Scale: 0.3}, {Column: last, Scale: 1e9}}, rest)
			var columns []uint32
			var values []float32
			for range 203 {
				columns = append(columns, []uint32{3, 4, 256, last - 1, last, last + 1, r.Uint32()}[r.IntN(7)])
				values = append(values, float32(r.NormFloat64()))
			}
			got, want := make([]float32, len(values)), make([]float32, len(values))
			useSIMD = false
			scaler.scaleAll(want, columns, values)
			useSIMD = has
			if scaler.scaleAll(got, columns, values); !slices.Equal(got, want) {
				t.Errorf("last column %d, rest %v: %v, want %v", last, rest, got, want)
			}
		}
	}
}
