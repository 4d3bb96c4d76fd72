package linalg

// DotSingles returns the dot product of two vectors in float64, in 8 lanes, the products exact.
func DotSingles(x, y []float32) float64 {
	checkLength(len(x), len(y))
	var s [8]float64
	for i := simdDotSingles(x, y, &s); i < len(x); i++ {
		s[i&7] += product(x[i], y[i])
	}
	return tree(s[0], s[1], s[2], s[3], s[4], s[5], s[6], s[7])
}

// Axpy sets dst, which may be y, to y plus a multiple of x:
//
//	dst[i] = y[i] + scale*x[i]
func Axpy(dst, y, x []float32, scale float32) {
	checkLength(len(dst), len(y))
	checkLength(len(dst), len(x))
	for i := simdAxpy(dst, y, x, scale); i < len(dst); i++ {
		dst[i] = y[i] + float32(scale*x[i])
	}
}

// Multiply sets dst, which may be a or b, to their elementwise product.
func Multiply(dst, a, b []float32) {
	checkLength(len(dst), len(a))
	checkLength(len(dst), len(b))
	for i := simdMultiply(dst, a, b); i < len(dst); i++ {
		dst[i] = a[i] * b[i]
	}
}

// Invert replaces each element by its reciprocal.
func Invert(x []float32) {
	for i := simdInvert(x); i < len(x); i++ {
		x[i] = 1 / x[i]
	}
}

// The following functions work on rows that have all columns, and so need no indices: see batch.CSR.FullRows.

// DotRows sets dst to the DotSingles of the weights and each row of a matrix. These are the bits of GatherDot.
func DotRows(dst []float64, matrix, weights []float32) {
	checkLength(len(matrix), len(dst)*len(weights))
	for i := simdDotRows(dst, matrix, weights); i < len(dst); i++ {
		dst[i] = DotSingles(matrix[i*len(weights):][:len(weights)], weights)
	}
}

// ShiftAndScale sets dst[j] = (x[j] - centers[j]) * factors[j].
func ShiftAndScale(dst, x []float32, centers, factors []float64) {
	dst, centers, factors = dst[:len(x)], centers[:len(x)], factors[:len(x)]
	for j := simdShiftAndScale(dst, x, centers, factors); j < len(x); j++ {
		dst[j] = float32((float64(x[j]) - centers[j]) * factors[j])
	}
}
