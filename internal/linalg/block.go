package linalg

// The products in this file use float32 throughout, which is several times as fast as panel.go. They suit small
// corrections, and partial sums that are accumulated in float64. Matrices are dense and row-major.

// MulTransposedSingles sets the m×n matrix product to aᵀ·b, where a has m columns and b has n. It sums over the rows r
// in order and in float32, so the rounding error grows with their number:
//
//	product[i*n+j] = Σ_r a[r*m+i] * b[r*n+j]
func MulTransposedSingles(product, a []float32, m int, b []float32, n int) {
	rows := checkBlocks(a, m, b, n)
	if len(product) != m*n {
		panic(badPanel)
	}
	tall, broad := 0, 0
	if rows > 0 {
		tall, broad = simdMulTransposedSingles(product, a, m, b, n, rows)
	}
	for i := range m {
		from := 0
		if i < tall {
			from = broad
		}
		to := product[i*n+from : (i+1)*n]
		if len(to) == 0 {
			continue
		}
		clear(to)
		for r := range rows {
			x, row := a[r*m+i], b[r*n+from:(r+1)*n]
			for j, y := range row {
				to[j] += float32(x * y)
			}
		}
	}
}

// together is how many columns AddMulSingles sums up before it adds the sum to b.
const together = 16

// AddMulSingles adds the product of a matrix of m columns and the m×n matrix h to b:
//
//	b[r*n+j] += Σ_i a[r*m+i] * h[i*n+j]
//
// for 16 columns i at a time.
func AddMulSingles(b, a []float32, m int, h []float32, n int) {
	rows := checkBlocks(a, m, b, n)
	if len(h) != m*n {
		panic(badPanel)
	}
	for lo := 0; lo < m; lo += together {
		hi, tall, broad := min(m, lo+together), 0, 0
		if hi-lo == together && rows > 0 {
			tall, broad = simdAddMulSingles(b, a[lo:], m, h[lo*n:], n, rows)
		}
		if tall == rows && broad == n {
			continue
		}
		for r := range rows {
			from := 0
			if r < tall {
				from = broad
			}
			for j := from; j < n; j++ {
				sum := float32(0)
				for i := lo; i < hi; i++ {
					sum += float32(a[r*m+i] * h[i*n+j])
				}
				b[r*n+j] += sum
			}
		}
	}
}

// checkBlocks returns the number of rows of a and b.
func checkBlocks(a []float32, m int, b []float32, n int) (rows int) {
	if n < 1 || m < 1 || len(b)%n != 0 || len(a) != len(b)/n*m {
		panic(badPanel)
	}
	return len(b) / n
}
