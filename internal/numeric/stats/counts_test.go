package stats

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMostFrequentEqualsSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var c TextCounter
	for range 500 {
		c.Add(fmt.Append(nil, "texts ", r.IntN(200)), r.Int64N(3))
	}
	var want []int
	for _, id := range c.Keys.Sorted() {
		if c.Counts[id] > 0 {
			want = append(want, int(id))
		}
	}
	slices.SortStableFunc(want, func(a, b int) int { return cmp.Compare(c.Counts[b], c.Counts[a]) })
	for top := 1; top <= 200; top += 9 {
		got := MostFrequent(len(c.Counts), top, func(id int) int64 { return c.Counts[id] }, c.Keys.Key)
		if !slices.Equal(got, want[:min(top, len(want))]) {
			t.Errorf("the top %d are %v", top, got)
		}
	}
}
