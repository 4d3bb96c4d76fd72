package lanczos

import (
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
)

// This file has helpers for the small dense matrices with which worker 0 computes its decisions, such as projections
// and Gram matrices. They are row-major float64 slices. The helpers use internal/linalg and explicit roundings, so that
// every processor gives the same bits.

// tiny stands for 0 where a number must be positive. It is below the square of any nonzero float32.
const tiny = 1e-100

// negated returns -x in new memory.
func negated(x []float64) []float64 {
	return buffer.Map(x, func(v float64) float64 { return -v })
}

// identity returns the n×n identity matrix.
func identity(n int) []float64 {
	a := make([]float64, n*n)
	for i := range n {
		a[i*n+i] = 1
	}
	return a
}

// product returns a·b, where b has n columns and at least one row.
func product(a, b []float64, n int) []float64 {
	m := len(b) / n
	c := make([]float64, len(a)/m*n)
	linalg.AddMul(c, a, m, m, b, n)
	return c
}

// transposedProduct returns aᵀ·b, where both have n columns.
func transposedProduct(a, b []float64, n int) []float64 {
	c := make([]float64, n*n)
	linalg.AddMulTransposed(c, a, n, n, b, n)
	return c
}

// inBasis returns zᵀ·a·z, which is the square matrix a in the basis of the n columns of z.
func inBasis(a, z []float64, n int) []float64 { return transposedProduct(z, product(a, z, n), n) }

// mirror returns the symmetric matrix that has the upper triangle of an n×n matrix.
func mirror(a []float64, n int) []float64 {
	return linalg.Symmetric(n, func(i, j int) float64 { return a[j*n+i] })
}

// symmetrize removes the asymmetry that rounding has caused.
func symmetrize(a []float64, n int) {
	for i := range n {
		for j := range i {
			mean := float64((a[i*n+j] + a[j*n+i]) * 0.5)
			a[i*n+j] = mean
			a[j*n+i] = mean
		}
	}
}

// gradedEigen returns the descending eigenvalues of the symmetric n×n matrix a in the basis z, and the eigenvectors as
// combinations of z's columns. An eigensolver's errors follow the largest value, so the values that are far below it
// are computed again within their own subspace.
//
// z is n×n too. The values are those of zᵀ·a·z. If y has its eigenvectors as columns, then vectors is the n×n matrix
// z·y, whose column j belongs to values[j].
func gradedEigen(a, z []float64, n int) (values, vectors []float64) {
	// A value below this share of the largest has lost 6 of its 16 digits, and is left to the next turn of the loop.
	const far = 1e-6
	values = make([]float64, 0, n)
	vectors = make([]float64, n*n)
	for left := n; left > 0; left = n - len(values) {
		// z has left columns here. Eigen returns descending eigenvalues, and their eigenvectors as the columns of y.
		some, y := linalg.NewSpectrum(mirror(inBasis(a, z, left), left), left).Eigen(left)
		large := 1
		for large < left && (some[large] > float64(far*some[0]) || some[0] <= 0) {
			large++
		}
		// Keep the eigenvectors of the large values. The others are the basis z of the next turn.
		y = product(z, y, left)
		z = nil
		for i := range n {
			copy(vectors[i*n+len(values):], y[i*left:][:large])
			z = append(z, y[i*left+large:(i+1)*left]...)
		}
		values = append(values, some[:large]...)
	}
	return values, vectors
}
