package radix

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// TestSort compares with a stable sort of the standard library, for every number of
// passes and for lengths around the bounds of the ways to sort.
func TestSort(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var s Sorter
	for _, n := range []int{0, 1, 2, few, few + 1, 40, 41, 80, 81, 127, 1000, 5000} {
		for width := 1; width <= 32; width++ {
			keys := make([]uint64, n)
			for i := range keys {
				keys[i] = r.Uint64()>>(64-width)<<32 | uint64(n-i) // equal ones keep their order
			}
			want := slices.Clone(keys)
			slices.SortStableFunc(want, func(a, b uint64) int { return int(a>>32) - int(b>>32) })
			if s.Sort(keys, 32, width); !slices.Equal(keys, want) {
				t.Fatalf("%d keys of %d bits", n, width)
			}
		}
	}
}

func BenchmarkSort(b *testing.B) {
	for _, c := range []struct {
		name     string
		n, width int
	}{{"n=40/bits=18", 40, 18}, {"n=150/bits=15", 150, 15}} {
		b.Run(c.name, func(b *testing.B) {
			r := rand.New(rand.NewPCG(1, 2))
			rows := make([][]uint64, 500) // more than branches are remembered of
			for i := range rows {
				for range c.n {
					rows[i] = append(rows[i], r.Uint64()>>(64-c.width)<<32)
				}
			}
			var s Sorter
			keys := make([]uint64, c.n)
			for i := 0; b.Loop(); i++ {
				copy(keys, rows[i%len(rows)])
				s.Sort(keys, 32, c.width)
			}
		})
	}
}

func TestSortedNumbers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var sorter NumberSorter
	for _, n := range []int{0, 1, 50, 3000, 10} {
		numbers := make([]float64, n)
		for i := range numbers { // float32 tells only those of the first kind apart
			x := random.NormFloat64()
			numbers[i] = []float64{x, 1e12 + x, 1e300 * x, 1e-300 * x, 0}[random.IntN(5)]
		}
		if !slices.Equal(sorter.Sorted(numbers), slices.Sorted(slices.Values(numbers))) {
			t.Errorf("%d numbers are not sorted", n)
		}
	}
}
