package radix

import (
	"math/rand/v2"
	"slices"
	"testing"
)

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
