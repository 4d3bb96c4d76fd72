package holdout

import (
	"context"
	"slices"
	"testing"
	"time"

	"parley/internal/param"
	"parley/internal/plan"
)

// byHour returns the holdout of two files with 2,000 rows in all. Row i is of the hour i%100 of 1970, and the last 20
// hours are held out.
func byHour(t *testing.T) *Set {
	key := func(hour int64) uint64 { return ^(uint64(hour*time.Hour.Microseconds()) ^ 1<<63) }
	m := &plan.Manifest{Rows: 2000, Files: []plan.File{{Rows: 1000}, {Rows: 1000}}}
	m.Folds = &plan.Folds{Held: &plan.KeyRange{Least: key(99), Most: key(80)}}
	m.Folds.SplitSummary = plan.SplitSummary{By: "time", Column: "at", HoldoutFrom: "1970-01-04T08:00:00Z"}
	for first, size := int64(0), plan.ShardRows(m.Rows); first < m.Rows; first += size {
		m.Shards = append(m.Shards, plan.Shard{ID: param.ShardID(len(m.Shards)), FirstRow: first, Rows: min(size, m.Rows-first)})
		m.Folds.Counts = plan.AppendFoldCounts(m.Folds.Counts, nil)
	}
	h, err := Find(t.Context(), m, 0.2, 0, func(_ context.Context, s plan.Shard) (keys []uint64, _ error) {
		for row := range s.Rows {
			keys = append(keys, key((s.FirstRow+row)%100))
		}
		return keys, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestAfter(t *testing.T) {
	h := byHour(t)
	for value, want := range map[string]int64{"1970-01-04T07:00:00Z": 400, "1970-01-04T08:00:00Z": 380,
		"1970-01-05T00:30:00Z": 60, "1970-01-05T03:00:00Z": 0} {
		later, ok := h.After("at", value)
		if !ok || later.Rows() != want || later.Has(199) != (want > 0) || later.Has(180) != (want == 400) {
			t.Errorf("after %s: %d rows, want %d", value, later.Rows(), want)
		}
	}
	for _, other := range [][2]string{{"day", "1970-01-04T08:00:00Z"}, {"at", "5"}, {"at", ""}} {
		if _, ok := h.After(other[0], other[1]); ok {
			t.Errorf("%q is compared with the times", other)
		}
	}
}

func TestPeriods(t *testing.T) {
	h := byHour(t)
	n, periodOf := h.Periods(4)
	got := []int{n, periodOf(99), periodOf(1995), periodOf(94), periodOf(1285), periodOf(80)}
	if want := []int{4, 0, 0, 1, 2, 3}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if n, _ := h.Periods(50); n != 20 {
		t.Errorf("20 hours have %d periods", n)
	}
}
