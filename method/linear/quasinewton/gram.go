package quasinewton

import (
	"math"
	"sync"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
	"parley/internal/rows/batch"
	"parley/internal/rows/coded"
)

// packedGram is the lower triangle, row by row, of the weighted Gram matrix XᵀWX of the n head columns and a column of
// ones. An extra row n+1 holds counts from the sample: the nonzeros of each head column, then the rows, then the
// nonzeros outside the head.
type packedGram []float64

func packedGramSize(n int) int { return (n + 2) * (n + 3) / 2 }

func (g packedGram) row(i int) []float64 { return g[i*(i+1)/2:][:i+1] }

// gramSampler computes a packedGram from sampled rows.
type gramSampler struct {
	gram   packedGram
	n      int
	places []int16 // for each data column, 1 + its index in the head, or 0 if it is not a head column

	index   []int     // the head indexes of the current row's nonzeros
	values  []float64 // their values, multiplied by the square root of the row's weight
	dense   []float32 // buffered rows with so many nonzeros that a dense matrix product is faster for them
	product []float32

	// These are for the drawn rows of a coded block, which are expanded together.
	drawn    []int
	weights  []float64
	expander coded.Expander
	rows     batch.CSR
}

var samplers = sync.Pool{New: func() any { return new(gramSampler) }}

// addDrawn adds the rows that have been drawn from a block.
func (g *gramSampler) addDrawn(b *coded.Block) {
	const together = 32
	for first := 0; first < len(g.drawn); first += together {
		g.expander.Pick(&g.rows, b, g.drawn[first:min(first+together, len(g.drawn))])
		for i := range g.rows.Rows() {
			columns, values, _ := g.rows.Known(i, len(g.places))
			g.add(columns, values, g.weights[first+i])
		}
	}
	g.drawn, g.weights = g.drawn[:0], g.weights[:0]
}

// denseRows is the number of dense rows that are buffered for one matrix product.
const denseRows = 256

func (g *gramSampler) add(columns []uint32, values []float32, weight float64) {
	g.index, g.values = g.index[:0], g.values[:0]
	root, counts := math.Sqrt(weight), g.gram.row(g.n+1)
	for j, column := range columns {
		if i := int(g.places[column]) - 1; i >= 0 {
			g.index, g.values = append(g.index, i), append(g.values, root*float64(values[j]))
			counts[i]++
		}
	}
	counts[g.n]++
	counts[g.n+1] += float64(len(columns) - len(g.index))
	g.index, g.values = append(g.index, g.n), append(g.values, root)
	if len(g.index) > g.n/4 {
		g.addDense()
		return
	}
	for a, i := range g.index {
		row, x := g.gram.row(i), g.values[a]
		for b, y := range g.values[:a+1] {
			row[g.index[b]] += float64(x * y)
		}
	}
}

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
	// Multiplying in panels of this many matrix rows skips most of the upper triangle.
	const panel = 96
	width := g.n + 1
	for lo := 0; lo < width && len(g.dense) > 0; lo += panel {
		hi := min(width, lo+panel)
		g.product = append(g.product[:0], make([]float32, (hi-lo)*hi)...)
		gemm.Float32(gemm.Transposed, gemm.AsIs, hi-lo, hi, len(g.dense)/width, g.dense[lo:], width, g.dense, width, g.product, hi)
		for i := lo; i < hi; i++ {
			g.values = linalg.AppendDoubles(g.values[:0], g.product[(i-lo)*hi:][:i+1])
			linalg.AddScaled(g.gram.row(i), g.values, 1)
		}
	}
	g.dense = g.dense[:0]
}
