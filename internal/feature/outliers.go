package feature

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/compat"
)

const (
	// maxOutliers is how many outliers of a column may be left out of its mean and deviation.
	maxOutliers = 16
	// outlierGap is the least gap between an outlier and all other numbers, in multiples of their range.
	outlierGap = 512
	// minInliers is how many other numbers there must be for their range to mean something.
	minInliers = 8
)

// extremeValues holds the maxOutliers+1 smallest and largest values of a column, outermost first.
type extremeValues struct{ low, high []float64 }

// add counts n occurrences of x.
func (e *extremeValues) add(x float64, n int64) {
	x += 0 // -0 is 0
	for i := int64(0); i < n && (len(e.low) <= maxOutliers || x < e.low[maxOutliers]); i++ {
		e.low = keepFirst(e.low, x, cmp.Compare)
	}
	for i := int64(0); i < n && (len(e.high) <= maxOutliers || x > e.high[maxOutliers]); i++ {
		e.high = keepFirst(e.high, x, descending)
	}
}

func (e *extremeValues) merge(f *extremeValues) {
	for i := range f.low {
		e.low, e.high = keepFirst(e.low, f.low[i], cmp.Compare), keepFirst(e.high, f.high[i], descending)
	}
}

// keepFirst inserts x into a sorted list, of which the first maxOutliers+1 numbers stay.
func keepFirst(list []float64, x float64, order func(a, b float64) int) []float64 {
	i, _ := slices.BinarySearchFunc(list, x, order)
	list = slices.Insert(list, i, x)
	return list[:min(len(list), maxOutliers+1)]
}

func descending(a, b float64) int { return cmp.Compare(b, a) }

// fewOf reports whether some of n numbers are few enough to be outliers.
func fewOf(some int, n int64) bool { return some == 1 || int64(some)*farShare <= n }

// outliers returns the values that are extremely far from all others, such as the error codes of sensors. n is the
// number of all values. The result does not depend on the unit or the offset of the column.
func (e *extremeValues) outliers(n int64) []float64 {
	for count := int(min(maxOutliers, n-minInliers)); count > 0; count-- {
		for below := 0; below <= count && fewOf(count, n); below++ {
			if above := count - below; e.gapped(below, above) {
				return slices.Concat(e.low[:below], e.high[:above])
			}
		}
	}
	return nil
}

// gapped reports whether gaps separate the given numbers of smallest and largest values from the rest.
func (e *extremeValues) gapped(below, above int) bool {
	least, most := e.low[below], e.high[above]
	gap := float64((most - least) * outlierGap)
	return !isConstant(least, most) && (below == 0 || least-e.low[below-1] >= gap) && (above == 0 || e.high[above-1]-most >= gap)
}

// outliersFromZero returns the values that are about 1,000 times as far from 0 as all others, the farthest first.
func (e *extremeValues) outliersFromZero(n int64) (apart []float64) {
	var far []float64
	for low, high := e.low, e.high; len(far) < len(e.low); {
		if math.Abs(low[0]) > math.Abs(high[0]) {
			far, low = append(far, low[0]), low[1:]
		} else {
			far, high = append(far, high[0]), high[1:]
		}
	}
	for i := 1; i < len(far) && fewOf(i, n); i++ {
		if next := math.Abs(far[i]); next > 0 && math.Abs(far[i-1]) >= next*(1<<farOrders) {
			apart = far[:i]
		}
	}
	return apart
}

// outliersOf returns the values that the rules leave out of the mean and the deviation.
func outliersOf(m *momentStats, rules compat.DataRules) []float64 {
	switch {
	case rules.Has(compat.OutliersFromMean):
		return m.extremes.outliers(m.present)
	case rules.Has(compat.Outliers):
		return m.extremes.outliersFromZero(m.present)
	}
	return nil
}

// without returns m with some of its values removed from the count and the sums, but not from the extremes.
func (m momentStats) without(outliers []float64) momentStats {
	for _, x := range outliers {
		m.total.add(-x)
		m.squares.subtractSquare(x)
	}
	m.present -= int64(len(outliers))
	return m
}

// distance returns the quantity that Far bounds: the distance of x from the mean, or under older rules from 0.
func (b *fittedFeature) distance(x float64, rules compat.DataRules) float64 {
	if rules.Has(compat.OutliersFromMean) {
		x -= b.Mean
	}
	return math.Abs(x)
}

// code encodes or decodes the extremes of n values.
func (e *extremeValues) code(c *Codec, n int64) {
	size := c.Len(len(e.low), 16)
	if c.Decoding() {
		e.low, e.high = make([]float64, size), make([]float64, size)
	}
	for i := range size {
		e.low[i] = c.Bounded(e.low[i], math.MaxFloat64)
		e.high[i] = c.Bounded(e.high[i], math.MaxFloat64)
	}
	c.Require(int64(size) == min(n, maxOutliers+1) && slices.IsSorted(e.low) && slices.IsSortedFunc(e.high, descending))
}
