package quasinewton

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
)

// packedGram is the lower triangle of the weighted Gram matrix of n head columns and a constant one. A further row counts
// the sampled values of each column, the rows, and the values outside of the head.
type packedGram []float64

func newPackedGram(n int) packedGram { return make(packedGram, (n+2)*(n+3)/2) }

func (g packedGram) row(i int) []float64 { return g[i*(i+1)/2:][:i+1] }

// gramSampler computes a packedGram from sampled rows.
type gramSampler struct {
	gram   packedGram
	n      int
	places []int16 // for each column of the rows, 1 + its index in the head, or 0

	index   []int     // of the current row in the head
	values  []float64 // of the current row
	dense   []float32 // rows with many values, which wait for a matrix product
	product []float32
}

// denseRows is how many rows are multiplied at a time.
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
