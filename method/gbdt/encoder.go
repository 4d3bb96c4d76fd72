package gbdt

import (
	"maps"
	"slices"
)

// encoder converts a row to one integer code per feature, which is enough to decide every split of a forest. Each
// feature has its own consecutive range of codes. The first code of a range means a missing number, or a category that
// no split lists. The others stand for the intervals between the feature's thresholds, or for the listed categories, in
// ascending order.
type encoder struct {
	targets    []target    // indexed by input column
	thresholds [][]float32 // the distinct split thresholds of each feature, ascending
	first      []uint32    // the first code of each feature, followed by the end of the last range
	absent     []uint32    // each feature's code in a row that has no entry for it
}

// target says which feature an input column belongs to, and which code a 1 in that column gives the feature. For the
// column of a number, code is that of the lowest interval.
type target struct {
	feature, code uint32 // the code is 0 if no split depends on the column
	number        bool
}

// maxCategories limits the categories of one feature that splits may list, and so the size of a split's bitset. It is
// far above the 4,095 that one job can list, since each warm start may add as many again.
const maxCategories = 1 << 17

func newEncoder(f *Forest) (*encoder, error) {
	e := &encoder{targets: make([]target, f.columns()), first: []uint32{1}}
	thresholds, listed := f.splitPoints()
	for i, x := range f.Features {
		first, sorted := e.first[i], slices.Sorted(maps.Keys(thresholds[i]))
		absent, next := first, first+1
		if len(sorted) > 0 {
			e.targets[x.End-1] = target{feature: uint32(i), code: first}
			e.targets[x.First] = target{feature: uint32(i), code: next, number: true}
			absent, next = next+countBelow(sorted, 0), next+uint32(len(sorted))+1
		}
		for column := x.First; column < x.End; column++ {
			if listed[column] {
				e.targets[column] = target{feature: uint32(i), code: next}
				next++
			}
		}
		if !x.Numeric && next-first > maxCategories {
			return nil, damaged("they list %d categories of feature %d", next-first-1, i)
		}
		e.thresholds, e.first, e.absent = append(e.thresholds, sorted), append(e.first, next), append(e.absent, absent)
	}
	return e, nil
}

// splitPoints returns the thresholds of each feature, and marks the columns of the categories that splits list.
func (f *Forest) splitPoints() (thresholds []map[float32]bool, listed []bool) {
	thresholds, listed = make([]map[float32]bool, len(f.Features)), make([]bool, f.columns())
	for i := range thresholds {
		thresholds[i] = map[float32]bool{}
	}
	for n := range f.Splits {
		x := f.Features[n.Feature]
		if x.Numeric {
			thresholds[n.Feature][n.Threshold] = true
		}
		for _, category := range n.Categories {
			listed[x.First+category] = true
		}
	}
	return thresholds, listed
}

// codes returns a number greater than every code, for sizing tables that are indexed by code.
func (e *encoder) codes() int { return int(e.first[len(e.first)-1]) }

// lastLeft returns the code of the highest interval that goes left in a numeric split.
func (e *encoder) lastLeft(n *Node) uint32 {
	return e.first[n.Feature] + 1 + countBelow(e.thresholds[n.Feature], n.Threshold)
}

// encode returns the code of each feature of a sparse row. It reuses the memory of dst.
func (e *encoder) encode(dst, columns []uint32, values []float32) []uint32 {
	dst = append(dst[:0], e.absent...)
	for i, column := range columns {
		if int(column) >= len(e.targets) { // the remaining columns are data.offset, or unknown to the model
			break
		}
		switch t := &e.targets[column]; {
		case t.number:
			dst[t.feature] = t.code + countBelow(e.thresholds[t.feature], values[i])
		case t.code != 0 && values[i] == 1:
			dst[t.feature] = t.code
		}
	}
	return dst
}

// countBelow returns the number of thresholds that are less than x. Its binary search has no branch that depends on x,
// which the CPU could not predict. thresholds must not be empty.
func countBelow(thresholds []float32, x float32) uint32 {
	var at uint
	for n := uint(len(thresholds)); n > 1; n -= n / 2 {
		at += n / 2 & -oneIf(thresholds[at+n/2] < x)
	}
	return uint32(at + oneIf(thresholds[at] < x))
}

func oneIf(condition bool) uint {
	if condition {
		return 1
	}
	return 0
}
