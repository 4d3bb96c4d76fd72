package stats

import (
	"math"
	"slices"

	"parley/internal/linalg"
)

// Dense has one number for each of some rows, all within the range of float32. Where values hardly recur, statistics
// take it several times as fast as a list of ValueCount, and with the same result.
type Dense struct {
	Values      []float64
	Least, Most float64

	// The exact sum of total is that of the values, and the exact sum of squares that of their squares. Both have a few
	// terms for each denseChunk values. They are empty until Sum is called.
	total, squares []float64
}

// Reset replaces the numbers, and keeps the memory. least and most are their bounds.
func (d *Dense) Reset(values []float64, least, most float64) {
	*d = Dense{Values: values, Least: least, Most: most, total: d.total[:0], squares: d.squares[:0]}
}

// Magnitude returns the largest absolute value.
func (d *Dense) Magnitude() float64 { return max(-d.Least, d.Most) }

// denseChunk is how many numbers are summed at a time. Their remainders stay in the processor's first cache.
const denseChunk = 512

// Sum sums the numbers and their squares, once for all statistics that take them. AddDense calls it, but a caller may
// do so earlier, while the numbers are in the processor's cache.
func (d *Dense) Sum() {
	if len(d.total) > 0 {
		return
	}
	var highs, lows [denseChunk]float64
	bound := float64(d.Magnitude() * d.Magnitude())
	for some := range slices.Chunk(d.Values, denseChunk) {
		highs, lows := highs[:len(some)], lows[:len(some)]
		d.total = appendTerms(d.total, highs, some, d.Magnitude())
		linalg.SplitSquares(highs, lows, some)
		d.squares = appendTerms(d.squares, highs, highs, bound)
		d.squares = appendTerms(d.squares, lows, lows, float64(bound*0x1p-52))
	}
}

// appendTerms appends a few terms with the same exact sum as up to denseChunk values, whose magnitudes are at most
// bound. It overwrites rest. Each term takes the next 43 bits of all values, so measurements need two or three.
func appendTerms(terms, rest, values []float64, bound float64) []float64 {
	_, exponent := math.Frexp(bound)
	pivot := math.Ldexp(2*denseChunk, exponent)
	for remains := true; remains; values = rest {
		var sum float64
		sum, remains = linalg.CutHigh(rest, values, pivot)
		terms = append(terms, sum)
		pivot = float64(pivot * (2 * denseChunk * 0x1p-53))
	}
	return terms
}

// AddDense is Add for each value.
func (s *ExactSum) AddDense(d *Dense) {
	d.Sum()
	for _, term := range d.total {
		s.addOnce(term)
	}
}

// AddDense is Add for each value.
func (m *ExactMoments) AddDense(d *Dense, squares bool) {
	m.Present += int64(len(d.Values))
	m.total.AddDense(d)
	d.eachOutside(m.Extremes.inner, m.Extremes.Add)
	if !squares {
		return
	}
	for _, term := range d.squares {
		m.squares.addOnce(term)
	}
}

// eachOutside calls add with each value that is not strictly within a range, which add may widen.
func (d *Dense) eachOutside(inner func() (low, high float64), add func(x float64, rows int64)) {
	low, high := inner()
	for rest := d.Values; d.Least <= low || d.Most >= high; low, high = inner() {
		at := linalg.LeadingBetween(rest, low, high)
		if at == len(rest) {
			return
		}
		add(rest[at], 1)
		rest = rest[at+1:]
	}
}

// AddDense is Add for each value.
func (e *Tails) AddDense(d *Dense) { d.eachOutside(e.inner, e.Add) }

// inner returns the range of the numbers that Add would ignore, which may be empty.
func (e *Extremes) inner() (low, high float64) {
	if len(e.Low) <= MaxOutliers {
		return math.Inf(1), math.Inf(-1)
	}
	return e.Low[MaxOutliers], e.High[MaxOutliers]
}

// AddDense is Add for each value.
func (s *MagnitudeHistogram) AddDense(d *Dense) {
	for _, x := range d.Values {
		if x != 0 {
			s.Orders[orderOf(x)]++
		}
	}
	s.see(d.Least)
	s.see(d.Most)
}
