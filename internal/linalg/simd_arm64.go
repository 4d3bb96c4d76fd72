package linalg

// Every arm64 processor has NEON.
const simdName = "neon"

// The functions below have the contracts of those for amd64. Only the kernels that take most of the time of default
// jobs have a NEON version. The files *_other.go stand in for the rest.

func simdAddRows(sums []float64, offsets, index []uint32, values, matrix []float32, width int) int {
	if !useSIMD || width == 0 {
		return 0
	}
	for i, hi := range offsets[1:] {
		if lo := offsets[i]; lo < hi {
			addRowsNEON(&sums[i*width], &matrix[0], width, &index[lo], &values[lo], int(hi-lo))
		}
	}
	return width
}

func simdScatterRows(sum []float64, index []uint32, values []float32, row []float64) int {
	if !useSIMD || len(index) == 0 || len(row) == 0 {
		return 0
	}
	scatterRowsNEON(&sum[0], &row[0], len(row), &index[0], &values[0], len(index))
	return len(row)
}

func simdMulTransposed[T float32 | float64](sum []float64, a []T, stride, m int, b []float64, n, rows int) int {
	return addProduct(sum, a, b, m, n, rows, 1, stride)
}

func simdMul[T float32 | float64](b []float64, a []T, stride, m int, h []float64, n, rows int) int {
	return addProduct(b, a, h, rows, n, m, stride, 1)
}

// addProduct adds a[i*aRow+p*aStep] * b[p*n+j] to c[i*n+j], and returns the number of columns that it has done.
func addProduct[T float32 | float64](c []float64, a []T, b []float64, rows, n, depth, aRow, aStep int) int {
	if !useSIMD || depth == 0 {
		return 0
	}
	for i := 0; i < rows; i += 4 { // a few at a time, since assembly cannot be preempted
		switch a := any(&a[i*aRow]).(type) {
		case *float32:
			addProductMixedNEON(&c[i*n], a, &b[0], min(4, rows-i), n, depth, n, aRow, aStep, n)
		case *float64:
			addProductDoublesNEON(&c[i*n], a, &b[0], min(4, rows-i), n, depth, n, aRow, aStep, n)
		}
	}
	return n
}

func simdMulTransposedSingles(product, a []float32, m int, b []float32, n, rows int) (tall, broad int) {
	if !useSIMD {
		return 0, 0
	}
	clear(product) // a sum that begins at 0 is never -0, so adding it to 0 keeps its bits
	addProductSinglesNEON(&product[0], &a[0], &b[0], m, n, rows, n, 1, m, n)
	return m, n
}

func simdAddMulSingles(b, a []float32, m int, h []float32, n, rows int) (tall, broad int) {
	if !useSIMD {
		return 0, 0
	}
	addProductSinglesNEON(&b[0], &a[0], &h[0], rows, n, together, n, m, 1, n)
	return rows, n
}
