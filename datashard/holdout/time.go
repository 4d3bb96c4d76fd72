package holdout

// This file uses the order of a holdout by time. Later times have smaller keys.

import (
	"math/bits"
	"slices"

	"parley/internal/feature/datastats"
	"parley/internal/parse/cell"
	"parley/internal/plan"
)

// keyOf returns the sort key of a row that is held out by time.
func (h *Set) keyOf(row int64) uint64 {
	size := plan.ShardRows(h.manifest.Rows)
	held := h.held[row/size]
	at := row % size
	before := bits.OnesCount64(held[at/64] & (1<<(at%64) - 1))
	for _, word := range held[:at/64] {
		before += bits.OnesCount64(word)
	}
	return h.keys[row/size][before]
}

// sortedKeys returns the keys of the rows that Has accepts, the latest first.
func (h *Set) sortedKeys() (all []uint64) {
	size := plan.ShardRows(h.manifest.Rows)
	for id, keys := range h.keys {
		if len(keys) == 0 {
			continue
		}
		first := int64(id) * size
		for row := first; row < first+h.manifest.Shards[id].Rows; row++ {
			if h.Has(row) {
				all = append(all, h.keyOf(row))
			}
		}
	}
	slices.Sort(all)
	return all
}

// After returns the held-out rows that are later than a value of a plan.SplitSummary. ok is false unless the holdout is
// by that column, and both are times or both are numbers.
func (h *Set) After(column, value string) (later *Set, ok bool) {
	folds := h.manifest.Folds
	if h.keys == nil || folds.Column != column {
		return nil, false
	}
	if _, ok := folds.HoldsOutAfter(value); !ok {
		return nil, false
	}
	keys := h.sortedKeys()
	n, _ := slices.BinarySearchFunc(keys, value, func(key uint64, value string) int {
		row := plan.SplitSummary{HoldoutFrom: datastats.FormatTimeKey(key, cell.Reading(folds.Reading))}
		if isLater, _ := row.HoldsOutAfter(value); isLater {
			return -1
		}
		return 1
	})
	if n == len(keys) {
		return h, true
	}
	firstEarlier := keys[n]
	return h.Where(func(row int64) bool { return h.keyOf(row) < firstEarlier }), true
}

// Periods divides a holdout by time into at most most periods with about equally many rows. Rows of one time stay
// together. It returns the number of periods, and a function that gives the period of a row that Has accepts. That
// number is 0 for other holdouts.
func (h *Set) Periods(most int) (n int, periodOf func(row int64) int) {
	keys := h.sortedKeys()
	if len(keys) == 0 {
		return 0, nil
	}
	var ends []uint64
	for i := 1; i <= most; i++ {
		ends = append(ends, keys[(i*len(keys)-1)/most])
	}
	ends = slices.Compact(ends)
	return len(ends), func(row int64) int {
		period, _ := slices.BinarySearch(ends, h.keyOf(row))
		return period
	}
}
