package irls

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
)

// triangle is the lower triangle of a matrix, row by row.
type triangle []float64

// packed returns the elements of a triangle of n rows, which is where row n begins.
func packed(n int) int { return n * (n + 1) / 2 }

func (t triangle) row(i int) []float64 { return t[packed(i):packed(i+1)] }

// at returns an element of a symmetric matrix.
func (t triangle) at(i, j int) float64 { return t[packed(max(i, j))+min(i, j)] }

// pick returns some rows and columns of a symmetric matrix, in their order.
func (t triangle) pick(order []int) triangle {
	out := make(triangle, 0, packed(len(order)))
	for a, i := range order {
		for _, j := range order[:a+1] {
			out = append(out, t.at(i, j))
		}
	}
	return out
}

// tile is how many rows go through a matrix together, so that it is read from memory once for all of them.
const tile = 16

// eachTile calls f with the rows from first up to end, some at a time and on several cores.
func eachTile(first, end, work int, f func(lo, hi int)) {
	parallel.Do((end-first+tile-1)/tile, work, func(i int) { f(first+i*tile, min(end, first+(i+1)*tile)) })
}

// eliminate does step j of a forward substitution, for a vector that is 0 before from.
func (t triangle) eliminate(x []float64, from, j int) {
	if row := t.row(j); row[j] > 0 {
		x[j] = (x[j] - linalg.Dot(x[from:j], row[from:j])) / row[j]
	} else {
		x[j] = 0
	}
}

// factor replaces a symmetric matrix of n rows by its Cholesky factor. It returns the rows of which at most a
// share of the diagonal is independent of the rows before. They get the diagonal 0, and solves leave them out.
func (t triangle) factor(n int, share float64) (dependent []int) {
	const panel = 8 * tile
	for first := 0; first < n; first += panel {
		end := min(n, first+panel)
		eachTile(first, end, panel*first*first/8, func(lo, hi int) {
			for j := range first {
				for i := lo; i < hi; i++ {
					t.eliminate(t.row(i), 0, j)
				}
			}
		})
		for i := first; i < end; i++ {
			row := t.row(i)
			for j := first; j < i; j++ {
				t.eliminate(row, 0, j)
			}
			if pivot := row[i] - linalg.Dot(row[:i], row[:i]); pivot > float64(share*row[i]) {
				row[i] = math.Sqrt(pivot)
			} else {
				row[i], dependent = 0, append(dependent, i)
			}
		}
	}
	return dependent
}

// forward replaces x by L⁻¹·x, for a factor L.
func (t triangle) forward(x []float64) {
	for j := range x {
		t.eliminate(x, 0, j)
	}
}

// backward replaces x by L⁻ᵀ·x.
func (t triangle) backward(x []float64) {
	for j := len(x) - 1; j >= 0; j-- {
		if row := t.row(j); row[j] > 0 {
			x[j] /= row[j]
			linalg.AddScaled(x[:j], row[:j], -x[j])
		} else {
			x[j] = 0
		}
	}
}

// dependence returns the vector that the matrix maps to 0, of a dependent row of its factor.
func (t triangle) dependence(i int) []float64 {
	x := append([]float64{}, t.row(i)...)
	t.backward(x[:i])
	x[i] = -1
	return x
}

// inverse returns (L·Lᵀ)⁻¹ of a factor of n rows, as a square matrix.
func (t triangle) inverse(n int) []float64 {
	columns := make([]float64, n*n) // of L⁻¹, one in each row
	eachTile(0, n, n*n*n/8, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			columns[i*n+i] = 1
		}
		for j := lo; j < n; j++ {
			for i := lo; i < min(hi, j+1); i++ {
				t.eliminate(columns[i*n:][:n], i, j)
			}
		}
	})
	return symmetric(n, func(i, j int) float64 { return linalg.Dot(columns[i*n+i:][:n-i], columns[j*n+i:][:n-i]) })
}

// symmetric returns the square matrix that has the given elements for j ≤ i.
func symmetric(n int, at func(i, j int) float64) []float64 {
	out := make([]float64, n*n)
	eachTile(0, n, n*n*n/8, func(lo, hi int) {
		for j := range hi {
			for i := max(lo, j); i < hi; i++ {
				out[i*n+j] = at(i, j)
				out[j*n+i] = out[i*n+j]
			}
		}
	})
	return out
}

// sandwich returns bread·meat·bread of symmetric square matrices of n rows.
func sandwich(bread, meat []float64, n int) []float64 {
	half := make([]float64, n*n)
	eachTile(0, n, n*n*n/4, func(lo, hi int) {
		for j := range n {
			for i := lo; i < hi; i++ {
				half[i*n+j] = linalg.Dot(bread[i*n:][:n], meat[j*n:][:n])
			}
		}
	})
	return symmetric(n, func(i, j int) float64 { return linalg.Dot(half[i*n:][:n], bread[j*n:][:n]) })
}
