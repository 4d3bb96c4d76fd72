package irls

import "parley/internal/linalg"

// triangle is the lower triangle of a matrix, row by row.
type triangle []float64

// packed returns the number of elements in a triangle of n rows, which is also the index at which row n starts.
func packed(n int) int { return n * (n + 1) / 2 }

// at returns an element of a symmetric matrix.
func (t triangle) at(i, j int) float64 { return t[packed(max(i, j))+min(i, j)] }

// pick returns a copy of some rows and columns of a symmetric matrix, in the given order.
func (t triangle) pick(order []int) linalg.Triangle {
	out := make(linalg.Triangle, len(order))
	for a, i := range order {
		out[a] = make([]float64, a+1)
		for b, j := range order[:a+1] {
			out[a][b] = t.at(i, j)
		}
	}
	return out
}
