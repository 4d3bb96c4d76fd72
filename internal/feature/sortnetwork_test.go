package feature

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/job"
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
		d := &data{rows: make([][]string, 2*tileRows+5)}
		for i := range c.columns {
			d.columns = append(d.columns, "c"+strconv.Itoa(i))
			for row := range d.rows {
				d.rows[row] = append(d.rows[row], []string{"", "0", strconv.Itoa(r.IntN(50))}[r.IntN(3)]+[]string{"", "x"}[i%2])
			}
		}
		a, err := d.transform(t, Spec{Rules: 4, Hash: &job.Hash{Bits: c.bits}}).Bind(d.columns)
		if err != nil {
			t.Fatal(err)
		}
		var got, want batch.CSR
		a.Apply(&got, d.batch(a.Want(), d.all()))
		for row := range d.rows {
			a.Apply(&want, d.batch(a.Want(), []int{row}))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%+v:\n%s", c, diff)
		}
	}
}
