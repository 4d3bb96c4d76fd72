package linalg

import "math"

// These functions run the kernels of columns.go on as many leading rows as they take, and return that number.

func simdBounds(least, most *float64, x []float64) int {
	k := whole(len(x))
	if k > 0 {
		var lanes [12]float64
		boundsAVX2(&lanes, &x[0], k)
		nanOrZero := Sum(lanes[8:])
		*least = min(lanes[0], lanes[1], lanes[2], lanes[3]) + nanOrZero
		*most = max(lanes[4], lanes[5], lanes[6], lanes[7]) + nanOrZero
	}
	return k
}

func simdCutHigh(sum *float64, bits *uint64, rest, x []float64, pivot float64) int {
	k := whole(len(x))
	if k > 0 {
		var lanes [12]float64
		cutHighAVX2(&lanes, &rest[0], &x[0], pivot, k)
		*sum = Sum(lanes[:8])
		for _, lane := range lanes[8:] {
			*bits |= math.Float64bits(lane)
		}
	}
	return k
}

func simdSplitSquares(high, low, x []float64) int {
	k := whole(len(x))
	if k > 0 {
		splitSquaresAVX2(&high[0], &low[0], &x[0], k)
	}
	return k
}

func simdStandardize(dst []float32, x []float64, center, scale float64) int {
	k := whole(len(x))
	if k > 0 {
		standardizeAVX2(&dst[0], &x[0], center, scale, k)
	}
	return k
}

// groupOf returns the addresses of columns of at least so many rows. It repeats them to fill a group.
func groupOf(columns [][]float32, rows int) (group [ColumnGroup]*float32) {
	for j := range group {
		group[j] = &columns[j%len(columns)][:rows][0]
	}
	return group
}

func simdAddColumns(dst []float64, columns [][]float32, weights []float32) int {
	k := whole(len(dst))
	if k == 0 || len(columns) != ColumnGroup {
		return 0
	}
	var doubles [ColumnGroup]float64
	AppendDoubles(doubles[:0], weights[:ColumnGroup])
	addColumnsAVX2(&dst[0], new(groupOf(columns, k)), &doubles, k)
	return k
}

func simdDotColumns(lanes *[ColumnGroup][4]float64, factors []float64, columns [][]float32, squared bool) int {
	k := whole(len(factors))
	if k > 0 && squared {
		dotSquaresAVX2(lanes, &factors[0], new(groupOf(columns, k)), k)
	} else if k > 0 {
		dotColumnsAVX2(lanes, &factors[0], new(groupOf(columns, k)), k)
	}
	return k
}

func simdCountAbove(x []float64, edge float64) (k int, count int64) {
	var lanes [8]int64
	if k = whole(len(x)); k > 0 {
		countAboveAVX2(&lanes, &x[0], edge, k)
	}
	return k, Sum(lanes[:])
}

func simdLeadingBetween(x []float64, low, high float64) int {
	if k := whole(len(x)); k > 0 {
		return leadingBetweenAVX2(&x[0], low, high, k)
	}
	return 0
}

func simdLeadingWithMoreDecimals(x []float64, power float64) int {
	if k := whole(len(x)); k > 0 {
		return leadingWithMoreDecimalsAVX2(&x[0], power, roundToInteger, decimalNoise, k)
	}
	return 0
}

func simdSubtractScalar(dst, x []float64, y float64) int {
	k := whole(len(x))
	if k > 0 {
		subtractScalarAVX2(&dst[0], &x[0], y, k)
	}
	return k
}

func simdDivideScalar(x []float64, y float64) int {
	k := whole(len(x))
	if k > 0 {
		divideScalarAVX2(&x[0], &x[0], y, k)
	}
	return k
}

// keepOrders has, for each set of 8 lanes, the permutation that moves them to the front.
var keepOrders = func() (orders [256][8]byte) {
	for set := range orders {
		n := 0
		for lane := range 8 {
			orders[set][n] = byte(lane)
			n += set >> lane & 1
		}
	}
	return orders
}()

// simdNonzeros takes all of the row or none.
func simdNonzeros(index []uint32, values, row []float32) (n int, taken bool) {
	if !useSIMD || len(row) == 0 || len(index) > math.MaxInt32 {
		return 0, false
	}
	return nonzerosAVX2(&index[0], &values[0], &row[0], &keepOrders, len(row)), true
}

// simdCompact also returns how many pairs it has written.
func simdCompact(index []uint32, values []float32, columns []uint32, x []float32) (k, n int) {
	if k = whole(len(x)); k > 0 {
		n = compactAVX2(&index[0], &values[0], &columns[0], &x[0], &keepOrders, k)
	}
	return k, n
}

// simdMarkZeros also returns the bits of the largest magnitude, shifted left by one.
func simdMarkZeros(columns []uint32, x []float32, column uint32, missing float32) (k int, largest uint32) {
	if k = whole(len(x)); k > 0 {
		largest = markZerosAVX2(&columns[0], &x[0], column, missing, k)
	}
	return k, largest
}

func simdLeadingWithin(index []uint32, values []float32, columns []uint32, low, high []float32) int {
	if k := whole(len(index)); k > 0 {
		return leadingWithinAVX2(&index[0], &values[0], &columns[0], &low[0], &high[0], k)
	}
	return 0
}

// simdMaxIndex takes all of the columns or none.
func simdMaxIndex(index []uint32) (largest uint32, taken bool) {
	if whole(len(index)) == 0 {
		return 0, false
	}
	return maxIndexAVX2(&index[0], len(index)), true
}

// leadingLanes has a mask of the first n of 8 lanes at position 8-n.
var leadingLanes = [16]int32{-1, -1, -1, -1, -1, -1, -1, -1}

func simdDotRows(dst []float64, matrix, weights []float32) int {
	k := whole(len(weights))
	if k == 0 || len(dst) == 0 {
		return 0
	}
	dotRowsAVX2(&dst[0], &matrix[0], &weights[0], &leadingLanes[8-len(weights)%8], len(dst), len(weights), k)
	return len(dst)
}

func simdShiftAndScale(dst, x []float32, centers, factors []float64) int {
	k := whole(len(x))
	if k > 0 {
		shiftAndScaleAVX2(&dst[0], &x[0], &centers[0], &factors[0], k)
	}
	return k
}
