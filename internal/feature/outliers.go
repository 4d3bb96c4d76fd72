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

// extremeValues are the smallest and the largest values of a column, outermost first: on each side one
// more than may be outliers. They do not depend on the order of the rows.
type extremeValues struct{ low, high []float64 }

// add notes n numbers of the value x.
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

// outliers returns the numbers that are so far from all others that the differences among those
// vanish beside them, as with the error values of sensors. Neither unit nor offset of the column
// matter. n is how many numbers there are.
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

// gapped reports whether so many of the smallest and of the largest numbers are far from the rest.
func (e *extremeValues) gapped(below, above int) bool {
	least, most := e.low[below], e.high[above]
	gap := float64((most - least) * outlierGap)
	return !isConstant(least, most) && (below == 0 || least-e.low[below-1] >= gap) && (above == 0 || e.high[above-1]-most >= gap)
}

// outliersFromZero is outliers under rules 3: numbers that are a thousand times as far from 0 as
// all others (see Sizes.Far), the farthest first.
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

// outliers returns the numbers that some rules leave out of mean and deviation.
func (m *momentStats) outliers(rules compat.DataRules) []float64 {
	switch {
	case rules.Has(compat.OutliersFromMean):
		return m.extremes.outliers(m.present)
	case rules.Has(compat.Outliers):
		return m.extremes.outliersFromZero(m.present)
	}
	return nil
}

// without returns the moments of all numbers but some.
func (m momentStats) without(outliers []float64) momentStats {
	for _, x := range outliers {
		m.total.add(-x)
		m.squares.subtractSquare(x)
	}
	m.present -= int64(len(outliers))
	return m
}

// distance returns what Far bounds: how far a number is from the mean, or up to rules 3 from 0.
func (b *fittedFeature) distance(x float64, rules compat.DataRules) float64 {
	if rules.Has(compat.OutliersFromMean) {
		x -= b.Mean
	}
	return math.Abs(x)
}

func (e *extremeValues) encode(w *statsEncoder) {
	w.count(int64(len(e.low)))
	for i := range e.low {
		w.float(e.low[i])
		w.float(e.high[i])
	}
}

// decode reads the extremes of n numbers.
func (e *extremeValues) decode(r *statsDecoder, n int64) {
	*e = extremeValues{}
	for range r.length(16) {
		low, high := r.float(), r.float()
		r.failed = r.failed || !finite(low) || !finite(high)
		e.low, e.high = append(e.low, low), append(e.high, high)
	}
	r.failed = r.failed || int64(len(e.low)) != min(n, maxOutliers+1) || !slices.IsSorted(e.low) || !slices.IsSortedFunc(e.high, descending)
}
