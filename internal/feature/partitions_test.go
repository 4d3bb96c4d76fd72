package feature

import (
	"fmt"
	"testing"

	"parley/internal/numeric/stats"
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
	d := newAutoDictionary(Rules)
	merged, _ := r.Finish()
	err := s.each(merged, func(s *partitionSection) error {
		d.extend(s, nil)
		return nil
	})
	if n := r.columns[0].names.Len(); err != nil || !d.full || n > 2*share+each {
		t.Errorf("%d values are kept, full: %t (%v)", n, d.full, err)
	}
}

func TestMergeFew(t *testing.T) {
	d, e := newCategoryCounts(10), newCategoryCounts(10)
	d.addNew([]byte("a"), 1)
	d.addNew([]byte("b"), 2)
	e.add([]byte("c"), 4)
	e.add([]byte("b"), 8)
	d.mergeFew(&e)
	if got := fmt.Sprint(d.names.Strings(), d.counts); got != "[a b c] [1 10 4]" {
		t.Error(got)
	}
}
