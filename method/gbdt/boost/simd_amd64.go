package boost

import "parley/internal/process/simd"

// useSIMD says whether the AVX2 kernels are used. It is set at startup and by tests. Each simdX function below does the
// work of the portable function x for as many leading elements as fill whole vectors, and returns their number. The
// portable code does the rest.
var useSIMD = simd.AVX2Bits

// leading returns n rounded down to a multiple of step, which is a power of two, or 0 if the kernels are off.
func leading(n, step int) int {
	if !useSIMD {
		return 0
	}
	return n &^ (step - 1)
}

func simdQuantize(dst []sums, rows []derivatives, q *quantizer) int {
	n := leading(min(len(dst), len(rows)), 4)
	if n > 0 {
		quantizeAVX2(&dst[0].gradient, &rows[0].gradient, 2*n, &q.factors[0])
	}
	return n
}

// prefetch begins to load src[row·stride] for some rows, which lets more cache misses overlap than plain loads do.
// Short rows share their cache lines, and are left alone.
func prefetch(src []uint64, rows []uint16, stride int) {
	if useSIMD && stride >= 4 && len(rows) > 0 {
		prefetchAVX2(&src[0], &rows[0], len(rows), stride)
	}
}

func simdGather(dst, src []uint64, rows []uint16, stride int) int {
	n := leading(min(len(dst), len(rows)), 4)
	if n > 0 {
		gatherAVX2(&dst[0], &src[0], &rows[0], n, stride)
	}
	return n
}

func simdGatherFour(dst []wordChunk, at int, src []uint64, rows []uint16, stride int) int {
	n := leading(len(rows), 4)
	if n > 0 {
		gatherFourAVX2(&dst[0][at], &dst[1][at], &dst[2][at], &dst[3][at], &src[0], &rows[0], n, stride)
	}
	return n
}

// accumulators has the kernels by the bytes of a code, and by the number of codes less one.
var accumulators = [...][]func(histogram *int64, offsets *int, words *uint64, values *int64, n int){
	1: {accumulate1, accumulate2, accumulate3, accumulate4, accumulate5, accumulate6, accumulate7, accumulate8},
	2: {accumulateBundles1, accumulateBundles2, accumulateBundles3, accumulateBundles4}}

func simdAccumulate(histogram []sums, offsets []int, words []uint64, values []sums, codeBytes int) int {
	n := leading(min(len(words), len(values)), 4)
	if n > 0 {
		kernel := accumulators[codeBytes][len(offsets)-1]
		kernel(&histogram[0].gradient, &offsets[0], &words[0], &values[0].gradient, 2*n)
	}
	return n
}

// partitionShuffles[mask][side] is the byte shuffle that moves the rows of one side to the front of a vector of eight
// uint16 row indexes. Bit i of mask is the side of row i.
var partitionShuffles = func() (shuffles [256][2][16]byte) {
	for mask := range shuffles {
		var next [2]int
		for i := range byte(16) {
			side := mask >> (i / 2) & 1
			shuffles[mask][side][next[side]] = i
			next[side]++
		}
	}
	return shuffles
}()

func simdPartition(rows, scratch []uint16, codes []uint8, goesLeft []uint32) (done, left int) {
	n := leading(min(len(rows), len(scratch)), 8)
	if n == 0 {
		return 0, 0
	}
	return n, partitionAVX2(&rows[0], &scratch[0], n, &codes[0], &goesLeft[0], &partitionShuffles[0][0][0])
}

func simdAdd(dst, x, y []int64) int {
	n := leading(min(len(dst), len(x), len(y)), 4)
	if n > 0 {
		addAVX2(&dst[0], &x[0], &y[0], n)
	}
	return n
}

func simdSubtract(dst, x []int64) int {
	n := leading(min(len(dst), len(x)), 4)
	if n > 0 {
		subtractAVX2(&dst[0], &dst[0], &x[0], n)
	}
	return n
}

func simdDerive(f fusedLoss, dst []derivatives, margins []float64, labels, weights []float32, sums *laneSums) int {
	n := leading(min(len(dst), len(margins), len(labels), len(weights)), lanes)
	switch { // a call through a table would move sums to the heap
	case n == 0:
	case f.kind == squaredLoss:
		squaredAVX2(&dst[0].gradient, &margins[0], &labels[0], &weights[0], &sums.loss[0], f.positive, n)
	case f.kind == logisticLoss:
		logisticAVX2(&dst[0].gradient, &margins[0], &labels[0], &weights[0], &sums.loss[0], f.positive, n)
	case f.kind == poissonLoss:
		poissonAVX2(&dst[0].gradient, &margins[0], &labels[0], &weights[0], &sums.loss[0], f.positive, n)
	}
	return n
}

// simdSkip adds leading bins to left, of which none passes the test, and returns their number.
func simdSkip(bins []sums, left *sums, test *gainTest) int {
	if n := leading(len(bins), 4); n > 0 {
		return skipThresholdsAVX2(&bins[0].gradient, &left.gradient, 2*n, &test.g) / 2
	}
	return 0
}

func simdDescribe(bins []sums) (n int, present, gradients, packed uint64) {
	var used [8]uint64
	if n = leading(len(bins), 4); n > 0 {
		present = ^describeBinsAVX2(&bins[0].gradient, 2*n, &used[0]) >> (groupBins - n)
	}
	return n, present, used[0] | used[1] | used[2] | used[3], used[4] | used[5] | used[6] | used[7]
}
