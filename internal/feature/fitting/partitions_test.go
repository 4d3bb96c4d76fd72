package fitting

import (
	"fmt"
	"slices"
	"testing"

	"parley/internal/feature"
	"parley/internal/numeric/stats"
	"parley/internal/rows/dictionary"
)

// A partition with far more than its share of a dictionary's limit stops growing, and makes that dictionary full.
func TestReducerIsBounded(t *testing.T) {
	const each, share = 10_000, maxAutoCategories / CategoryPartitions
	var r CategoryReducer
	var s partitionSection
	for first := 0; first < 3*share; first += each {
		s.reset(partitionSource{name: "id"}, false)
		for i := range each {
			s.add(fmt.Appendf(nil, "v%d", first+i), 1)
		}
		c := stats.NewEncoder(nil)
		s.code(c)
		if err := r.Add(c.Encoded(), false); err != nil || first < 3*share/2 && r.columns[0].isFull(0) {
			t.Fatalf("full after %d values (%v)", first, err)
		}
	}
	d := newAutoDictionary(feature.Rules)
	merged, _ := r.Finish()
	err := eachMerged(merged, d.extend)
	if n := r.columns[0].names.Len(); err != nil || !d.full || n > 2*share+each {
		t.Errorf("%d values are kept, full: %t (%v)", n, d.full, err)
	}
}

func TestMergeFew(t *testing.T) {
	for second, want := range map[string]string{"b": "[b c a] [10 4 1]", "d": "[d c b a] [8 4 2 1]"} {
		d, e := newCategoryCounts(10), newCategoryCounts(10)
		names := dictionary.ListOf([]string{"a", "b"})
		if err := d.extend(&partitionSection{run: names.Run([]uint64{0, 1}, []int64{1, 2}).Store()}); err != nil {
			t.Fatal(err)
		}
		e.add([]byte("c"), 4)
		e.add([]byte(second), 8)
		d.mergeFew(&e)
		same(t, fmt.Sprint(d.mostFrequent(10, func([]byte) bool { return true })), want)
	}
}

func TestMostFrequentEqualsASort(t *testing.T) {
	d, counts := newCategoryCounts(maxCategories), map[string]int64{}
	for i := range 2000 {
		name := fmt.Sprint(i * 7919 % 2003)
		counts[name] = int64(1 + i%37)
		d.add([]byte(name), counts[name])
	}
	want := sortedKeys(counts)
	slices.SortStableFunc(want, func(a, b string) int { return int(counts[b] - counts[a]) })
	for _, top := range []int{1, 10, 100} {
		got, _ := d.mostFrequent(top, func([]byte) bool { return true })
		same(t, got, want[:top])
	}
}
