package boost

import (
	"math"
	"math/bits"
)

// derivatives are the weighted gradient and Hessian of a row.
type derivatives struct{ gradient, hessian float32 }

// sums is one bin of a histogram: the sums of its rows' derivatives in fixed point, and their count. It has 128 bits,
// so that one SIMD instruction adds a row to it.
type sums struct {
	gradient int64
	packed   uint64 // the row count in the high bits, and the sum of the Hessians in the low scale.shift bits
}

func (s sums) plus(o sums) sums  { return sums{s.gradient + o.gradient, s.packed + o.packed} }
func (s sums) minus(o sums) sums { return sums{s.gradient - o.gradient, s.packed - o.packed} }

// scale is the fixed-point format of one tree's histograms. Its units are derived from the sums over all rows, so no
// sum over a subset can overflow.
type scale struct {
	gradientUnit, hessianUnit float64
	shift                     uint64 // the number of low bits of sums.packed that hold the Hessians
	long                      bool   // histograms consist of longBin instead of sums
}

const (
	// maxRows keeps the row counts of a model within 32 bits.
	maxRows int64 = 1<<32 - 1
	// valueBits is the number of bits that the sum of all absolute gradients takes in fixed point. It keeps every value
	// within ±2⁵¹, the range in which rounder works.
	valueBits = 50
	// Adding rounder to a float64 rounds it to the nearest integer, and leaves that integer in the low bits of the
	// mantissa. This converts floats to int64 with an addition, since AVX2 has no instruction for it.
	rounder = 0x1.8p52
	// tiny is smaller than any positive float32. Adding it keeps a unit from being 0 if all derivatives are 0.
	tiny = 1e-50
)

// newScale returns the fixed-point format for a tree, given the number of rows and the sums of their absolute gradients
// and of their Hessians. The row count gets the bits that it needs, and the Hessians the rest of the word, less two
// bits of headroom for the rounding of each row.
func newScale(rows int64, gradients, hessians float64) scale {
	shift := 64 - bits.Len64(uint64(max(1, rows)))
	return scale{gradientUnit: math.Ldexp(gradients+tiny, -valueBits),
		hessianUnit: math.Ldexp(hessians+tiny, -min(valueBits, shift-2)), shift: uint64(shift)}
}

// coarsen enlarges the units where they are finer than rowBits bits of the mean absolute gradient or the mean Hessian of
// a row. Every bit that it takes from a unit is one less in each bin that a trainer pushes.
func (f *scale) coarsen(rowBits int, gradient, hessian float64) {
	f.gradientUnit = max(f.gradientUnit, math.Ldexp(gradient, -rowBits))
	f.hessianUnit = max(f.hessianUnit, math.Ldexp(hessian, -rowBits))
}

func (f *scale) rows(s sums) int64       { return int64(s.packed >> (f.shift & 63)) }
func (f *scale) gradient(s sums) float64 { return float64(float64(s.gradient) * f.gradientUnit) }

func (f *scale) hessian(s sums) float64 {
	return float64(float64(int64(s.packed&(1<<(f.shift&63)-1))) * f.hessianUnit)
}

// quantizer has the constants that convert a row's derivatives to fixed point, each for the gradient and the Hessian. A
// value is multiplied by its factor and added to rounder. The offset then removes the bits of rounder, and for the
// Hessian also adds 1 to the row count.
type quantizer struct {
	factors, rounders [2]float64
	offsets           [2]uint64
}

func (f *scale) quantizer() quantizer {
	zero, row := math.Float64bits(rounder), uint64(1)<<f.shift
	return quantizer{[2]float64{1 / f.gradientUnit, 1 / f.hessianUnit}, [2]float64{rounder, rounder}, [2]uint64{-zero, row - zero}}
}

func (q *quantizer) of(d derivatives) sums {
	gradient := math.Float64bits(float64(float64(d.gradient)*q.factors[0]) + rounder)
	hessian := math.Float64bits(float64(float64(d.hessian)*q.factors[1]) + rounder)
	return sums{int64(gradient + q.offsets[0]), hessian + q.offsets[1]}
}

// exactSum sums floats of very different magnitudes, with the same result in any order and grouping. Each term is
// truncated to 24 significant bits and added to the integer for its exponent: element i counts units of
// 2^(8i-exactBias-24). Two exactSums are added element by element.
type exactSum [exactWords]int64

// An exactSum covers magnitudes from about 2^-exactBias to 2^(8·exactWords-exactBias). Smaller terms count as 0.
const exactWords, exactBias = 80, 240

// add adds x to the sum. It returns false, and adds nothing, if x is NaN, infinite or too large to represent.
func (s *exactSum) add(x float64) bool {
	if !(math.Abs(x) < 1<<(8*exactWords-exactBias-1)) {
		return false
	}
	fraction, exponent := math.Frexp(x)
	if at := exponent + exactBias; at >= 0 {
		s[at/8] += int64(fraction*(1<<24)) << (at % 8)
	}
	return true
}

func (s *exactSum) value() (x float64) {
	for i, n := range s {
		if n != 0 {
			x += math.Ldexp(float64(n), 8*i-exactBias-24)
		}
	}
	return x
}
