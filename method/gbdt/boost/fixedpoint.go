package boost

import (
	"math"
	"math/bits"
	"unsafe"
)

// derivatives are the weighted gradient and Hessian of a row.
type derivatives struct{ gradient, hessian float32 }

// sums is a bin of a histogram: sums over rows in fixed point, which one vector instruction adds.
type sums struct {
	gradient int64
	packed   uint64 // the number of rows in the high bits, and the Hessians below
}

func (s sums) plus(o sums) sums  { return sums{s.gradient + o.gradient, s.packed + o.packed} }
func (s sums) minus(o sums) sums { return sums{s.gradient - o.gradient, s.packed - o.packed} }

// scale is the fixed-point format of one tree. Its units follow from the sums over all rows, so no sum can overflow.
type scale struct {
	gradientUnit, hessianUnit float64
	shift                     uint64 // the bits of the Hessians
	long                      bool   // histograms have longBins
	padded                    bool   // each Hessian gets one unit more: see setup.Unbiased
}

const (
	// maxRows keeps the row counts of a model within 31 bits.
	maxRows = 1<<31 - 1
	// valueBits bounds the integers that rounder converts.
	valueBits = 50
	// Adding rounder to a float64 leaves the nearest integer in its low bits.
	rounder = 0x1.8p52
	// tiny is below any float32, and keeps a unit from being 0.
	tiny = 1e-50
)

// newScale returns the format for so many rows, given the sums of their absolute gradients and their Hessians.
func newScale(rows int64, gradients, hessians float64) scale {
	shift := 64 - bits.Len64(uint64(max(1, rows)))
	return scale{gradientUnit: math.Ldexp(gradients+tiny, -valueBits),
		hessianUnit: math.Ldexp(hessians+tiny, -min(valueBits, shift-2)), shift: uint64(shift)}
}

func (f *scale) rows(s sums) int64       { return int64(s.packed >> (f.shift & 63)) }
func (f *scale) gradient(s sums) float64 { return float64(float64(s.gradient) * f.gradientUnit) }

func (f *scale) hessian(s sums) float64 {
	return float64(float64(int64(s.packed&(1<<(f.shift&63)-1))) * f.hessianUnit)
}

// quantizer has the constants that convert derivatives to a scale.
type quantizer struct {
	factors, rounders [2]float64
	offsets           [2]uint64
}

func (f *scale) quantizer() quantizer {
	zero, row := math.Float64bits(rounder), uint64(1)<<f.shift
	if f.padded {
		row++
	}
	return quantizer{[2]float64{1 / f.gradientUnit, 1 / f.hessianUnit}, [2]float64{rounder, rounder}, [2]uint64{-zero, row - zero}}
}

func (q *quantizer) of(d derivatives) sums {
	gradient := math.Float64bits(float64(float64(d.gradient)*q.factors[0]) + rounder)
	hessian := math.Float64bits(float64(float64(d.hessian)*q.factors[1]) + rounder)
	return sums{int64(gradient + q.offsets[0]), hessian + q.offsets[1]}
}

// exactSum adds numbers of any magnitude to 24 bits each, with the same result in any order and grouping. Element i
// counts units of 2^(8i-exactBias-24), and two sums are added element by element.
type exactSum [exactWords]int64

const exactWords, exactBias = 80, 240

// add reports false for a number that is not finite, or too large.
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

// view returns the memory of a slice as elements of another type. Neither type may contain pointers.
func view[To, From any](x []From) []To {
	var to To
	var from From
	n := uintptr(len(x)) * unsafe.Sizeof(from) / unsafe.Sizeof(to)
	if n == 0 {
		return nil
	}
	return unsafe.Slice((*To)(unsafe.Pointer(&x[0])), n)
}
