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
}

// Magnitude returns the largest absolute value.
func (d *Dense) Magnitude() float64 { return max(-d.Least, d.Most) }

// denseChunk is how many numbers are summed at a time. Their remainders stay in the processor's first cache.
const denseChunk = 512

// AddDense is Add for each value.
func (s *ExactSum) AddDense(d *Dense) {
	var rest [denseChunk]float64
	for some := range slices.Chunk(d.Values, denseChunk) {
		s.addChunk(rest[:len(some)], some, d.Magnitude())
	}
}

// addChunk adds up to denseChunk numbers, whose magnitudes are at most bound, and overwrites rest. Each step takes the
// next 43 bits of all numbers, so measurements need two or three.
func (s *ExactSum) addChunk(rest, values []float64, bound float64) {
	_, exponent := math.Frexp(bound)
	pivot := math.Ldexp(2*denseChunk, exponent)
	for remains := true; remains; values = rest {
		var sum float64
		sum, remains = linalg.CutHigh(rest, values, pivot)
		s.addOnce(sum)
		pivot = float64(pivot * (2 * denseChunk * 0x1p-53))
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
	var highs, lows [denseChunk]float64
	bound := float64(d.Magnitude() * d.Magnitude())
	for some := range slices.Chunk(d.Values, denseChunk) {
		highs, lows := highs[:len(some)], lows[:len(some)]
		linalg.SplitSquares(highs, lows, some)
		m.squares.addChunk(highs, highs, bound)
		m.squares.addChunk(lows, lows, float64(bound*0x1p-52))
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
