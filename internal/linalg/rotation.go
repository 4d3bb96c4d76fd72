package linalg

import (
	"cmp"
	"math"
)

// Rotation replaces a matrix a of n rows by the orthogonal matrix that is nearest to it: the rotation, perhaps with a
// reflection, that turns the columns of x into those of y best, if a is xᵀ·y (the orthogonal Procrustes problem).
// Directions in the null space of a stay as they are. It is Newton's iteration for the polar decomposition (Higham,
// "Computing the polar decomposition – with applications", 1986).
func Rotation(a []float64, n int) {
	norm := math.Sqrt(Dot(a, a))
	if !(norm > 0) || norm > math.MaxFloat64 {
		clear(a)
		norm = 1
	}
	for i := range a {
		a[i] /= norm
	}
	for i := range n {
		a[i*n+i] += 1e-6
	}
	inverse := make([]float64, 2*n*n)
	for range 60 {
		invert(inverse, a, n)
		change := 0.0
		for i := range n {
			for j := range n {
				next := float64((a[i*n+j] + inverse[j*2*n+n+i]) / 2) // not fused with what follows
				change = max(change, math.Abs(next-a[i*n+j]))
				a[i*n+j] = next
			}
		}
		if !(change > 1e-12) {
			return
		}
	}
}

// invert sets the right half of work, which has n rows of 2n elements, to the inverse of a. A zero pivot is replaced by
// a tiny one.
func invert(work, a []float64, n int) {
	clear(work)
	for i := range n {
		copy(work[i*2*n:], a[i*n:(i+1)*n])
		work[i*2*n+n+i] = 1
	}
	row := func(i int) []float64 { return work[i*2*n : (i+1)*2*n] }
	for i := range n {
		best := i
		for r := i + 1; r < n; r++ {
			if math.Abs(row(r)[i]) > math.Abs(row(best)[i]) {
				best = r
			}
		}
		pivot := row(i)
		for j, x := range row(best) {
			pivot[j], row(best)[j] = x, pivot[j]
		}
		by := cmp.Or(pivot[i], 1e-300)
		for j := range pivot {
			pivot[j] /= by
		}
		for r := range n {
			if r != i {
				AddScaled(row(r), pivot, -row(r)[i])
			}
		}
	}
}
