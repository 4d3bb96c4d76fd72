package stats

import (
	"cmp"
	"math"
	"slices"
)

const (
	// maxExact is the number of distinct values up to which quantiles are exact.
	maxExact = 1 << 16
	// gridBits is the most bits that a sketch drops by itself. That leaves 12 bits of mantissa.
	gridBits = 40
)

// QuantileSketch counts numbers by value, exactly up to maxExact distinct ones. Beyond that it drops low bits, so that
// a quantile has a relative error of at most 2^-12. The result does not depend on the order of the numbers.
type QuantileSketch struct {
	// Relative makes the sketch independent of unit and offset: it truncates only as many bits as it must, and compares
	// edges by their relative distance. Otherwise it rounds to the grid at once.
	Relative bool
	dropped  uint             // lower bits
	counts   map[uint64]int64 // by bits
}

// Add counts n occurrences of x.
func (q *QuantileSketch) Add(x float64, n int64) {
	if q.counts == nil {
		q.counts = map[uint64]int64{}
	}
	q.counts[q.rounded(math.Float64bits(x+0))] += n // -0 is 0
	for q.dropped < gridBits && len(q.counts) > maxExact {
		if q.Relative {
			q.Coarsen(q.dropped + 4)
		} else {
			q.Coarsen(gridBits)
		}
	}
}

// rounded returns the key of a number. Truncating in steps equals truncating at once, which is not true of rounding.
func (q *QuantileSketch) rounded(b uint64) uint64 {
	switch {
	case q.dropped == 0:
		return b
	case q.Relative:
		return math.Float64bits(math.Float64frombits(b>>q.dropped<<q.dropped) + 0)
	}
	return OnGrid(b)
}

// Coarsen drops at least the given number of low bits from all past and future values.
func (q *QuantileSketch) Coarsen(dropped uint) {
	if q.dropped >= dropped {
		return
	}
	fine := q.counts
	q.dropped, q.counts = dropped, make(map[uint64]int64, len(fine)/8)
	for b, n := range fine {
		q.counts[q.rounded(b)] += n
	}
}

// Merge adds the counts of r.
func (q *QuantileSketch) Merge(r *QuantileSketch) {
	q.Coarsen(r.dropped)
	for b, n := range r.counts {
		q.Add(math.Float64frombits(b), n)
	}
}

// OnGrid rounds the bits of a float64 to 12 bits of mantissa. Numbers below the normal range of float32 become 0.
func OnGrid(b uint64) uint64 {
	if b&^(1<<63) < 0x381<<52 { // 2^-126
		return 0
	}
	return (b + 1<<(gridBits-1)) >> gridBits << gridBits
}

// Sorted returns the distinct values in ascending order, with their counts.
func (q *QuantileSketch) Sorted() []ValueCount {
	values := make([]ValueCount, 0, len(q.counts))
	for b, n := range q.counts {
		values = append(values, ValueCount{math.Float64frombits(b), n})
	}
	slices.SortFunc(values, func(a, b ValueCount) int { return cmp.Compare(a.Value, b.Value) })
	return values
}

// Edges returns the edges of equal-frequency bins, like scikit-learn's KBinsDiscretizer: linearly interpolated
// percentiles, without near duplicates. The sketch must not be empty. A single edge means one bin.
func (q *QuantileSketch) Edges(bins int) []float64 {
	values := q.Sorted()
	cumulative := make([]int64, len(values))
	n := int64(0)
	for i, v := range values {
		n += v.Rows
		cumulative[i] = n
	}
	at := func(rank int64) float64 {
		i, _ := slices.BinarySearch(cumulative, rank+1)
		return values[i].Value
	}
	edges := make([]float64, 0, bins+1)
	before := 0.0
	for i := range bins + 1 {
		edge := percentile(at, n, i, bins)
		if i == 0 || q.differ(before, edge) {
			edges = append(edges, edge)
		}
		before = edge
	}
	return edges
}

// differ reports whether there is room for a bin between two edges.
func (q *QuantileSketch) differ(low, high float64) bool {
	if q.Relative {
		return !IsConstant(low, high)
	}
	return high-low > 1e-8
}

// percentile returns the i-th of bins+1 equally spaced percentiles of n numbers, rounded exactly as NumPy does.
func percentile(at func(int64) float64, n int64, i, bins int) float64 {
	q := float64(float64(i)*(100/float64(bins))) / 100
	if i == bins {
		q = 1
	}
	position := float64(float64(n-1) * q)
	floor := math.Floor(position)
	t := position - floor
	rank := min(int64(floor), n-1)
	a, b := at(rank), at(min(rank+1, n-1))
	difference := b - a
	if t >= 0.5 {
		return b - float64(difference*(1-t))
	}
	return a + float64(difference*t)
}

// Code encodes or decodes q.
func (q *QuantileSketch) Code(c *Codec) {
	q.dropped = uint(c.Count(int64(q.dropped)))
	values := codeValueCounts(c, q.Sorted())
	if !c.Decoding() {
		return
	}
	c.Require(q.dropped == gridBits || q.dropped < gridBits && len(values) <= maxExact)
	for _, v := range values {
		bits := math.Float64bits(v.Value)
		c.Require(v.Rows > 0 && q.rounded(bits) == bits)
		q.Add(v.Value, v.Rows)
	}
}
