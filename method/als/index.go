package als

import (
	"math"
	"slices"
	"sync/atomic"

	"parley/internal/linalg"
	"parley/internal/linalg/gemm"
)

// Query asks for the best items of one user.
type Query struct {
	Vector []float32 // the user's factors
	Seen   []uint32  // the items to leave out, ascending
}

// IsCold reports whether the user is a cold start, with an empty or zero vector. Such a query gets the popular items.
func (q *Query) IsCold() bool {
	return !slices.ContainsFunc(q.Vector, func(x float32) bool { return x != 0 })
}

func contains(ascending []uint32, item uint32) bool {
	_, found := slices.BinarySearch(ascending, item)
	return found
}

// Scored is an item with its score.
type Scored struct {
	Item  uint32
	Score float32
}

// beats reports whether a ranks before b. The higher score wins, and in a tie the lower item index.
func (a Scored) beats(b Scored) bool {
	return a.Score > b.Score || a.Score == b.Score && a.Item < b.Item
}

// compareScored sorts distinct items from best to worst.
func compareScored(a, b Scored) int {
	if a.beats(b) {
		return -1
	}
	return 1
}

// panelSize is the number of items in a panel, which is scored against up to as many queries by one matrix product.
// Package gemm computes a product of that size on a single core.
const panelSize = 64

// Index finds the items with the highest scores for a query, exactly. It scans the items by descending norm, and stops
// when ‖user‖·‖item‖, which bounds the score by the Cauchy-Schwarz inequality, falls below the k-th best score. That
// skips most of a long tail of items with small norms.
type Index struct {
	rank    int
	items   int       // the number of items in the model, including those that are not candidates
	norms   []Scored  // the candidate items with their norms, in descending order
	panels  []float32 // their factors in the same order, as a [rank, panelSize] matrix for each panel
	popular []Scored  // the candidates, by descending popularity

	quantized atomic.Pointer[quantized] // nil before PrepareSingles
}

// NewIndex returns an index that recommends only the given distinct candidates, or any item if candidates is nil.
// factors has the shape [items, rank].
func NewIndex(factors []float32, rank int, popularity []float32, candidates []uint32) *Index {
	x := &Index{rank: rank, items: len(popularity)}
	if candidates == nil {
		for item := range uint32(x.items) {
			candidates = append(candidates, item)
		}
	}
	for _, item := range candidates {
		x.norms = append(x.norms, Scored{item, Norm(factors[int(item)*rank:][:rank])})
		x.popular = append(x.popular, Scored{item, popularity[item]})
	}
	slices.SortFunc(x.norms, compareScored)
	slices.SortFunc(x.popular, compareScored)
	x.panels = make([]float32, (len(candidates)+panelSize)*rank)
	for i, s := range x.norms {
		column := x.panels[(i-i%panelSize)*rank+i%panelSize:]
		for j, y := range factors[int(s.Item)*rank:][:rank] {
			column[j*panelSize] = y
		}
	}
	return x
}

// PrepareSingles speeds up calls of Top with a single query. It adds an 8-bit copy of the factors, which takes a
// quarter more memory, and does nothing on processors without the SIMD kernel.
func (x *Index) PrepareSingles() {
	if wide {
		x.quantized.Store(quantize(x.panels, x.rank))
	}
}

// Norm returns the Euclidean norm of a vector.
func Norm(x []float32) float32 { return float32(math.Sqrt(linalg.DotSingles(x, x))) }

// Top returns up to k ≥ 1 items for each query, the best first. Ties go to the lower item. A result does not depend on
// the other queries, but many at once are faster. It runs on one core.
func (x *Index) Top(queries []Query, k int) [][]Scored {
	k = min(k, len(x.norms))
	results := make([][]Scored, len(queries))
	var group []*selection
	for i, q := range queries {
		if q.IsCold() {
			results[i] = x.mostPopular(q.Seen, k)
		} else {
			group = append(group, newSelection(q, k, &results[i]))
		}
	}
	for some := range slices.Chunk(group, 4*panelSize) { // few enough queries that their vectors stay in the L2 cache
		x.search(some)
	}
	for _, best := range results {
		slices.SortFunc(best, compareScored)
	}
	return results
}

func (x *Index) mostPopular(seen []uint32, k int) []Scored {
	best := make([]Scored, 0, k)
	for i := 0; i < len(x.popular) && len(best) < k; i++ {
		if !contains(seen, x.popular[i].Item) {
			best = append(best, x.popular[i])
		}
	}
	return best
}

// search scans the panels, and offers each selection all items that might be among its best. It uses the slice active
// as working memory.
func (x *Index) search(active []*selection) {
	rank := x.rank
	vectors, scores := make([]float32, 0, len(active)*rank), make([]float32, min(len(active), panelSize)*panelSize)
	for _, s := range active {
		vectors = append(vectors, s.Vector...)
	}
	skips := func(panel int) bool { return false }
	if q := x.quantized.Load(); q != nil && len(active) == 1 {
		skips = q.filter(active[0])
	}
	for first := 0; first < len(x.norms) && len(active) > 0; first += panelSize {
		items := x.norms[first:min(first+panelSize, len(x.norms))]
		for i := len(active) - 1; i >= 0; i-- {
			if last := len(active) - 1; active[i].excludes(items[0].Score) {
				active[i] = active[last]
				active = active[:last]
				copy(vectors[i*rank:][:rank], vectors[last*rank:])
			}
		}
		if skips(first / panelSize) {
			continue
		}
		for lo := 0; lo < len(active); lo += panelSize {
			rows := active[lo:min(lo+panelSize, len(active))]
			gemm.Float32(gemm.AsIs, gemm.AsIs, len(rows), panelSize, rank,
				vectors[lo*rank:], rank, x.panels[first*rank:], panelSize, scores, panelSize)
			for i, s := range rows {
				s.offer(items, scores[i*panelSize:][:len(items)])
			}
		}
	}
}
