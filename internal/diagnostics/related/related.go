// Package related finds rows that give each other's label away, and so must not be on different sides of a split:
// copies of rows, groups whose labels agree or exclude each other, periods of drifting rows, and rows that an earlier
// model was fitted to.
//
// A draft calls [Table.Copies] and [Sample.Gap] on its samples of the cells, and sets data.split. A job with a
// random holdout calls them on its sample of the features, and warns. A saved model has a [Sketch] of its training
// rows, with which a warm start compares its own. All functions are pure, and give the same result on any machine.
package related

import (
	"math/bits"
	"slices"

	"parley/internal/linalg"
)

// fewLabels is the number of distinct labels up to which they may be classes or ranks.
const fewLabels = 32

// Groups divides rows by a key.
type Groups struct {
	of    []int32 // the group of each row; groups are numbered by their first rows
	first []int32 // the first row of each group
	sizes []int32
}

// GroupBy puts rows with equal keys into one group.
func GroupBy[K uint32 | uint64](keys []K) *Groups {
	// Every job with a holdout groups its sample by each column, for which a map would take several times as long.
	of, slots := make([]int32, len(keys)), make([]int32, 2<<bits.Len(uint(len(keys))))
	mask, groups := uint64(len(slots)-1), int32(0)
	for row, key := range keys {
		at := linalg.Mix(uint64(key)) & mask
		for slots[at] != 0 && keys[slots[at]-1] != key { // a slot has the first row of a key, plus 1
			at = (at + 1) & mask
		}
		if slots[at] == 0 {
			slots[at], of[row] = int32(row+1), groups
			groups++
		} else {
			of[row] = of[slots[at]-1]
		}
	}
	return newGroups(of, groups)
}

// newGroups takes the group of each row, and their number.
func newGroups(of []int32, groups int32) *Groups {
	g := &Groups{of: of, first: make([]int32, groups), sizes: make([]int32, groups)}
	for row, group := range slices.Backward(of) {
		g.first[group] = int32(row)
		g.sizes[group]++
	}
	return g
}

// regroup is GroupBy for keys below a bound, which need no hashing. It overwrites the keys.
func regroup(keys []int32, bound int) *Groups {
	numbers, groups := make([]int32, bound), int32(0) // each is a group plus 1
	for row, key := range keys {
		if numbers[key] == 0 {
			groups++
			numbers[key] = groups
		}
		keys[row] = numbers[key] - 1
	}
	return newGroups(keys, groups)
}

// cross returns the groups of the rows that are together both in g and in other.
func (g *Groups) cross(other *Groups) *Groups {
	const slotsPerRow = 8 // a larger table takes longer to clear than the rows take to hash
	if width := len(other.sizes); len(g.sizes)*width <= slotsPerRow*len(g.of) {
		keys := make([]int32, len(g.of))
		for row, group := range g.of {
			keys[row] = group*int32(width) + other.of[row]
		}
		return regroup(keys, len(g.sizes)*width)
	}
	keys := make([]uint64, len(g.of))
	for row, group := range g.of {
		keys[row] = uint64(group)<<32 | uint64(other.of[row])
	}
	return GroupBy(keys)
}

// Determines reports whether the rows of each group are in one group of other too, with hardly an exception.
func (g *Groups) Determines(other *Groups) bool { return g.agreement(other, leastOriginals) > 0.999 }

// Recur reports whether the rows from an index on are in the groups of earlier rows at least half as often as the
// earlier rows are in those of each other.
func (g *Groups) Recur(from int) bool {
	earlier := make([]int, len(g.sizes))
	known, alone := 0, 0
	for row, group := range g.of {
		if row < from {
			earlier[group]++
		} else if earlier[group] > 0 {
			known++
		}
	}
	for _, rows := range earlier {
		if rows == 1 {
			alone++
		}
	}
	return 2*known*from > (from-alone)*(len(g.of)-from)
}

// repeats returns the number of rows that are not the first of their group.
func (g *Groups) repeats() int { return len(g.of) - len(g.sizes) }

// ofSize returns the number of groups with so many rows.
func (g *Groups) ofSize(rows int32) (n int) {
	for _, size := range g.sizes {
		if size == rows {
			n++
		}
	}
	return n
}

// others returns the number of other rows in the group of the average row.
func (g *Groups) others() float64 {
	var pairs int64
	for _, size := range g.sizes {
		pairs += int64(size) * int64(size-1)
	}
	return float64(pairs) / float64(len(g.of))
}

// share returns the share of the rows that are in the group of a row.
func (g *Groups) share(row int) float64 { return float64(g.sizes[g.of[row]]) / float64(len(g.of)) }

// agreement compares each row with the first of its group, by the values of a column. It returns Cohen's kappa, which
// is 1 if they are always equal, and 0 if they are equal as often as random rows are. It is 0 too if the pairs are so
// few that fewer than evidence random ones would differ.
func (g *Groups) agreement(values *Groups, evidence float64) float64 {
	var differing, alike int64 // alike counts the rows that have the value of a compared one
	for row, group := range g.of {
		if first := int(g.first[group]); first != row {
			alike += int64(values.sizes[values.of[row]])
			differing += differ(values.of[row], values.of[first])
		}
	}
	expected := float64(g.repeats()) - float64(alike)/float64(max(1, len(g.of)))
	if expected < evidence {
		return 0
	}
	return 1 - float64(differing)/expected
}

// differ returns 1 for different groups, and otherwise 0. It has no branch, which would be hard to predict.
func differ(a, b int32) int64 { return int64(uint32(-(a ^ b)) >> 31) }
