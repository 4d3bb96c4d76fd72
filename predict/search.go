package predict

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/linalg"
)

// Neighbour is a row that a Search has found, with the cosine similarity of its vector to the query.
type Neighbour struct {
	Row    int64   `json:"row"`    // from 1, in the order of the corpus
	Cosine float64 `json:"cosine"` // or the inner product, for an item of model.retrieval
}

// Search finds the rows whose vectors have the highest cosine similarity to a query vector.
type Search struct {
	// Rows counts the rows that have been added, and so numbers the next one. A caller that skips rows adds them to it.
	Rows int64

	query []float64
	norm  float64
	top   int
	found []Neighbour
	floor float64 // the cosine to beat: that of the last of top rows, or -Inf while there are fewer
}

// NewSearch returns a search that keeps the top most similar rows. The query must not be all zeros.
func NewSearch(query []float64, top int) *Search {
	return &Search{query: query, norm: math.Sqrt(linalg.Dot(query, query)), top: top, found: []Neighbour{}, floor: math.Inf(-1)}
}

// Add compares the vectors of the next rows with the query. Vectors of all zeros are skipped.
func (s *Search) Add(vectors []float64) {
	for k := len(s.query); len(vectors) >= k; vectors = vectors[k:] {
		v := vectors[:k]
		if norm := math.Sqrt(linalg.Dot(v, v)); norm > 0 {
			s.offer(candidate{s.Rows + 1, v, norm})
		}
		s.Rows++
	}
}

// offer keeps a row if it is among the best so far. Rows must come in ascending order.
func (s *Search) offer(c candidate) {
	n := Neighbour{Row: c.row, Cosine: linalg.Dot(s.query, c.vector) / float64(c.norm*s.norm)}
	if n.Cosine <= s.floor {
		return
	}
	at, _ := slices.BinarySearchFunc(s.found, n, func(a, b Neighbour) int {
		return cmp.Or(cmp.Compare(b.Cosine, a.Cosine), cmp.Compare(a.Row, b.Row))
	})
	if at < s.top {
		s.found = slices.Insert(s.found[:min(len(s.found), s.top-1)], at, n)
	}
	if len(s.found) == s.top {
		s.floor = s.found[s.top-1].Cosine
	}
}

// Found returns the rows, the most similar first. Ties keep their order.
func (s *Search) Found() []Neighbour { return s.found }
