package linalg

// The functions below return how many leading rows and columns of the result they have computed.

func simdMulTransposedSingles(product, a []float32, m int, b []float32, n, rows int) (tall, broad int) {
	step, kernel := 4, mulTransposedStripAVX2
	if useAVX512 {
		step, kernel = together, mulTransposedTileAVX512
	}
	if !useSIMD {
		return 0, 0
	}
	tall, broad = m-m%step, n-n%together
	for i := 0; i < tall; i += step {
		for j := 0; j < broad; j += together {
			kernel(&product[i*n+j], &a[i], &b[j], m, n, rows)
		}
	}
	return tall, broad
}

func simdAddMulSingles(b, a []float32, m int, h []float32, n, rows int) (tall, broad int) {
	if !useSIMD {
		return 0, 0
	}
	broad = n - n%together
	if useAVX512 {
		for j := 0; j < broad; j += together {
			addMulTileAVX512(&b[j], &a[0], &h[j], m, n, rows)
		}
		return rows, broad
	}
	tall = rows &^ 3
	for r := 0; r < tall; r += 4 {
		for j := 0; j < broad; j += together {
			addMulStripAVX2(&b[r*n+j], &a[r*m], &h[j], m, n, together)
		}
	}
	return tall, broad
}
