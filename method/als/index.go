package als

import (
	"math"
	"runtime"
	"slices"
	"sync/atomic"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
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
	items   int      // the number of items in the model, including those that are not candidates
	panels  []panel  // by descending norm of their first items
	popular []Scored // the candidates, by descending popularity
	owner   any      // keeps the memory of the panels valid

	quantized atomic.Pointer[quantized] // nil before PrepareSingles
}

type panel struct {
	norms   []Scored  // up to panelSize candidates with their norms, in descending order
	factors []float32 // their factors, as a [rank, panelSize] matrix
}

// NewIndex returns an index on the heap that recommends only the given distinct candidates, or any item if candidates
// is nil. factors has the shape [items, rank].
func NewIndex(factors []float32, rank int, popularity []float32, candidates []uint32) *Index {
	b := IndexBuilder{Rank: rank, Keep: slices.Clone[[]float32]}
	b.Add(0, popularity, candidates, func(item uint32) []float32 { return factors[int(item)*rank:][:rank] })
	return b.Finish()
}

// IndexBuilder builds an Index from runs of items. Their lengths and order change no result.
type IndexBuilder struct {
	Rank int
	// Keep returns a lasting copy of some panels. The index refers to Keep, and thus to whatever owns the copies.
	Keep func(panels []float32) []float32

	index Index
}

// Add adds the run of items from first on that has the given popularity. candidates, unless it is nil, lists the distinct
// ones that may be recommended. vector returns an item's factors, which need to be valid only until its next call. Both
// count the items from first.
func (b *IndexBuilder) Add(first uint32, popularity []float32, candidates []uint32, vector func(item uint32) []float32) {
	const keptFloats = 1 << 20 // per call of Keep
	x, size := &b.index, b.Rank*panelSize
	x.items += len(popularity)
	if candidates == nil {
		candidates = buffer.Sequence[uint32](len(popularity))
	}
	norms := make([]Scored, len(candidates))
	for i, item := range candidates {
		norms[i] = Scored{first + item, Norm(vector(item))}
		x.popular = append(x.popular, Scored{first + item, popularity[item]})
	}
	slices.SortFunc(norms, compareScored)
	var factors []float32
	for some := range slices.Chunk(norms, (1+keptFloats/size)*panelSize) {
		factors = append(factors[:0], make([]float32, (len(some)+panelSize-1)/panelSize*size)...)
		for i, s := range some {
			column := factors[i/panelSize*size+i%panelSize:]
			for j, y := range vector(s.Item - first) {
				column[j*panelSize] = y
			}
		}
		kept := b.Keep(factors)
		for items := range slices.Chunk(some, panelSize) {
			x.panels, kept = append(x.panels, panel{items, kept[:size]}), kept[size:]
		}
	}
}

// Finish returns the index, once all items have been added.
func (b *IndexBuilder) Finish() *Index {
	x := &b.index
	x.rank, x.owner = b.Rank, b.Keep
	slices.SortFunc(x.panels, func(a, b panel) int { return compareScored(a.norms[0], b.norms[0]) })
	slices.SortFunc(x.popular, compareScored)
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
	defer runtime.KeepAlive(x.owner)
	k = min(k, len(x.popular))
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
	for at := 0; at < len(x.panels) && len(active) > 0; at++ {
		items := x.panels[at].norms
		for i := len(active) - 1; i >= 0; i-- {
			if last := len(active) - 1; active[i].excludes(items[0].Score) {
				active[i] = active[last]
				active = active[:last]
				copy(vectors[i*rank:][:rank], vectors[last*rank:])
			}
		}
		if skips(at) {
			continue
		}
		for lo := 0; lo < len(active); lo += panelSize {
			rows := active[lo:min(lo+panelSize, len(active))]
			gemm.Float32(gemm.AsIs, gemm.AsIs, len(rows), panelSize, rank,
				vectors[lo*rank:], rank, x.panels[at].factors, panelSize, scores, panelSize)
			for i, s := range rows {
				s.offer(items, scores[i*panelSize:][:len(items)])
			}
		}
	}
}
