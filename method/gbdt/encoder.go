package gbdt

import (
	"maps"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// encoder converts a row to one integer code per input (see Forest.inputOf), which is enough to decide every split of a
// forest. Each input has its own consecutive range of codes. The first code of a range means a missing number, or a
// category that no split lists. The others stand for the intervals between the input's thresholds, or for the listed
// categories, in ascending order.
type encoder struct {
	targets    []target    // indexed by the column of the data
	thresholds [][]float32 // the distinct split thresholds of each input, ascending
	first      []uint32    // the first code of each input, followed by the end of the last range
	absent     []uint32    // each input's code in a row that has no entry for it
	statistics [][]lookup  // for each feature, those of its statistics that some split tests
}

// target says which feature a column belongs to, and which code a 1 in that column gives the feature. For the column
// of a number, code is that of the lowest interval.
type target struct {
	feature, code uint32 // the code is 0 if no split depends on the column
	number        bool
	statistics    bool // the column is a category of a feature that has lookups
}

// lookup finds the value of a statistic for the column of a category.
type lookup struct {
	input, firstColumn uint32
	values             []float32
}

// maxCategories limits the categories of one feature that splits may list, and so the size of a split's bitset. It is
// far above the 4,095 that one job can list, since each warm start may add as many again.
const maxCategories = 1 << 17

func newEncoder(f *Forest) (*encoder, error) {
	e := &encoder{targets: make([]target, f.columns()), first: []uint32{1}, statistics: make([][]lookup, len(f.Features))}
	var listed []bool
	e.thresholds, listed = f.splitPoints()
	for i, x := range f.Features {
		first, sorted := e.first[i], e.thresholds[i]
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
		e.first, e.absent = append(e.first, next), append(e.absent, absent)
	}
	for _, s := range f.Statistics {
		e.addStatistic(s, f.Features[s.Feature])
	}
	return e, nil
}

// addStatistic adds the next input, which is a statistic of the feature x.
func (e *encoder) addStatistic(s Statistic, x Feature) {
	input := uint32(len(e.absent))
	e.first, e.absent = append(e.first, e.first[input]+uint32(len(e.thresholds[input]))+2), append(e.absent, e.first[input])
	if len(e.thresholds[input]) == 0 {
		return
	}
	e.absent[input] = e.intervalOf(input, s.Values[len(s.Values)-1])
	e.statistics[s.Feature] = append(e.statistics[s.Feature], lookup{input, x.First, s.Values})
	for column := x.First; column < x.End; column++ {
		e.targets[column].feature, e.targets[column].statistics = uint32(s.Feature), true
	}
}

// splitPoints returns the distinct thresholds of each input in ascending order, and marks the columns of the categories
// that splits list.
func (f *Forest) splitPoints() (thresholds [][]float32, listed []bool) {
	sets, listed := make([]map[float32]bool, len(f.Features)+len(f.Statistics)), make([]bool, f.columns())
	for i := range sets {
		sets[i] = map[float32]bool{}
	}
	for n := range f.Splits {
		if input, numeric := f.inputOf(n); numeric {
			sets[input][n.Threshold] = true
		}
		for _, category := range n.Categories {
			listed[f.Features[n.Feature].First+category] = true
		}
	}
	thresholds = buffer.Map(sets, func(set map[float32]bool) []float32 { return slices.Sorted(maps.Keys(set)) })
	return thresholds, listed
}

// codes returns a number greater than every code, for sizing tables that are indexed by code.
func (e *encoder) codes() int { return int(e.first[len(e.first)-1]) }

// intervalOf returns the code of a number, for an input that has thresholds. The code of a threshold is that of the
// highest interval that goes left of it.
func (e *encoder) intervalOf(input uint32, x float32) uint32 {
	return e.first[input] + 1 + countBelow(e.thresholds[input], x)
}

// encode returns the code of each input of a sparse row. It reuses the memory of dst. If given is not empty, it has the
// row's value of each statistic, in place of that of its category.
func (e *encoder) encode(dst, columns []uint32, values, given []float32) []uint32 {
	dst = append(dst[:0], e.absent...)
	for i, column := range columns {
		if int(column) >= len(e.targets) { // the remaining columns are data.offset, or unknown to the model
			break
		}
		t := &e.targets[column]
		switch {
		case t.number:
			dst[t.feature] = t.code + countBelow(e.thresholds[t.feature], values[i])
		case t.code != 0 && values[i] == 1:
			dst[t.feature] = t.code
		}
		if t.statistics && values[i] == 1 {
			for _, s := range e.statistics[t.feature] {
				dst[s.input] = e.intervalOf(s.input, s.values[column-s.firstColumn])
			}
		}
	}
	for i, value := range given {
		if input := len(e.statistics) + i; len(e.thresholds[input]) > 0 {
			dst[input] = e.intervalOf(uint32(input), value)
		}
	}
	return dst
}

// countBelow returns the number of thresholds that are less than x. Its binary search has no branch that depends on x,
// which the CPU could not predict. thresholds must not be empty.
func countBelow(thresholds []float32, x float32) uint32 {
	var at uint
	for n := uint(len(thresholds)); n > 1; n -= n / 2 {
		at += n / 2 & -uint(linalg.OneIf(thresholds[at+n/2] < x))
	}
	return uint32(at + uint(linalg.OneIf(thresholds[at] < x)))
}
