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
	g, slots := &Groups{of: make([]int32, len(keys))}, make([]int32, 2<<bits.Len(uint(len(keys))))
	mask := uint64(len(slots) - 1)
	for row, key := range keys {
		at := linalg.Mix(uint64(key)) & mask
		for slots[at] != 0 && keys[g.first[slots[at]-1]] != key {
			at = (at + 1) & mask
		}
		if slots[at] == 0 {
			g.first, g.sizes = append(g.first, int32(row)), append(g.sizes, 0)
			slots[at] = int32(len(g.first))
		}
		g.of[row] = slots[at] - 1
		g.sizes[g.of[row]]++
	}
	return g
}

// repeats returns the number of rows that are not the first of their group.
func (g *Groups) repeats() int { return len(g.of) - len(g.sizes) }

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
	var differing, expected float64
	for row, group := range g.of {
		if first := int(g.first[group]); first != row {
			expected += 1 - values.share(row)
			if values.of[row] != values.of[first] {
				differing++
			}
		}
	}
	if expected < evidence {
		return 0
	}
	return 1 - differing/expected
}
