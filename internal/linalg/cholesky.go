package linalg

import "math"

// There are three Cholesky factorizations. They round differently, and model hashes depend on each:
//
//   - Factor is for many small matrices. It sums in order, and clamps small pivots.
//   - Triangle.Factor is for one large matrix. It sums by Dot on all cores, and reports dependent rows.
//   - Cholesky is for orthogonalization. It updates whole rows, and also inverts the factor.
//
// Square matrices are row-major.

// Factor replaces the lower triangle of a matrix of n rows by its Cholesky factor L, with a = L·Lᵀ. Pivot i is
// raised to least[i]. If a is a semidefinite matrix plus the diagonal least, that only corrects rounding errors.
func Factor(a []float64, n int, least []float64) {
	for i := range n {
		row := a[i*n : i*n+i+1]
		for j := range row {
			other := a[j*n : j*n+j+1]
			sum := row[j]
			for k, x := range other[:j] {
				sum -= float64(row[k] * x)
			}
			if j < i {
				row[j] = sum / other[j]
			} else {
				row[i] = math.Sqrt(max(sum, least[i]))
			}
		}
	}
}

// SolveFactor replaces x by the solution y of L·y = x.
func SolveFactor(l []float64, x []float64) {
	n := len(x)
	for i := range x {
		sum := x[i]
		for k, v := range l[i*n : i*n+i] {
			sum -= float64(v * x[k])
		}
		x[i] = sum / l[i*n+i]
	}
}

// SolveTransposed replaces x by the solution y of Lᵀ·y = x.
func SolveTransposed(l []float64, x []float64) {
	n := len(x)
	for i := n - 1; i >= 0; i-- {
		x[i] /= l[i*n+i]
		for k, v := range l[i*n : i*n+i] {
			x[k] -= float64(v * x[i])
		}
	}
}

// Cholesky returns the upper triangular R with Rᵀ·R = g, for an n×n Gram matrix g, and the inverse S of R. A column
// counts as linearly dependent if its pivot is at most least, or negligible beside its diagonal element. Its row in R
// and its column in S are then zero. rank is the number of independent columns.
func Cholesky(g []float64, n int, least float64) (r, s []float64, rank int) {
	if len(g) != n*n {
		panic(badMatrix)
	}
	r, s = make([]float64, n*n), make([]float64, n*n)
	for j := range n {
		row := r[j*n : (j+1)*n]
		copy(row[j:], g[j*n+j:(j+1)*n])
		for i := range j {
			above := r[i*n : (i+1)*n]
			AddScaled(row[j:], above[j:], -above[j])
		}
		pivot := row[j]
		if !(pivot > max(least, float64(g[j*n+j]*dependent))) {
			clear(row)
			continue
		}
		rank++
		root := math.Sqrt(pivot)
		for i := j; i < n; i++ {
			row[i] /= root
		}
	}
	for j := range n { // column j of S from R·S = 1
		if r[j*n+j] == 0 {
			continue
		}
		s[j*n+j] = 1 / r[j*n+j]
		for i := j - 1; i >= 0; i-- {
			if r[i*n+i] == 0 {
				continue
			}
			sum := 0.0
			for l := i + 1; l <= j; l++ {
				sum += float64(r[i*n+l] * s[l*n+j])
			}
			s[i*n+j] = -sum / r[i*n+i]
		}
	}
	return r, s, rank
}

// dependent is the ratio of a pivot to its diagonal element below which the pivot is only rounding error.
const dependent = 1e-14
