package boost

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestEdgeIndex compares with a binary search, at and beside each edge.
func TestEdgeIndex(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, n := range []int{0, 1, 2, 3, 4, 31, 254, 255, maxBins - 1} {
		for _, orders := range []int{1, 8, 240} {
			offset := float64(r.IntN(2) * 1e4)
			edges, values := make([]float32, n), []float32{-math.MaxFloat32, 0, math.MaxFloat32}
			for i := range edges {
				x := float32(offset + math.Ldexp(r.NormFloat64(), r.IntN(orders)-orders/2))
				edges[i], values = x, append(values, x, math.Nextafter32(x, 0), math.Nextafter32(x, 2*x), x/3)
			}
			slices.Sort(edges)
			keys, want := []uint32{missingCell}, []uint32{uint32(n + 1)}
			for _, x := range values {
				bin, _ := slices.BinarySearch(edges, x)
				keys, want = append(keys, sortKey(x)), append(want, uint32(bin))
			}
			for _, copies := range []int{0, 40} { // keys that begin with many equal ones take another path
				at := r.IntN(len(keys))
				keys = append(slices.Repeat(keys[at:at+1], copies), keys...)
				want = append(slices.Repeat(want[at:at+1], copies), want...)
				if got := newEdgeIndex(edges, 1+n).locate(make([]uint32, len(keys)), keys); !slices.Equal(got, want) {
					t.Errorf("wrong bins for %d edges of %d binary orders, after %d copies", n, orders, copies)
				}
			}
		}
	}
}
