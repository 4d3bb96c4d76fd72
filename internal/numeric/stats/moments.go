package stats

import (
	"math"
	"strconv"
)

// ExactMoments holds the count, exact sum, exact sum of squares and extremes of a column. The caller counts Missing.
type ExactMoments struct {
	Present, Missing int64
	total, squares   ExactSum
	Extremes         Extremes
}

// Add counts n occurrences of x. Without squares it is faster, and the deviation is undefined.
func (m *ExactMoments) Add(x float64, n int64, squares bool) {
	m.Present += n
	m.total.Add(x, n)
	m.Extremes.Add(x, n)
	if squares {
		m.squares.addSquare(x, n)
	}
}

// AddAll is Add for each value.
func (m *ExactMoments) AddAll(values []ValueCount, squares bool) {
	for _, v := range values {
		m.Present += v.Rows
		if low, high := m.Extremes.inner(); v.Value < low || v.Value > high {
			m.Extremes.Add(v.Value, v.Rows)
		}
	}
	m.total.AddAll(values)
	if squares {
		m.squares.addSquares(values)
	}
}

// MeanDeviation returns the mean and the population standard deviation. There must be at least one value.
func (m *ExactMoments) MeanDeviation() (mean, deviation float64) {
	return moments(&m.total, &m.squares, m.Present)
}

// Sum returns the correctly rounded sum.
func (m *ExactMoments) Sum() float64 { return m.total.Over(1) }

// Min returns the smallest value. There must be one.
func (m *ExactMoments) Min() float64 { return m.Extremes.Low[0] }

// Max returns the largest value. There must be one.
func (m *ExactMoments) Max() float64 { return m.Extremes.High[0] }

// Merge adds the values of n.
func (m *ExactMoments) Merge(n *ExactMoments) {
	m.Present += n.Present
	m.Missing += n.Missing
	m.total.Merge(&n.total)
	m.squares.Merge(&n.squares)
	m.Extremes.merge(&n.Extremes)
}

// Code encodes or decodes m.
func (m *ExactMoments) Code(c *Codec) {
	c.Counts(&m.Present, &m.Missing)
	m.total.Code(c)
	m.squares.Code(c)
	m.Extremes.code(c, m.Present)
}

// Without returns m with some of its values removed from the count and the sums, but not from the extremes.
func (m ExactMoments) Without(outliers []float64) ExactMoments {
	for _, x := range outliers {
		m.total.addOnce(-x)
		m.squares.subtractSquare(x)
	}
	m.Present -= int64(len(outliers))
	return m
}

// Constant reports whether there are numbers, and they differ by rounding alone.
func (m *ExactMoments) Constant() bool {
	return m.Present > 0 && IsConstant(m.Min(), m.Max())
}

// NarrowerThan reports whether the values vary, but by less than a share of their distance from 0.
func (m *ExactMoments) NarrowerThan(share float64) bool {
	return !m.Constant() && m.Max()-m.Min() < math.Abs(m.Min())*share
}

// SingleValued reports whether there is at most one distinct value.
func (m *ExactMoments) SingleValued() bool { return m.Present == 0 || m.Min() == m.Max() }

// IsConstant reports whether the numbers from least to most differ by rounding alone. Relative to its offset, a real
// spread such as 1e9 ± 10 is as narrow as float32 rounding. So float32 rounding is assumed only if both ends are small
// and are float32 values, and otherwise only that of float64.
func IsConstant(least, most float64) bool {
	const rounding64 = 0x1p-42 // the relative error of arithmetic in float64, or of text with 15 digits
	const rounding32 = 0x1p-21 // a few units in the last place of a float32
	size, width := max(math.Abs(least), math.Abs(most)), most-least
	return width <= size*rounding64 || width <= size*rounding32 && size < 1<<16 && isFloat32(least) && isFloat32(most)
}

// isFloat32 reports whether x is a float32, or the shortest decimal of one.
func isFloat32(x float64) bool {
	written, _ := strconv.ParseFloat(strconv.FormatFloat(x, 'e', -1, 32), 64)
	return x == float64(float32(x)) || x == written
}

// IntRange holds the count, minimum and maximum of some integers. All are 0 if there are none.
type IntRange struct{ Count, Min, Max int64 }

// Add counts n occurrences of x.
func (r *IntRange) Add(x, n int64) { r.Merge(IntRange{n, x, x}) }

// Merge adds the integers of s.
func (r *IntRange) Merge(s IntRange) {
	if r.Count == 0 {
		*r = s
	} else if s.Count > 0 {
		*r = IntRange{r.Count + s.Count, min(r.Min, s.Min), max(r.Max, s.Max)}
	}
}

// CodeBounds encodes or decodes Min and Max, as floats.
func (r *IntRange) CodeBounds(c *Codec) {
	r.Min = int64(c.Bounded(float64(r.Min), 1<<53-1))
	r.Max = int64(c.Bounded(float64(r.Max), 1<<53-1))
}
