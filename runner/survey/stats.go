package survey

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/stat"

	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
)

// cellStats counts cells by type, and accumulates their lengths and moments.
type cellStats struct {
	rows, numbers, integers, times, booleans int64
	bytes, words, longest, characters        int64
	negatives                                int64
	moments                                  stats.ExactMoments
	sketch                                   stats.QuantileSketch
	clock                                    bool
}

// count counts the type and the length of a value.
func (s *cellStats) count(a *cellInfo, rows int64) {
	s.rows += rows
	s.bytes += rows * int64(a.bytes)
	s.words += rows * int64(a.words)
	s.longest = max(s.longest, int64(a.bytes))
	s.characters += rows * int64(a.characters)
	s.numbers += rows * int64(a.is&isNumber/isNumber)
	s.integers += rows * int64(a.is&isInteger/isInteger)
	if a.is&isNumber != 0 && a.number < 0 {
		s.negatives += rows
	}
	s.times += rows * int64(a.is&isTime/isTime)
	s.booleans += rows * int64(a.is&isBoolean/isBoolean)
}

// add is count, and also adds a number or datetime to the moments and quantiles.
func (s *cellStats) add(a *cellInfo, rows int64) {
	s.count(a, rows)
	if a.is&(isNumber|isTime) != 0 {
		s.moments.Add(a.number, rows, true)
		s.sketch.Add(a.number, rows)
		s.clock = s.clock || hasClock(a)
	}
}

func hasClock(a *cellInfo) bool {
	x := a.number
	if x >= milliseconds {
		x /= 1000
	}
	return a.is&isTime != 0 && math.Mod(x, 24*60*60) != 0
}

// clock reports whether a time is not at midnight.
func (c *columnAccumulator) clock() bool {
	return c.overflow.clock || slices.ContainsFunc(c.counter.entries, func(e valueEntry) bool { return hasClock(&e.info) })
}

// milliseconds is the least Unix time that is taken to be in milliseconds. In seconds it is beyond the year 9999.
const milliseconds = 1e12

// sketchDroppedBits leaves the quantile sketch 9 bits of mantissa, so that the middle of a bucket is within 0.1% of the
// values in it.
const sketchDroppedBits = 52 - 9

// distribution returns the distribution of a column's numbers. It must be called only once.
func (c *columnAccumulator) distribution(kind Type) (*NumericStats, []Bin) {
	m, values := &c.overflow.moments, c.overflow.sketch.Sorted()
	for i, v := range values { // the middle of each cell
		values[i].Value = math.Float64frombits(math.Float64bits(v.Value) | 1<<(sketchDroppedBits-1))
	}
	want := c.wanted()
	for _, e := range c.counter.entries {
		if want == 0 || e.info.is&want != 0 {
			m.Add(e.info.number, e.rows, true)
			values = append(values, stats.ValueCount{Value: e.info.number, Rows: e.rows})
		}
	}
	unit := 1.0
	if kind == Time && m.Max() >= milliseconds {
		unit = 1000
	}
	slices.SortFunc(values, func(a, b stats.ValueCount) int { return cmp.Compare(a.Value, b.Value) })
	for i, v := range values { // the middle of a cell may be outside the range
		values[i].Value = min(max(v.Value, m.Min()), m.Max()) / unit
	}
	mean, deviation := m.MeanDeviation()
	if size := max(-m.Min(), m.Max()); math.IsInf(size*size, 0) && !m.SingleValued() { // the squares have overflowed
		deviation = math.Inf(1)
	}
	return &NumericStats{Min: m.Min() / unit, Mean: mean / unit, Max: m.Max() / unit, Sum: m.Sum() / unit,
		Std: deviation / unit, Quartiles: [3]float64(quantiles(values, 0.25, 0.5, 0.75))}, histogram(values, kind)
}

// quantiles returns the empirical quantiles of values that are in ascending order.
func quantiles(values []stats.ValueCount, levels ...float64) []float64 {
	xs, weights := make([]float64, len(values)), make([]float64, len(values))
	for i, v := range values {
		xs[i], weights[i] = v.Value, float64(v.Rows)
	}
	return buffer.Map(levels, func(p float64) float64 { return stat.Quantile(p, stat.Empirical, xs, weights) })
}

// writeTime formats a value of a datetime column as precisely as its others.
func (c *Column) writeTime(seconds float64) string {
	if c.dateless {
		return fmt.Sprintf("%02d:%02d", int(seconds)/3600, int(seconds)/60%60)
	}
	t := time.Unix(int64(math.Floor(seconds)), 0).UTC()
	if !c.Times.Clock {
		return t.Format(time.DateOnly)
	}
	return t.Format("2006-01-02 15:04")
}
