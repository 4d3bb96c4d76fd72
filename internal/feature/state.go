package feature

import (
	"math"
	"strconv"

	"parley/internal/rows/dictionary"
)

// State holds the fitted state of a feature: mean and deviation, bin edges or categories.
type State struct {
	// Mean is imputed for missing numbers. Mean and Deviation also standardize the feature, if it asks for that.
	Mean      float64 `json:"mean,omitempty"`
	Deviation float64 `json:"deviation,omitempty"`
	// Far is the distance from which a number is an outlier, for which the mean is imputed. It is 0 if the training
	// data had no outliers.
	Far float64 `json:"far,omitempty"`
	// FromZero says that Far is a distance from 0, and not from the mean. It follows from the options of the Config.
	FromZero bool `json:"-"`
	// Constant says that all numbers count as the mean, since those of the training data
	// differed by rounding alone.
	Constant bool `json:"constant,omitempty"`
	// Limits clamp a trend, or a feature without a known scale in a stream.
	Limits []float64 `json:"limits,omitempty"`
	// Range is the minimum and maximum number of the training data, without outliers. A stream has none.
	Range []float64 `json:"range,omitempty"`
	// Infinities are the numbers that stand in for -inf and inf, if these are not the ends of Range. See FiniteFor.
	Infinities []float64 `json:"infinities,omitempty"`
	// Centers are subtracted from the numbers of a feature with slopes, and their product is divided by Deviation. They
	// may be nil.
	Centers []float64 `json:"centers,omitempty"`
	// Indicator says that the feature has a missing indicator column.
	Indicator bool `json:"indicator,omitempty"`
	// Complete says that no training row was missing this number. Features of tree models have an indicator even then,
	// so that a split can choose the side of a missing number.
	Complete bool `json:"complete,omitempty"`
	// Edges are the bounds of bins, ascending.
	Edges []float64 `json:"edges,omitempty"`
	// Values are the sorted categories that have a column. For a cross, each combination takes one consecutive entry
	// per part. Other says that all remaining categories share one column.
	Values *CategoryList `json:"values,omitzero"`
	Other  bool          `json:"other,omitempty"`
	// Reference is the position of the reference level among the categories, from 1, under model.inference.
	Reference int `json:"reference,omitempty"`

	// MostFrequent returns the key of the category that is the default reference level. Only Definition.Build calls it.
	// It is nil if the fit has chosen no category, and in a decoded Transform.
	MostFrequent func() string `json:"-"`

	base       uint32               // first column
	buildIndex func() categoryIndex // builds on the first call; nil for numeric and hashed features
	byTimePart []uint32             // the column of each value of a datetime part
	averages   func() *Averages     // computes them once; nil if the feature has none
}

// categoryIndex finds the position of a category among those of a feature.
type categoryIndex struct {
	names *dictionary.Frozen
	// respelled has the positions of booleans and numbers by their canonical spellings and aliases, as far as names
	// does not give the same answer (see findCanonical). It is nil if the categories match only as they are written.
	respelled map[string]int
	// aliases has, for each part of a cross, the known values by their spellings that the training data lacks.
	aliases []map[string]string
	// anyCase has the result of caseIndexes. It is nil if categories match only in their own case.
	anyCase []func() *caseIndex
}

// index returns the index of the feature's categories. It is built on first use, since all trainers wait while the
// coordinator fits millions of categories, of which it looks none up.
func (b *State) index() categoryIndex {
	if b.buildIndex == nil {
		return categoryIndex{}
	}
	return b.buildIndex()
}

// HasCategory reports whether a category has a column of its own, in any of its spellings. It builds the index.
func (b *State) HasCategory(name []byte) bool { return b.index().find(name) >= 0 }

// bins returns the number of bins.
func (b *State) bins() int { return max(1, len(b.Edges)-1) }

// BinOf returns the bin of x, which is the number of inner edges that are at most x.
func (b *State) BinOf(x float64) int {
	if len(b.Edges) < 3 {
		return 0
	}
	inner := b.Edges[1 : len(b.Edges)-1]
	low := 0
	for n := len(inner); n > 1; n -= n >> 1 { // a binary search without branches on x
		low += n >> 1 & -int(bit(inner[low+n>>1-1] <= x))
	}
	return low + int(bit(inner[low] <= x))
}

// categories returns the number of categories that have a column of their own.
func (b *State) categories(f *Feature) int { return b.Values.len() / max(1, len(f.Parts)) }

// width returns the number of columns.
func (b *State) width(f *Feature) int64 {
	n := int64(0)
	switch f.Kind {
	case NumericKind:
		n = 1
	case BinnedKind:
		n = int64(b.bins())
	case CategoryKind:
		n = int64(b.categories(f))
	}
	if b.Indicator || b.Other {
		n++
	}
	return n
}

// dictionaryOf indexes distinct categories, each of which takes parts entries of values.
func dictionaryOf(values *CategoryList, parts int) *dictionary.Frozen {
	names := values.list()
	if parts == 1 {
		return names.Freeze()
	}
	keys := dictionary.NewScratchList(names.Len()/parts, names.Bytes()+names.Len(), func(keys *dictionary.List) {
		var key []byte
		for first := 0; first < names.Len(); first += parts {
			key = key[:0]
			for j := range parts {
				key = AppendPart(key, names.Key(first+j))
			}
			keys.Append(key)
		}
	})
	return keys.Freeze()
}

// columnsOf returns the column of each value of a datetime part, which saves lookups by name. It is nil for other
// features.
func (b *State) columnsOf(f *Feature) []uint32 {
	if !f.IsClock() {
		return nil
	}
	columns := make([]uint32, MaxClock)
	for v := range columns {
		columns[v] = b.column(strconv.Itoa(v), len(f.Parts))
	}
	return columns
}

// column returns the column of a category, or else that of (other), or else noColumn.
func (b *State) column(key string, parts int) uint32 {
	if i := b.index().names.Find([]byte(key)); i >= 0 {
		return b.base + uint32(i)
	}
	if b.Other {
		return b.base + uint32(b.Values.len()/parts)
	}
	return noColumn
}

// mean returns the feature value that is imputed for a missing number.
func (b *State) mean(f *Feature) float64 {
	if f.Standardize {
		return 0
	}
	return b.Mean
}

// value returns the feature value of a number.
func (b *State) value(f *Feature, x float64) float64 {
	if f.Standardize {
		return (b.limit(x) - b.Mean) / b.Deviation
	}
	return x
}

// UsesValue reports whether x is used as it is. Otherwise the mean is imputed.
func (b *State) UsesValue(x float64) bool {
	return x == x && !b.Constant && !(b.Far > 0 && b.Distance(x) >= b.Far)
}

// bounds returns the values of the feature at the ends of Range, widened by a share of it.
func (b *State) bounds(f *Feature, share float64) (low, high float32) {
	margin := float64(share * (b.Range[1] - b.Range[0]))
	return float32(b.value(f, b.Range[0]-margin)), float32(b.value(f, b.Range[1]+margin))
}

// OutlierCenter returns the number from which Far is measured.
func (b *State) OutlierCenter() float64 {
	if b.FromZero {
		return 0
	}
	return b.Mean
}

// Distance returns the quantity that Far bounds.
func (b *State) Distance(x float64) float64 { return math.Abs(x - b.OutlierCenter()) }
