package feature

import (
	"fmt"
	"math"
)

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
	s.Orders[min(max(int(math.Float64bits(x)>>52&0x7FF)-1023-leastOrder, 0), orders-1)] += n
	s.see(x)
}

func (s *MagnitudeHistogram) see(x float64) {
	if a, b := math.Abs(x), math.Abs(s.Largest); a > b || a == b && x > s.Largest {
		s.Largest = x
	}
}

// merge adds the counts of t.
func (s *MagnitudeHistogram) merge(t *MagnitudeHistogram) {
	for i, n := range t.Orders {
		s.Orders[i] += n
	}
	s.see(t.Largest)
}

// Far returns the number of outliers: values about 1,000 times as large as all others, such as the error codes of
// sensors. It is 0 if all others are zero.
func (s *MagnitudeHistogram) Far() int64 {
	all, far := int64(0), int64(0)
	for _, n := range s.Orders {
		all += n
	}
	last := orders
	for i := orders - 1; i >= 0; i-- {
		switch n := s.Orders[i]; {
		case n == 0:
		case far > 0 && last-i >= farOrders:
			return far
		case (far+n)*farShare > all && far+n > 1:
			return 0
		default:
			far, last = far+n, i
		}
	}
	return 0
}

// ManyFar reports whether more numbers are Far than standardization sets aside as outliers.
func (s *MagnitudeHistogram) ManyFar() bool { return s.Far() > maxOutliers }

// WhyOutliers describes the outliers of a column, or returns "".
func (l *ColumnProfile) WhyOutliers(column string) string {
	n := l.Sizes.Far()
	if n == 0 {
		return ""
	}
	if n <= maxOutliers {
		return whyMean(n, l.Sizes.Largest)
	}
	return fmt.Sprintf("%d of its values are extremely far from all others, such as %g: correct them, or use quantile bins, which are robust to outliers: {numeric: %s, bins: 10}", n, l.Sizes.Largest, column)
}

// Code encodes or decodes s, without its empty bins.
func (s *MagnitudeHistogram) Code(c *Codec) {
	filled := map[int64]int64{}
	for i, n := range s.Orders {
		if n > 0 {
			filled[int64(i)] = n
		}
	}
	CodeMap(c, filled, c.Count, c.Positive)
	for i, n := range filled {
		c.Require(i < orders)
		s.Orders[min(i, orders-1)] = n
	}
	s.Largest = c.Bounded(s.Largest, math.MaxFloat32)
}
