package linalg

// The functions in this file work on rows that have all columns, and so need no indices: see batch.CSR.FullRows.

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
