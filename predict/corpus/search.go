package corpus

import (
	"context"
	"fmt"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/predict"
	"parley/predict/offline"
)

// Search returns the top documents by cosine similarity to query. It first scans the sketches, which are float16 copies
// of the cached blocks at a quarter of their size, and then loads only the blocks that can hold a top document. The
// result is exact.
func (c *Corpus) Search(ctx context.Context, query []float64, top int) ([]predict.Neighbour, error) {
	const sketchError = 1e-3 // twice the most by which float16 changes a cosine
	if err := c.identify(ctx); err != nil {
		return nil, err
	}
	best, least := c.bestCosines(query), 0.0
	if len(best) > top {
		least = slices.Sorted(slices.Values(best))[len(best)-top] - 2*sketchError
	}
	search := predict.NewSearch(query, top)
	err := c.vectors(ctx, search.Add, func(block int) bool {
		search.Rows = int64(block) * offline.BatchRows
		return least > 0 && block < len(best) && best[block] < least // a cosine of 0 may be that of an empty document
	})
	return search.Found(), err
}

// sketch returns a low-precision copy of vectors of k elements each: normalized to unit length, rounded to float16, and
// transposed to [k, vectors].
func sketch(vectors []float64, k int) []uint16 {
	rows, units := len(vectors)/k, make([]float32, len(vectors))
	for i := range rows {
		v := vectors[i*k : (i+1)*k]
		norm := max(math.Sqrt(linalg.Dot(v, v)), math.SmallestNonzeroFloat64)
		for j, x := range v {
			units[j*rows+i] = float32(x / norm)
		}
	}
	halves := make([]uint16, len(units))
	linalg.ToFloat16(halves, units)
	return halves
}

// bestCosines returns the largest cosine in the sketch of each block, up to the first one that is missing.
func (c *Corpus) bestCosines(query []float64) (best []float64) {
	var entry []byte
	norm := math.Sqrt(linalg.Dot(query, query))
	singles, doubles := make([]float32, offline.BatchRows), make([]float64, offline.BatchRows)
	for {
		entry = c.Cache.Load(c.rowsKey, fmt.Sprint("sketch-", len(best)), entry)
		if entry == nil {
			return best
		}
		halves := buffer.View[uint16](entry)
		rows := len(halves) / len(query)
		cosines := make([]float64, rows)
		for j, x := range query {
			linalg.FromFloat16(singles[:rows], halves[j*rows:][:rows])
			linalg.AddScaled(cosines, linalg.AppendDoubles(doubles[:0], singles[:rows]), x/norm)
		}
		best = append(best, slices.Max(cosines))
	}
}
