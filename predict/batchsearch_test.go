package predict

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/linalg"
)

// sortedNeighbours sorts all nonzero vectors by their cosine with the query.
func sortedNeighbours(query, vectors []float64) (all []Neighbour) {
	norm := func(v []float64) float64 { return math.Sqrt(linalg.Dot(v, v)) }
	for i, v := range slices.Collect(slices.Chunk(vectors, len(query))) {
		if norm(v) > 0 {
			all = append(all, Neighbour{int64(i + 1), linalg.Dot(query, v) / (norm(v) * norm(query))})
		}
	}
	slices.SortStableFunc(all, func(a, b Neighbour) int { return cmp.Compare(b.Cosine, a.Cosine) })
	return all
}

func TestBatchSearch(t *testing.T) {
	const queries, rows = 70, 300
	random := rand.New(rand.NewPCG(1, 2))
	for _, dim := range []int{1, 3, 200} {
		for _, mean := range []float64{0, 3000} { // with 3000, cosines differ by less than float32 can tell
			var vectors []float64
			for range rows {
				scale := math.Pow(10, float64(random.IntN(100)-50))
				for range dim {
					vectors = append(vectors, scale*(mean+random.NormFloat64()))
				}
			}
			clear(vectors[100*dim : 110*dim])
			copy(vectors[200*dim:], vectors[:30*dim]) // these make ties
			for _, top := range []int{1, 10, math.MaxInt} {
				search := NewBatchSearch(vectors[:queries*dim], dim, top)
				for block := range slices.Chunk(vectors, 130*dim) {
					search.Add(block)
				}
				for q, got := range search.Found() {
					want := sortedNeighbours(vectors[q*dim:][:dim], vectors)
					if want = want[:min(top, len(want))]; !slices.Equal(got, want) {
						t.Fatalf("%d topics, mean %v, top %d, query %d: got %v, want %v", dim, mean, top, q, got, want)
					}
				}
			}
		}
	}
}
