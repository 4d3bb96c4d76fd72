// Package topk finds the vectors that have the largest dot products with a query, exactly. It is the search behind the
// recommendations of als, whose items have factors, and behind the similar documents of parley serve, whose topic vectors
// have unit length.
//
// A Block holds vectors, and an Index gives those of some blocks their item numbers. The search skips vectors by two
// bounds on their scores, neither of which changes a result. One is ‖query‖·‖vector‖, by the Cauchy-Schwarz inequality.
// The other comes from an 8-bit copy (quantized.go). A score has the same bits on every processor, wherever its
// vector is stored.
//
// All types but CompactBuilder are safe for concurrent use.
package topk

import (
	"cmp"
	"math"
	"runtime"
	"slices"

	"parley/internal/linalg/gemm"
)

// None is the item of a vector that an index leaves out.
const None = math.MaxUint32

// Query asks for the items with the highest scores.
type Query struct {
	Vector []float32
	// Admits reports whether an item may be in the result. It is asked only about items whose score may be high enough.
	// nil admits all.
	Admits func(item uint32) bool
}

// Scored is an item with its score.
type Scored struct {
	Item  uint32
	Score float32
}

// beats reports whether a ranks before b. The higher score wins, and in a tie the lower item.
func (a Scored) beats(b Scored) bool {
	return a.Score > b.Score || a.Score == b.Score && a.Item < b.Item
}

// Compare sorts distinct items from best to worst.
func Compare(a, b Scored) int {
	if a.beats(b) {
		return -1
	}
	return 1
}

// Part is a block with the item of each of its vectors, or None.
type Part struct {
	Block *Block
	Items []uint32
}

// Index is a set of items to be searched.
type Index struct {
	parts   []Part
	panels  []panel // by descending norm
	vectors int     // their number, which bounds the length of a result
}

// panel is up to panelSize vectors of a block.
type panel struct {
	block *Block
	at    int // its position in the block
	items []uint32
}

// norm returns the largest norm of the panel's vectors.
func (p *panel) norm() float32 { return p.block.norms[p.at] }

// NewIndex returns an index of vectors of one length, whose items are distinct. It keeps parts, and copies no vector.
func NewIndex(parts []Part) *Index {
	x := &Index{parts: parts}
	for _, part := range parts {
		x.vectors += len(part.Items)
		at := 0
		for items := range slices.Chunk(part.Items, panelSize) {
			x.panels = append(x.panels, panel{part.Block, at, items})
			at++
		}
	}
	// Norms that differ only by rounding count as equal, so that vectors of unit length are read in the order of memory,
	// which is faster. The search allows for this with normRounding.
	slices.SortStableFunc(x.panels, func(a, b panel) int { return cmp.Compare(coarse(b.norm()), coarse(a.norm())) })
	return x
}

// coarse returns a norm rounded to 12 bits of mantissa, as an integer of the same order.
func coarse(norm float32) uint32 {
	const dropped = 23 - 12
	return (math.Float32bits(norm) + 1<<(dropped-1)) >> dropped
}

// normRounding is the most by which the norm of a panel can exceed that of an earlier one, as a factor: see coarse.
const normRounding = 1 + 1.0/(1<<11)

// Parts returns what the index was made of. The caller must not change it.
func (x *Index) Parts() []Part { return x.parts }

// Top returns up to k ≥ 1 items for each query, the best first. Ties go to the lower item. A result does not depend on
// the other queries, but many at once are faster. It runs on one core.
func (x *Index) Top(queries []Query, k int) [][]Scored {
	defer runtime.KeepAlive(x)
	results := make([][]Scored, len(queries))
	selections := make([]*selection, len(queries))
	for i, q := range queries {
		selections[i] = newSelection(q, min(k, x.vectors), &results[i])
	}
	for some := range slices.Chunk(selections, 4*panelSize) { // few enough queries that their vectors stay in the L2 cache
		x.search(some)
	}
	for _, best := range results {
		slices.SortFunc(best, Compare)
	}
	return results
}

// search scans the panels, and offers each selection all items that might be among its best. It uses the slice active
// as working memory.
func (x *Index) search(active []*selection) {
	dim := len(active[0].Vector)
	single := len(active) == 1
	vectors := make([]float32, 0, len(active)*dim)
	for _, s := range active {
		vectors = append(vectors, s.Vector...)
	}
	scores := make([]float32, min(len(active), panelSize)*panelSize)
	for at := range x.panels {
		p := &x.panels[at]
		for i := len(active) - 1; i >= 0; i-- {
			if active[i].excludes(p.norm() * normRounding) { // and so all later panels
				last := len(active) - 1
				active[i] = active[last]
				active = active[:last]
				copy(vectors[i*dim:][:dim], vectors[last*dim:])
			}
		}
		if len(active) == 0 {
			return
		}
		// For several queries a matrix product is faster, if the block has the vectors for one.
		if q := p.block.quantized.Load(); q != nil && (single || p.block.panels == nil) {
			for _, s := range active {
				s.scan(p, q)
			}
			continue
		}
		for lo := 0; lo < len(active); lo += panelSize {
			rows := active[lo:min(lo+panelSize, len(active))]
			gemm.Float32(gemm.AsIs, gemm.AsIs, len(rows), panelSize, dim,
				vectors[lo*dim:], dim, p.block.panel(p.at), panelSize, scores, panelSize)
			for i, s := range rows {
				s.offer(p.items, scores[i*panelSize:][:len(p.items)])
			}
		}
	}
}
