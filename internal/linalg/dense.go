package linalg

import (
	"math"
	"slices"
)

// AddTo adds src to dst, which must be as long:
//
//	dst[i] += src[i]
func AddTo(dst, src []float32) { Add(dst, dst, src) }

// SubFrom replaces dst, the state after some steps, by what the steps changed:
//
//	dst[i] -= src[i]
func SubFrom(dst, src []float32) {
	checkLength(len(dst), len(src))
	for i := simdSub(dst, dst, src); i < len(dst); i++ {
		dst[i] -= src[i]
	}
}

// Scale multiplies x by a number.
func Scale(x []float32, by float32) {
	for i := range x {
		x[i] *= by
	}
}

// IsZero reports whether all elements of x equal 0, as -0 does too.
func IsZero[T float32 | float64](x []T) bool {
	for _, v := range x {
		if v != 0 {
			return false
		}
	}
	return true
}

// Finite reports whether x holds neither NaN nor an infinity.
func Finite(x []float32) bool {
	const exponent = 0x7f800000
	k, finite := simdFinite(x)
	bad := uint32(0)
	for _, v := range x[k:] {
		// The addition carries into the top bit if, and only if, all bits of
		// the exponent are set.
		bad |= math.Float32bits(v)&exponent + 1<<23
	}
	return finite && bad>>31 == 0
}

// BeginSum is AddTo on a zeroed dst, and also returns Finite(x):
//
//	dst[i] = 0 + x[i]
func BeginSum(dst, x []float32) (finite bool) {
	checkLength(len(dst), len(x))
	k, finite := simdBeginSum(dst, x)
	for i, v := range x[k:] {
		dst[k+i] = 0 + v // -0 becomes 0
	}
	return finite && Finite(x[k:])
}

// IsSum reports whether BeginSum would leave x unchanged and report it finite: x has no NaN, no infinity and no -0.
func IsSum(x []float32) bool {
	k, ok := simdIsSum(x)
	return ok && Finite(x[k:]) && !slices.ContainsFunc(x[k:], func(v float32) bool { return math.Float32bits(v) == 1<<31 })
}

// Ascending reports whether each of x is above the one before, and all are below 2^30.
func Ascending(x []uint32) bool {
	if len(x) == 0 {
		return true
	}
	k, ok := simdAscending(x)
	last, falls, all := x[k], uint32(0), x[k]
	for _, v := range x[k+1:] {
		falls |= v - last - 1 // the top bit is set if v is not above last
		all |= v
		last = v
	}
	return ok && falls>>31 == 0 && all>>30 == 0
}

// FiniteScalar reports whether x is neither NaN nor an infinity.
func FiniteScalar(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }

// Sum adds the elements of x in their order and type, without lanes.
func Sum[T int64 | float32 | float64](x []T) (sum T) {
	for _, v := range x {
		sum += v
	}
	return sum
}

// SumSquares returns the sum of x[i]² in float64, in 8 lanes.
func SumSquares(x []float32) float64 {
	var s [8]float64
	x = x[simdSquares(x, &s):]
	s0, s1, s2, s3, s4, s5, s6, s7 := s[0], s[1], s[2], s[3], s[4], s[5], s[6], s[7]
	for len(x) >= 8 {
		s0 += square(x[0])
		s1 += square(x[1])
		s2 += square(x[2])
		s3 += square(x[3])
		s4 += square(x[4])
		s5 += square(x[5])
		s6 += square(x[6])
		s7 += square(x[7])
		x = x[8:]
	}
	rest := [8]float64{s0, s1, s2, s3, s4, s5, s6, s7}
	for j, v := range x {
		rest[j] += square(v)
	}
	return tree(rest[0], rest[1], rest[2], rest[3], rest[4], rest[5], rest[6], rest[7])
}

// square returns x² exactly: the product has 48 significant bits, and a float64 holds 53.
func square(x float32) float64 { return float64(float64(x) * float64(x)) }

// Transpose sets dst to the transpose of a matrix with so many columns.
func Transpose[T any](dst, matrix []T, columns int) {
	rows := len(matrix) / columns
	for i := range rows {
		for j, x := range matrix[i*columns:][:columns] {
			dst[j*rows+i] = x
		}
	}
}

// Norms accumulates norms of float32 values that arrive in chunks; the result does not depend on the
// chunk boundaries. The zero value is empty.
type Norms struct {
	Squares   float64 // x[0]² + x[1]² + … in that order
	Absolutes float64 // |x[0]| + |x[1]| + …
}

// Add adds values.
func (n *Norms) Add(x []float32) {
	for _, v := range x {
		n.Squares += square(v)
		n.Absolutes += math.Abs(float64(v))
	}
}

// FirstAtLeast returns the index of the first score that is at least floor, or len(scores) if there is none.
func FirstAtLeast(scores []float32, floor float32) (i int) {
	for ; i+8 <= len(scores); i += 8 {
		s := scores[i : i+8 : i+8]
		if !(s[0] < floor && s[1] < floor && s[2] < floor && s[3] < floor &&
			s[4] < floor && s[5] < floor && s[6] < floor && s[7] < floor) {
			break
		}
	}
	for i < len(scores) && scores[i] < floor {
		i++
	}
	return i
}
