package quasinewton

import (
	"math"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// This file sums the Gram matrix of the head, which is the set of the most frequent columns. On a trainer,
// pass.sampleHead hands it a sample of the rows. The last range gets the total, and derives from it the correlations
// with which it preconditions the steps (head.go).
//
// X has the sampled rows, and the diagonal matrix W their weights. A row's weight is the second derivative of its loss
// divided by the probability of drawing it, so XᵀWX estimates the head's block of the Hessian. A coded block stores a
// table feature by feature, so the rows that are drawn from it must first be expanded to sparse rows.

// packedGram is the lower triangle, row by row, of the weighted Gram matrix XᵀWX of the n head columns and a column of
// ones. An extra row n+1 holds counts from the sample: the nonzeros of each head column, then the rows, then the
// nonzeros outside the head.
type packedGram []float64

// packedGramSize returns the number of elements for n head columns, which is that of a triangle of n+2 rows.
func packedGramSize(n int) int { return (n + 2) * (n + 3) / 2 }

// row returns the elements of row i, up to and including the diagonal.
func (g packedGram) row(i int) []float64 { return g[i*(i+1)/2:][:i+1] }

// gramSampler computes a packedGram from the sampled rows of one worker's pass.
type gramSampler struct {
	gram   packedGram // the sums so far, without the rows in dense; nil in a pass that does not measure the matrix
	n      int        // the number of head columns
	places []int16    // for each column of the worker, 1 + its index in the head, or 0 if it is not a head column

	index   []int     // the head indexes of the current row's nonzeros, and then n for the column of ones
	values  []float64 // their values, multiplied by the square root of the row's weight
	dense   []float32 // buffered rows of n+1 values, with so many nonzeros that a dense matrix product is faster for them
	product []float32 // a buffer for one panel of that product

	// These are for the drawn rows of a coded block, which are expanded to sparse rows together.
	drawn    []int          // their indexes in the block
	weights  []float64      // the weight of each in the matrix
	expander coded.Expander // makes the sparse rows
	rows     batch.CSR      // a buffer for them
}

// samplers has the *gramSampler values that no pass is using, so that their buffers are reused.
var samplers = sync.Pool{New: func() any { return new(gramSampler) }}

// addDrawn adds the rows that have been drawn from a block.
func (g *gramSampler) addDrawn(b *coded.Block) {
	const together = 32 // rows in one expansion; more would save calls, but need a larger buffer
	for first := 0; first < len(g.drawn); first += together {
		g.expander.Pick(&g.rows, b, g.drawn[first:min(first+together, len(g.drawn))])
		for i := range g.rows.Rows() {
			// Known returns the nonzeros of row i, without any beyond the worker's columns.
			columns, values, _ := g.rows.Known(i, len(g.places))
			g.add(columns, values, g.weights[first+i])
		}
	}
	g.drawn, g.weights = g.drawn[:0], g.weights[:0]
}

// denseRows is the number of dense rows that are buffered for one matrix product. More rows would update the
// matrix less often, but take more memory. The product is summed in float32, so this number affects its rounding.
const denseRows = 256

// add adds weight·x·xᵀ to the matrix, where x has a sparse row's values in the head columns, and then a 1.
func (g *gramSampler) add(columns []uint32, values []float32, weight float64) {
	g.index, g.values = g.index[:0], g.values[:0]
	root := math.Sqrt(weight)
	counts := g.gram.row(g.n + 1)
	for j, column := range columns {
		if i := int(g.places[column]) - 1; i >= 0 {
			g.index, g.values = append(g.index, i), append(g.values, root*float64(values[j]))
			counts[i]++
		}
	}
	counts[g.n]++
	counts[g.n+1] += float64(len(columns) - len(g.index))
	g.index, g.values = append(g.index, g.n), append(g.values, root)
	// The loop below touches fewer elements than a dense product, but has no vector instructions.
	if len(g.index) > g.n/4 {
		g.addDense()
		return
	}
	for a, i := range g.index {
		row := g.gram.row(i)
		x := g.values[a]
		for b, y := range g.values[:a+1] {
			row[g.index[b]] += float64(x * y)
		}
	}
}

// addDense buffers the current row as a dense one, and multiplies the buffer when it is full.
func (g *gramSampler) addDense() {
	at := len(g.dense)
	g.dense = append(g.dense, make([]float32, g.n+1)...)
	for a, i := range g.index {
		g.dense[at+i] += float32(g.values[a])
	}
	if len(g.dense) == denseRows*(g.n+1) {
		g.flush()
	}
}

// flush adds the dense rows to the matrix.
func (g *gramSampler) flush() {
	// Multiplying in panels of this many matrix rows skips most of the upper triangle. Smaller panels would skip
	// more of it, but make each product less efficient.
	const panel = 96
	width := g.n + 1
	for lo := 0; lo < width && len(g.dense) > 0; lo += panel {
		hi := min(width, lo+panel)
		g.product = append(g.product[:0], make([]float32, (hi-lo)*hi)...)
		// With D for the buffered rows, this sets product to the rows lo to hi-1 of DᵀD, up to column hi-1. D has the
		// square roots of the weights in it already.
		gemm.Float32(gemm.Transposed, gemm.AsIs, hi-lo, hi, len(g.dense)/width,
			g.dense[lo:], width, g.dense, width, g.product, hi)
		for i := lo; i < hi; i++ {
			// g.values serves here only as a buffer for the conversion to float64.
			g.values = linalg.AppendDoubles(g.values[:0], g.product[(i-lo)*hi:][:i+1])
			linalg.AddScaled(g.gram.row(i), g.values, 1)
		}
	}
	g.dense = g.dense[:0]
}
