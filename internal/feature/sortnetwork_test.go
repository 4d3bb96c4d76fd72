package feature

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/rows/batch"
)

func TestMergeExchange(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 7))
	for n := 2; n <= maxSortedSlots; n++ {
		for range 10 {
			keys := r.Perm(n)
			mergeExchange(n, func(i, j int) { keys[i], keys[j] = min(keys[i], keys[j]), max(keys[i], keys[j]) })
			if !slices.IsSorted(keys) {
				t.Fatal(keys)
			}
		}
	}
}

// TestRowsAreSortedAlike compares a batch, which is sorted in tiles, with its rows one by one.
func TestRowsAreSortedAlike(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 7))
	for _, c := range []struct{ columns, bits int }{{1, 8}, {9, 5}, {40, 22}, {85, maxSortedBits}, {40, maxSortedBits + 1}, {100, 12}} {
		rows := make([][]string, 2*tileRows+5)
		features := make([]Feature, c.columns)
		for i := range features {
			name := "c" + strconv.Itoa(i)
			features[i] = []Feature{{Kind: NumericKind, Column: name, Scale: 1}, categorical(name)}[i%2]
			for row := range rows {
				rows[row] = append(rows[row], []string{"", "0", strconv.Itoa(r.IntN(50))}[r.IntN(3)]+[]string{"", "x"}[i%2])
			}
		}
		a := hashing(4, c.bits, features...)
		var got, want batch.CSR
		a.Apply(&got, textBatch(c.columns, rows))
		for row := range rows {
			a.Apply(&want, textBatch(c.columns, rows[row:row+1]))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%+v:\n%s", c, diff)
		}
	}
}
