package batch

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPlaces(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		n := 1 + rng.IntN(500)
		a, b := NewColumnIndex(int64(n)), NewColumnIndex(int64(n))
		var all []uint32
		for i := range rng.IntN(60) {
			c := uint32(rng.IntN(n))
			all = append(all, c)
			[]*ColumnIndex{a, b}[i%2].Mark([]uint32{c, 1 << 20})
		}
		a.Mark(b.Number())
		slices.Sort(all)
		want := slices.Compact(slices.Clone(all))
		if got := a.Number(); !slices.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
		places := a.Of(nil, append(all, 1<<20))
		for i, c := range all {
			if want[places[i]] != c {
				t.Fatalf("column %d has place %d of %v", c, places[i], want)
			}
		}
		if last := places[len(all)]; int(last) != len(want) {
			t.Fatalf("a column beyond has place %d", last)
		}
	}
}

func TestColumnsBeyondTheIndex(t *testing.T) {
	for at := range 20 {
		var columns, want []uint32
		for i := range uint32(20) {
			columns, want = append(columns, 6*i), append(want, i)
		}
		index := NewColumnIndex(128)
		columns, want = slices.Insert(columns, at, 128), slices.Insert(want, at, 20)
		index.Mark(columns)
		if n, got := len(index.Number()), index.Of(nil, columns); n != 20 || !slices.Equal(got, want) {
			t.Errorf("%d columns, places %v, want %v", n, got, want)
		}
	}
}
