package linalg

import "math"

// The functions in this file work on dense columns of a table, which have a number for each row.

// Bounds returns the smallest and the largest of some numbers. Both are NaN if any number is, and neither is -0.
func Bounds(x []float64) (least, most float64) {
	least, most = math.Inf(1), math.Inf(-1)
	for _, value := range x[simdBounds(&least, &most, x):] {
		least, most = min(least, value), max(most, value)
	}
	return least + 0, most + 0
}

// CountAbove returns how many numbers exceed an edge.
func CountAbove(x []float64, edge float64) int64 {
	done, count := simdCountAbove(x, edge)
	for _, value := range x[done:] {
		count += int64(OneIf(value > edge))
	}
	return count
}

// LeadingBetween returns how many numbers at the start of x lie strictly between low and high.
func LeadingBetween(x []float64, low, high float64) int {
	n := simdLeadingBetween(x, low, high)
	for n < len(x) && low < x[n] && x[n] < high {
		n++
	}
	return n
}

const (
	roundToInteger = 0x1.8p52 // a sum with this has no bits left for a fraction
	decimalNoise   = 1e-30    // a squared relative error; rounding a decimal and scaling it explain a fifth of that error
)

// LeadingWithMoreDecimals returns how many numbers at the start of x certainly have more decimals than a power of ten has
// zeros. It also stops at a few numbers that do, and at all beyond 10¹⁵/power, but needs no division.
func LeadingWithMoreDecimals(x []float64, power float64) int {
	n := simdLeadingWithMoreDecimals(x, power)
	for ; n < len(x); n++ {
		scaled := float64(x[n] * power)
		if fraction := scaled - (scaled + roundToInteger - roundToInteger); !(fraction*fraction > scaled*scaled*decimalNoise) {
			break
		}
	}
	return n
}

// CutHigh splits each number exactly into a high part, which is a multiple of 2⁻⁵³·pivot, and a remainder of at most
// that size. It stores the remainders in rest, which may be x, and reports whether any is nonzero. The pivot must be a
// power of two, and at least twice the sum of all magnitudes. The returned sum of the high parts is then exact, in any
// order (ExtractVector of Rump, Ogita and Oishi, "Accurate floating-point summation, part I", 2008).
func CutHigh(rest, x []float64, pivot float64) (sum float64, remains bool) {
	checkLength(len(x), len(rest))
	var bits uint64
	for i := simdCutHigh(&sum, &bits, rest, x, pivot); i < len(x); i++ {
		high := (x[i] + pivot) - pivot
		sum += high
		rest[i] = x[i] - high
		bits |= math.Float64bits(rest[i])
	}
	return sum, bits<<1 != 0
}

// SplitSquares sets high to the rounded squares of some numbers, and low to what the rounding has lost.
func SplitSquares(high, low, x []float64) {
	for i := simdSplitSquares(high[:len(x)], low[:len(x)], x); i < len(x); i++ {
		high[i] = float64(x[i] * x[i])
		low[i] = math.FMA(x[i], x[i], -high[i])
	}
}

// Standardize sets dst[i] = (x[i] - center) / scale, with 0 in place of -0.
func Standardize(dst []float32, x []float64, center, scale float64) {
	checkLength(len(x), len(dst))
	for i := simdStandardize(dst, x, center, scale); i < len(x); i++ {
		dst[i] = float32((x[i]-center)/scale) + 0
	}
}

// ColumnGroup is the most columns that AddColumns and DotColumns take. Several streams from memory are faster than one.
const ColumnGroup = 4

// AddColumns adds each column times its weight to dst, one column after another.
func AddColumns(dst []float64, columns [][]float32, weights []float32) {
	done := simdAddColumns(dst, columns, weights)
	for j, column := range columns {
		for i, x := range column[done:len(dst)] {
			dst[done+i] += product(weights[j], x)
		}
	}
}

// DotColumns returns the dot product of the factors and each column, or with squared set, its elementwise square.
// Each sum has four lanes, so that an addition need not wait for the one before.
func DotColumns(factors []float64, columns [][]float32, squared bool) (sums [ColumnGroup]float64) {
	var lanes [ColumnGroup][4]float64
	done := simdDotColumns(&lanes, factors, columns, squared)
	for j, column := range columns {
		for i := done; i < len(factors); i++ {
			term := float64(factors[i] * float64(column[i]))
			if squared {
				term = float64(term * float64(column[i]))
			}
			lanes[j][i&3] += term
		}
		sums[j] = Sum(lanes[j][:])
	}
	return sums
}
