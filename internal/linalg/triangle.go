package linalg

import (
	"math"
	"slices"

	"parley/internal/linalg/parallel"
)

// Triangle is the lower triangle of a symmetric matrix, or its Cholesky factor. Row i has i+1 elements.
type Triangle [][]float64

// LowerTriangle returns a view of a square matrix of n rows.
func LowerTriangle(a []float64, n int) Triangle {
	t := make(Triangle, n)
	for i := range t {
		t[i] = a[i*n:][:i+1]
	}
	return t
}

// tile is how many rows are processed together, so that the matrix is read from memory once for all of them.
const tile = 16

// eliminate does step j of a forward substitution, for a vector that is 0 before from.
func (t Triangle) eliminate(x []float64, from, j int) {
	if row := t[j]; row[j] > 0 {
		x[j] = (x[j] - Dot(x[from:j], row[from:j])) / row[j]
	} else {
		x[j] = 0
	}
}

// Factor replaces a symmetric matrix by its Cholesky factor. It returns the linearly dependent rows, whose pivot is
// at most tolerance times their diagonal element. Their diagonal becomes 0, and solves leave them out.
func (t Triangle) Factor(tolerance float64) (dependent []int) {
	diagonal, known := make([]float64, len(t)), make([]float64, len(t)*factorPanel)
	for i, row := range t {
		diagonal[i] = row[i]
	}
	for first := 0; first < len(t); first += factorPanel {
		end := min(len(t), first+factorPanel)
		t.subtractKnown(first, end, known)
		for i := first; i < end; i++ {
			row := t[i]
			for j := first; j < i; j++ {
				t.eliminate(row, first, j)
			}
			if pivot := row[i] - Dot(row[first:i], row[first:i]); pivot > float64(tolerance*diagonal[i]) {
				row[i] = math.Sqrt(pivot)
			} else {
				row[i] = 0
				dependent = append(dependent, i)
			}
		}
		parallel.Spans(len(t)-end, panelRows, (len(t)-end)*factorPanel*factorPanel, func(lo, hi int) {
			t.eliminatePanel(t[end+lo:end+hi], first)
		})
	}
	return dependent
}

// factorPanel is the number of columns that Factor computes together.
const factorPanel = 32

// panelRows is the most rows that eliminatePanel takes.
const panelRows = 64

// eliminatePanel gives the bits that eliminate would for each of some rows, and each column of the panel that begins at
// first. The dot products of one row are too short for SIMD, so it computes each lane of Dot for all rows at once.
func (t Triangle) eliminatePanel(rows [][]float64, first int) {
	var solved [factorPanel][panelRows]float64 // by column and row
	for j, pivots := range t[first : first+factorPanel] {
		var lanes [8][panelRows]float64
		for k, factor := range pivots[first : first+j] {
			AddScaled(lanes[k%8][:len(rows)], solved[k][:len(rows)], factor)
		}
		pivot := pivots[first+j]
		for r, row := range rows {
			if pivot > 0 {
				dot := tree(lanes[0][r], lanes[1][r], lanes[2][r], lanes[3][r], lanes[4][r], lanes[5][r], lanes[6][r], lanes[7][r])
				solved[j][r] = (row[first+j] - dot) / pivot
			}
			row[first+j] = solved[j][r]
		}
	}
}

// subtractKnown subtracts what the factor's columns before first contribute to the columns from first up to end. That is
// nearly all the work of Factor, and as a matrix product it reads each element once for a whole panel. known is scratch
// memory.
func (t Triangle) subtractKnown(first, end int, known []float64) {
	if first == 0 {
		return
	}
	known = known[:first*factorPanel] // the negated transpose of the panel's own rows
	clear(known)
	for j, row := range t[first:end] {
		for k, x := range row[:first] {
			known[k*factorPanel+j] = -x
		}
	}
	parallel.Spans(len(t)-first, 8*wideTile, (len(t)-first)*first*factorPanel/8, func(lo, hi int) {
		var sums [wideTile * factorPanel]float64
		left := make([]float64, wideTile*first)
		for rows := range slices.Chunk(t[first+lo:first+hi], wideTile) {
			for r, row := range rows {
				copy(left[r*first:], row[:first])
				copy(sums[r*factorPanel:], row[first:min(end, len(row))])
			}
			AddMul(sums[:len(rows)*factorPanel], left, first, first, known, factorPanel)
			for r, row := range rows {
				copy(row[first:min(end, len(row))], sums[r*factorPanel:])
			}
		}
	})
}

// Forward replaces x by L⁻¹·x, for a factor L.
func (t Triangle) Forward(x []float64) {
	for j := range x {
		t.eliminate(x, 0, j)
	}
}

// Backward replaces x by L⁻ᵀ·x.
func (t Triangle) Backward(x []float64) {
	for j := len(x) - 1; j >= 0; j-- {
		if row := t[j]; row[j] > 0 {
			x[j] /= row[j]
			AddScaled(x[:j], row[:j], -x[j])
		} else {
			x[j] = 0
		}
	}
}

// Dependence returns a null vector of the matrix, given a dependent row of its factor.
func (t Triangle) Dependence(i int) []float64 {
	x := slices.Clone(t[i])
	t.Backward(x[:i])
	x[i] = -1
	return x
}

// Inverse returns (L·Lᵀ)⁻¹ of a factor, as a square matrix.
func (t Triangle) Inverse() []float64 {
	n := len(t)
	columns := make([]float64, n*n) // of L⁻¹, one in each row
	parallel.Spans(n, tile, n*n*n/8, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			columns[i*n+i] = 1
		}
		for j := lo; j < n; j++ {
			for i := lo; i < min(hi, j+1); i++ {
				t.eliminate(columns[i*n:][:n], i, j)
			}
		}
	})
	return Symmetric(n, func(i, j int) float64 { return Dot(columns[i*n+i:][:n-i], columns[j*n+i:][:n-i]) })
}

// Symmetric returns the square matrix that has the given elements for j ≤ i.
func Symmetric(n int, at func(i, j int) float64) []float64 {
	out := make([]float64, n*n)
	parallel.Spans(n, tile, n*n*n/8, func(lo, hi int) {
		for j := range hi {
			for i := max(lo, j); i < hi; i++ {
				out[i*n+j] = at(i, j)
				out[j*n+i] = out[i*n+j]
			}
		}
	})
	return out
}

// Sandwich returns bread·meat·bread of symmetric square matrices of n rows.
func Sandwich(bread, meat []float64, n int) []float64 {
	half := make([]float64, n*n)
	parallel.Spans(n, tile, n*n*n/4, func(lo, hi int) {
		for j := range n {
			for i := lo; i < hi; i++ {
				half[i*n+j] = Dot(bread[i*n:][:n], meat[j*n:][:n])
			}
		}
	})
	return Symmetric(n, func(i, j int) float64 { return Dot(half[i*n:][:n], bread[j*n:][:n]) })
}
