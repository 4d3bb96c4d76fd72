package batch

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestColumnIndexOfManyColumns(t *testing.T) {
	g := rand.New(rand.NewPCG(1, 2))
	for _, limit := range []int64{maxBitmapColumns + 1, math.MaxUint32} {
		columns := []uint32{0, uint32(limit - 1)}
		for range 150_000 {
			columns = append(columns, uint32(g.Int64N(limit)>>g.IntN(20)))
		}
		a, b := NewColumnIndex(limit), NewColumnIndex(limit)
		for some := range slices.Chunk(columns[:100_000], 1000) {
			a.Mark(some)
		}
		b.Mark(append(slices.Clone(columns[90_000:]), uint32(limit)))
		a.Mark(b.Number())
		want := slices.Compact(slices.Sorted(slices.Values(columns)))
		if !slices.Equal(a.Number(), want) {
			t.Fatalf("below %d: other columns", limit)
		}
		for i, place := range a.Of(nil, columns) {
			if want[place] != columns[i] {
				t.Fatalf("below %d: column %d has the place of %d", limit, columns[i], want[place])
			}
		}
		if beyond := a.Of(nil, []uint32{math.MaxUint32}); int(beyond[0]) != len(want) {
			t.Errorf("below %d: a column beyond has the place %d of %d", limit, beyond[0], len(want))
		}
	}
}

// Small sets of hashed columns take memory for the columns that they have, and not for all possible ones.
func TestSmallColumnIndexesAreLists(t *testing.T) {
	if NewColumnIndexFor(maxBitmapColumns, 1000).words != nil || NewColumnIndexFor(maxBitmapColumns, 1<<24).words == nil {
		t.Error("the form does not follow the number of marks")
	}
}
