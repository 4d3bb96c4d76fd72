package stats

import (
	"math"
	"math/big"
	"math/bits"
	"slices"
)

// chunks is the number of words in a sum: enough for 2^60 times the largest float64.
const chunks = 67

// sumUnit is the weight of bit 0 of chunk 0: 2^-1075.
const sumUnit = 1075

// ExactSum adds float64 values without rounding, so the order of additions and merges does not matter. It is the small
// superaccumulator of Neal, "Fast exact summation using small and large superaccumulators", 2015. Its value is Σ
// chunk[i] · 2^(32i-1075). Chunks overlap by 32 bits, so that carries can be deferred.
type ExactSum struct {
	chunk [chunks]int64
	added int // since carries were last propagated
}

// spare is the number of additions below 2^53 that fit before carries must be propagated.
const spare = 1<<10 - 2

// addOnce adds x, which is finite.
func (s *ExactSum) addOnce(x float64) {
	low, high, i := split(x)
	s.chunk[i] += low
	s.chunk[i+1] += high
	s.added++
	if s.added > spare {
		s.propagate()
	}
}

// split returns what x adds to chunk i and to the next.
func split(x float64) (low, high int64, i uint64) {
	b := math.Float64bits(x)
	exponent := b >> 52 & 0x7FF
	mantissa, sign := b&(1<<52-1)|min(exponent, 1)<<52, int64(b)>>63|1
	shift := max(exponent, 1) & 31
	return sign * int64(uint32(mantissa<<shift)), sign * int64(mantissa>>(32-shift)), exponent >> 5
}

// Add adds x, which is finite, n times.
func (s *ExactSum) Add(x float64, n int64) {
	if n == 1 {
		s.addOnce(x)
		return
	}
	if n > mostTimes && math.Abs(x) < 1e290 { // the product with a power of two is exact
		s.Add(x*mostTimes, n/mostTimes)
		n %= mostTimes
	}
	low, high, i := split(x)
	for ; n > 0; n -= mostTimes {
		times := min(n, mostTimes)
		s.chunk[i] += low * times
		s.chunk[i+1] += high & 0xFFFFFFFF * times
		s.chunk[i+2] += high >> 32 * times
		s.added++
		if s.added > spare {
			s.propagate()
		}
	}
}

// AddAll is Add for each value. The sum stays in a pair of floats as long as that is exact, which is much faster.
func (s *ExactSum) AddAll(values []ValueCount) {
	var high, low float64
	for _, v := range values {
		nextHigh, rest := twoSum(high, v.Value)
		if nextLow, lost := twoSum(low, rest); lost == 0 && v.Rows == 1 {
			high, low = nextHigh, nextLow
		} else {
			s.Add(v.Value, v.Rows)
		}
	}
	s.addOnce(high)
	s.addOnce(low)
}

// twoSum returns a + b and its rounding error, which is NaN after an overflow (Knuth's algorithm).
func twoSum(a, b float64) (sum, rest float64) {
	sum = a + b
	part := sum - a
	return sum, (a - (sum - part)) + (b - part)
}

// mostTimes bounds the count n by which Add multiplies a 32-bit part of a number, so that the product stays below 2^53.
const mostTimes = 1 << 20

// addSquare adds x² n times. The square is split exactly into its rounding and the rest,
// which math.FMA gives on all machines; where x² is below 2^-969 the rest is
// rounded, alike everywhere.
func (s *ExactSum) addSquare(x float64, n int64) {
	high := float64(x * x)
	s.Add(high, n)
	if rest := math.FMA(x, x, -high); rest != 0 {
		s.Add(rest, n)
	}
}

// addSquares is addSquare for each value.
func (s *ExactSum) addSquares(values []ValueCount) {
	var highs, rests [64]ValueCount
	for some := range slices.Chunk(values, len(highs)) {
		inexact := 0
		for i, v := range some {
			high := float64(v.Value * v.Value)
			highs[i] = ValueCount{high, v.Rows}
			if rest := math.FMA(v.Value, v.Value, -high); rest != 0 {
				rests[inexact] = ValueCount{rest, v.Rows}
				inexact++
			}
		}
		s.AddAll(highs[:len(some)])
		s.AddAll(rests[:inexact])
	}
}

// subtractSquare takes back what addSquare has added.
func (s *ExactSum) subtractSquare(x float64) {
	high := float64(x * x)
	s.addOnce(-high)
	s.addOnce(-math.FMA(x, x, -high))
}

// Merge adds what t holds.
func (s *ExactSum) Merge(t *ExactSum) {
	s.propagate()
	t.propagate()
	for i, c := range t.chunk {
		s.chunk[i] += c
	}
	s.propagate()
}

// propagate normalizes s: all chunks but the last, which has the sign, are then in [0, 2^32).
func (s *ExactSum) propagate() {
	for i := range chunks - 1 {
		s.chunk[i+1] += s.chunk[i] >> 32
		s.chunk[i] &= 0xFFFFFFFF
	}
	s.added = 0
}

// units returns the sum in units of 2^-1075.
func (s *ExactSum) units() *big.Int {
	s.propagate()
	total := big.NewInt(s.chunk[chunks-1])
	var shift uint
	for i := chunks - 2; i >= 0; i-- {
		shift += 32
		if s.chunk[i] != 0 { // few are
			total.Lsh(total, shift)
			total.Add(total, big.NewInt(s.chunk[i]))
			shift = 0
		}
	}
	return total.Lsh(total, shift)
}

// setUnits is the inverse of units. It reports whether the value fits.
func (s *ExactSum) setUnits(units *big.Int) bool {
	if units.BitLen() > 32*(chunks-1)+60 {
		return false
	}
	*s = ExactSum{}
	const perWord = bits.UintSize / 32
	for i, word := range units.Bits() {
		for j := range perWord {
			if at := perWord*i + j; at < chunks {
				s.chunk[at] = int64(uint64(word) >> (32 * j) & 0xFFFFFFFF)
			} else {
				s.chunk[chunks-1] += int64(uint64(word)>>(32*j)&0xFFFFFFFF) << 32
			}
		}
	}
	if units.Sign() < 0 {
		for i := range s.chunk {
			s.chunk[i] = -s.chunk[i]
		}
	}
	s.propagate()
	return true
}

// Code encodes or decodes s, as a sign and a magnitude.
func (s *ExactSum) Code(c *Codec) {
	units := new(big.Int)
	if !c.Decoding() {
		units = s.units()
	}
	negative, magnitude := c.Flag(units.Sign() < 0), c.Bytes(units.Bytes())
	if !c.Decoding() {
		return
	}
	c.Require(len(magnitude) > 0 && magnitude[0] != 0 || len(magnitude) == 0 && !negative)
	units.SetBytes(magnitude)
	if negative {
		units.Neg(units)
	}
	c.Require(s.setUnits(units))
}

// Over returns the sum divided by n > 0, correctly rounded.
func (s *ExactSum) Over(n int64) float64 {
	mean, _ := moments(s, new(ExactSum), n)
	return mean
}

// moments returns the mean and the population standard deviation of n > 0 numbers, given their sum and sum of squares.
// The mean and the variance are correctly rounded.
func moments(total, squares *ExactSum, n int64) (mean, deviation float64) {
	s, count := total.units(), big.NewInt(n)
	one := new(big.Int).Lsh(big.NewInt(1), sumUnit)
	mean, _ = new(big.Rat).SetFrac(s, new(big.Int).Mul(count, one)).Float64()
	// n·Σx² - (Σx)², in units of 2^-2150.
	d := new(big.Int).Mul(squares.units(), one)
	d.Mul(d, count)
	d.Sub(d, new(big.Int).Mul(s, s))
	if d.Sign() <= 0 { // below 0 only where squares were rounded
		return mean, 0
	}
	scale := new(big.Int).Mul(one, one)
	scale.Mul(scale, new(big.Int).Mul(count, count))
	variance, _ := new(big.Rat).SetFrac(d, scale).Float64()
	return mean, math.Sqrt(variance)
}
