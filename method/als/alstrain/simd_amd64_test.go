package alstrain

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/process/simd"
)

func TestKernelsEqualTheirTwins(t *testing.T) {
	if linalg.Kernels() != "avx2" {
		t.Skip("no SIMD kernels")
	}
	random := rand.New(rand.NewPCG(1, 2))
	floats := func(n int) (x []float32) {
		for range n {
			x = append(x, float32(random.NormFloat64()))
		}
		return x
	}
	for _, avx512 := range []bool{false, simd.AVX512} {
		useSIMD(avx512)
		for n := range 40 {
			width := lanes * (1 + n%5)
			table, p, pairs := floats(9*width), floats(3*width), tile{weights: floats(n)}
			for range n {
				pairs.users, pairs.items = append(pairs.users, random.Uint32N(9)), append(pairs.items, random.Uint32N(3))
			}
			got := floats(3*width + n + 1)
			want := slices.Clone(got)
			addUserProduct(got[:width], p[:width], table, pairs.users, pairs.weights, got[3*width:])
			addUserProductPortable(want[:width], p[:width], table, pairs.users, pairs.weights, want[3*width:])
			addItemProducts(got, p, table, width, pairs, float32(n%2))
			addItemProductsPortable(want, p, table, width, pairs, float32(n%2))
			if !slices.Equal(got, want) {
				t.Errorf("AVX-512 %v: the results of %d events differ", avx512, n)
			}
		}
	}
}
