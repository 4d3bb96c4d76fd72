package batch

import (
	"runtime"

	"parley/internal/linalg/parallel"
)

// Transposed returns the nonzeros by column, of which there are d, and by row within each: those
// of column i are offsets[i] to offsets[i+1].
func (c *CSR) Transposed(d int) (offsets, rows []uint32, values []float32) {
	// Each core takes a span of rows. It needs a counter for each column, so sparse matrices get fewer cores.
	n, nonzeros := len(c.Offsets)-1, len(c.Columns)
	next := make([][]uint32, min(runtime.GOMAXPROCS(0), (nonzeros+d)/(d+1)))
	parallel.Do(len(next), nonzeros, func(span int) {
		counts := make([]uint32, d)
		for _, column := range c.Columns[c.Offsets[n*span/len(next)]:c.Offsets[n*(span+1)/len(next)]] {
			counts[column]++
		}
		next[span] = counts
	})
	offsets = make([]uint32, d+1)
	for column := range d {
		end := offsets[column]
		for _, own := range next {
			own[column], end = end, end+own[column]
		}
		offsets[column+1] = end
	}
	rows, values = make([]uint32, nonzeros), make([]float32, nonzeros)
	parallel.Do(len(next), nonzeros, func(span int) {
		own := next[span]
		for i := n * span / len(next); i < n*(span+1)/len(next); i++ {
			for j := c.Offsets[i]; j < c.Offsets[i+1]; j++ {
				to := &own[c.Columns[j]]
				rows[*to], values[*to] = uint32(i), c.Values[j]
				*to++
			}
		}
	})
	return offsets, rows, values
}
