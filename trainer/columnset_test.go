package trainer

import (
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg/buffer"
)

// randomValues returns values for a random subset of n columns, and the same as a dense slot-major vector.
func randomValues(g *rand.Rand, n, width, slots int, pool *buffer.SizedPool[float32]) (*columnValues, []float32) {
	density := []float64{0, 0.01, 0.5, 1}[g.IntN(4)]
	var positions []uint32
	for at := range uint32(n) {
		if g.Float64() < density {
			positions = append(positions, at)
		}
	}
	dense := make([]float32, n*width*slots)
	for s := range slots {
		for _, at := range positions {
			for k := range width {
				dense[(s*n+int(at))*width+k] = float32(g.NormFloat64())
			}
		}
	}
	v := &columnValues{newColumnSet(n, positions), width, slots, pool.Get(len(positions) * width * slots)}
	for s := range slots {
		v.set.gather(v.slot(s), dense[s*n*width:(s+1)*n*width], width)
	}
	return v, dense
}

// Sums of sparse values have the bits of dense sums, and exactly the columns of their terms.
func TestColumnValuesAddAsDenseVectors(t *testing.T) {
	var pool buffer.SizedPool[float32]
	for seed := range uint64(200) {
		g := rand.New(rand.NewPCG(seed, 1))
		n, width, slots := []int{1, 64, 2049, 40_000}[g.IntN(4)], 1+g.IntN(2)*g.IntN(9), 1+g.IntN(3)
		sum, want := randomValues(g, n, width, slots, &pool)
		for range 2 {
			term, dense := randomValues(g, n, width, slots, &pool)
			sum.add(term, &pool)
			for i, x := range dense {
				want[i] += x
			}
		}
		var positions []uint32
		for at := range n {
			if want[at*width] != 0 {
				positions = append(positions, uint32(at))
			}
		}
		if got := sum.set.appendPositions(nil); !slices.Equal(got, positions) || sum.set.count() != len(positions) {
			t.Fatalf("seed %d: the sum has %d columns, want %d", seed, len(got), len(positions))
		}
		if !slices.Equal(sum.values, slices.DeleteFunc(want, func(x float32) bool { return x == 0 })) {
			t.Fatalf("seed %d: the sum of %d columns, width %d and %d slots differs from the dense one", seed, n, width, slots)
		}
	}
}

func TestFullColumnSet(t *testing.T) {
	for _, n := range []int{1, 63, 64, 65, 128} {
		if got := fullColumnSet(n).appendPositions(nil); len(got) != n || int(got[n-1]) != n-1 {
			t.Errorf("%d columns: %v", n, got)
		}
	}
}

// These run thousands of times in a pass. Their buffers of several kilobytes must stay on the stack, or they are most of
// the garbage of a job.
func TestColumnSetsAllocateNothing(t *testing.T) {
	const columns = 100
	set := fullColumnSet(columns)
	for _, width := range []int{1, 3} {
		dst, src := make([]float32, columns*width), make([]float32, columns*width)
		allocations := testing.AllocsPerRun(5, func() {
			set.gather(dst, src, width)
			addUnion(dst, src, src, set, set, width)
		})
		if allocations > 0 {
			t.Errorf("width %d: %v allocations", width, allocations)
		}
	}
}
