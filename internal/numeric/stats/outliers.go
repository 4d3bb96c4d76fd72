package stats

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
)

const (
	// MaxOutliers is how many outliers of a column may be left out of its mean and deviation.
	MaxOutliers = 16
	// outlierGap is the least gap between an outlier and all other numbers, in multiples of their range.
	outlierGap = 512
	// minInliers is how many other numbers there must be for their range to mean something.
	minInliers = 8
)

// Extremes holds the MaxOutliers+1 smallest and largest values of a column, outermost first.
type Extremes struct{ Low, High []float64 }

// Add counts n occurrences of x.
func (e *Extremes) Add(x float64, n int64) {
	x += 0 // -0 is 0
	for i := int64(0); i < n && (len(e.Low) <= MaxOutliers || x < e.Low[MaxOutliers]); i++ {
		e.Low = keepFirst(e.Low, x, ascending)
	}
	for i := int64(0); i < n && (len(e.High) <= MaxOutliers || x > e.High[MaxOutliers]); i++ {
		e.High = keepFirst(e.High, x, descending)
	}
}

func (e *Extremes) merge(f *Extremes) {
	for i := range f.Low {
		e.Low, e.High = keepFirst(e.Low, f.Low[i], ascending), keepFirst(e.High, f.High[i], descending)
	}
}

// keepFirst inserts x into a sorted list, of which the first MaxOutliers+1 numbers stay.
func keepFirst(list []float64, x, order float64) []float64 {
	i := len(list)
	list = append(slices.Grow(list, MaxOutliers+2-i), x)
	for ; i > 0 && order*list[i-1] > order*x; i-- {
		list[i] = list[i-1]
	}
	list[i] = x
	return list[:min(len(list), MaxOutliers+1)]
}

// These are the orders of keepFirst.
const ascending, descending = 1, -1

// fewOf reports whether some of n numbers are few enough to be outliers.
func fewOf(some int, n int64) bool { return some == 1 || int64(some)*farShare <= n }

// Outliers returns the values that are extremely far from all others, such as the error codes of sensors. n is the
// number of all values. The result does not depend on the unit or the offset of the column.
func (e *Extremes) Outliers(n int64) []float64 {
	for count := int(min(MaxOutliers, n-minInliers)); count > 0; count-- {
		for below := 0; below <= count && fewOf(count, n); below++ {
			if above := count - below; e.gapped(below, above) {
				return slices.Concat(e.Low[:below], e.High[:above])
			}
		}
	}
	return nil
}

// gapped reports whether gaps separate the given numbers of smallest and largest values from the rest.
func (e *Extremes) gapped(below, above int) bool {
	least, most := e.Low[below], e.High[above]
	gap := float64((most - least) * outlierGap)
	return !IsConstant(least, most) && (below == 0 || least-e.Low[below-1] >= gap) && (above == 0 || e.High[above-1]-most >= gap)
}

// OutliersFromZero returns the values that are about 1,000 times as far from 0 as all others, the farthest first.
func (e *Extremes) OutliersFromZero(n int64) (apart []float64) {
	var far []float64
	for low, high := e.Low, e.High; len(far) < len(e.Low); {
		if math.Abs(low[0]) > math.Abs(high[0]) {
			far = append(far, low[0])
			low = low[1:]
		} else {
			far = append(far, high[0])
			high = high[1:]
		}
	}
	for i := 1; i < len(far) && fewOf(i, n); i++ {
		if next := math.Abs(far[i]); next > 0 && math.Abs(far[i-1]) >= next*(1<<farOrders) {
			apart = far[:i]
		}
	}
	return apart
}

// code encodes or decodes the extremes of n values.
func (e *Extremes) code(c *Codec, n int64) {
	size := c.Len(len(e.Low), 16)
	if c.Decoding() {
		e.Low, e.High = make([]float64, size), make([]float64, size)
	}
	for i := range size {
		e.Low[i] = c.Bounded(e.Low[i], math.MaxFloat64)
		e.High[i] = c.Bounded(e.High[i], math.MaxFloat64)
	}
	reversed := func(a, b float64) int { return cmp.Compare(b, a) }
	c.Require(int64(size) == min(n, MaxOutliers+1) && slices.IsSorted(e.Low) && slices.IsSortedFunc(e.High, reversed))
}

const (
	// orders is the number of binary orders of magnitude that are counted, starting at 2^leastOrder.
	orders     = 128
	leastOrder = -20
	// farOrders is the gap between outliers and all other numbers, in binary orders: a factor of about 1,000.
	farOrders = 10
	// At most one in farShare numbers can be an outlier.
	farShare = 100
)

// MagnitudeHistogram counts nonzero numbers by their binary order of magnitude.
type MagnitudeHistogram struct {
	Orders  [orders]int64
	Largest float64 // farthest from 0, on either side
}

// Add counts n occurrences of x.
func (s *MagnitudeHistogram) Add(x float64, n int64) {
	if x == 0 {
		return
	}
	s.Orders[orderOf(x)] += n
	s.see(x)
}

func orderOf(x float64) int {
	return min(max(int(math.Float64bits(x)>>52&0x7FF)-1023-leastOrder, 0), orders-1)
}

func (s *MagnitudeHistogram) see(x float64) {
	if a, b := math.Abs(x), math.Abs(s.Largest); a > b || a == b && x > s.Largest {
		s.Largest = x
	}
}

// Merge adds the counts of t.
func (s *MagnitudeHistogram) Merge(t *MagnitudeHistogram) {
	for i, n := range t.Orders {
		s.Orders[i] += n
	}
	s.see(t.Largest)
}

// Far returns the number of outliers: values about 1,000 times as large as all others, such as the error codes of
// sensors. It is 0 if all others are zero.
func (s *MagnitudeHistogram) Far() int64 {
	all, far := linalg.Sum(s.Orders[:]), int64(0)
	last := orders
	for i := orders - 1; i >= 0; i-- {
		switch n := s.Orders[i]; {
		case n == 0:
		case far > 0 && last-i >= farOrders:
			return far
		case (far+n)*farShare > all && far+n > 1:
			return 0
		default:
			far += n
			last = i
		}
	}
	return 0
}

// ManyFar reports whether more numbers are Far than standardization sets aside as outliers.
func (s *MagnitudeHistogram) ManyFar() bool { return s.Far() > MaxOutliers }

// Code encodes or decodes s, without its empty bins.
func (s *MagnitudeHistogram) Code(c *Codec) {
	filled := make([]int64, 0, orders)
	for i, n := range &s.Orders {
		if n > 0 {
			filled = append(filled, int64(i))
		}
	}
	n := c.Len(len(filled), 2)
	c.Require(n <= orders)
	for _, i := range filled[:min(n, orders)] {
		i = c.Count(i)
		c.Require(i < orders)
		if !c.Failed() {
			s.Orders[i] = c.Positive(s.Orders[i])
		}
	}
	s.Largest = c.Bounded(s.Largest, math.MaxFloat32)
}
