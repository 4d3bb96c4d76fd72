package alstrain

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/gemm"
)

// Skipping the known triangles must give the bits of whole products.
func TestWhiteningEqualsWholeProducts(t *testing.T) {
	const n = blockRows - 3
	r := rand.New(rand.NewPCG(1, 2))
	for _, rank := range []int{5, stripe, 2*stripe + 7} {
		factors := make([]float32, n*rank)
		for i := range factors {
			factors[i] = float32(r.NormFloat64())
		}
		o := settings{Rank: rank}
		o.L2 = 3
		vectors := restride(slices.Clone(factors), rank, o.width())
		y := whiten(o, o.subtreeGram(vectors).mirror(), nil, vectors, vectors)

		gram, want := make([]float32, rank*rank), make([]float32, n*rank)
		gemm.Float32(gemm.Transposed, gemm.AsIs, rank, rank, n, factors, rank, factors, rank, gram, rank)
		if !slices.Equal(y.gram, linalg.AppendDoubles(nil, gram)) {
			t.Errorf("rank %d: the Gram matrix differs", rank)
		}
		for _, basis := range []square{y.basis, y.basis.transposed()} {
			got := restride(slices.Clone(factors), rank, o.width())
			transform(got, got, basis)
			gemm.Float32(gemm.AsIs, gemm.AsIs, n, rank, rank, factors, rank, linalg.Singles(basis), rank, want, rank)
			if !slices.Equal(buffer.View[uint32](got), buffer.View[uint32](restride(want, rank, o.width()))) {
				t.Errorf("rank %d: the transformed vectors differ", rank)
			}
		}
	}
}
