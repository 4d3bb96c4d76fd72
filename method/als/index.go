package als

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/topk"
	"parley/internal/numeric/metric"
)

// Query asks for the best items of one user.
type Query struct {
	Vector []float32 // the user's factors
	Seen   []uint32  // the items to leave out, ascending
}

// IsCold reports whether the user is a cold start, with an empty or zero vector. Such a query gets the popular items.
func (q *Query) IsCold() bool { return linalg.IsZero(q.Vector) }

func contains(ascending []uint32, item uint32) bool {
	_, found := slices.BinarySearch(ascending, item)
	return found
}

// Scored is an item with its score.
type Scored = topk.Scored

// Index finds the items with the highest scores for a user, exactly, and the most popular ones for a cold start.
type Index struct {
	items   int // the number of items in the model, including those that are not candidates
	unused  int // how many of them have the popularity 0
	factors *topk.Index
	popular []Scored // the candidates, by descending popularity
}

// NewIndex returns an index in memory that recommends only the given distinct candidates, or any item if candidates
// is nil. factors has the shape [items, rank].
func NewIndex(factors []float32, rank int, popularity []float32, candidates []uint32) *Index {
	b := IndexBuilder{Rank: rank}
	b.Add(0, popularity, candidates, func(item uint32) []float32 { return factors[int(item)*rank:][:rank] })
	return b.Finish()
}

// IndexBuilder builds an Index from runs of items. Their lengths and order change no result.
type IndexBuilder struct {
	Rank int
	Keep topk.Store // nil keeps the factors in memory

	index Index
	parts []topk.Part
}

// Add adds the run of items from first on that has the given popularity. candidates, unless it is nil, lists the distinct
// ones that may be recommended. vector returns an item's factors, which need to be valid only until its next call. Both
// count the items from first.
func (b *IndexBuilder) Add(first uint32, popularity []float32, candidates []uint32, vector func(item uint32) []float32) {
	x := &b.index
	x.items += len(popularity)
	for _, users := range popularity {
		if users == 0 {
			x.unused++
		}
	}
	if candidates == nil {
		candidates = buffer.Sequence[uint32](len(popularity))
	}
	norms := make([]Scored, len(candidates))
	for i, item := range candidates {
		norms[i] = Scored{Item: first + item, Score: topk.Norm(vector(item))}
		x.popular = append(x.popular, Scored{Item: first + item, Score: popularity[item]})
	}
	// With items of like norms side by side, the search can skip most of a long tail of items with small norms.
	slices.SortFunc(norms, topk.Compare)
	for some := range slices.Chunk(norms, topk.BlockSize(b.Rank)) {
		block := topk.NewBlock(b.Rank, len(some), func(i int) []float32 { return vector(some[i].Item - first) }, b.Keep)
		b.parts = append(b.parts, topk.Part{Block: block, Items: itemsOf(some)})
	}
}

// Finish returns the index, once all items have been added.
func (b *IndexBuilder) Finish() *Index {
	x := &b.index
	x.factors = topk.NewIndex(b.parts)
	slices.SortFunc(x.popular, topk.Compare)
	return x
}

// PrepareSingles speeds up calls of Top with a single query, for a quarter more memory: see topk.Block.Quantize.
func (x *Index) PrepareSingles() {
	for _, part := range x.factors.Parts() {
		part.Block.Quantize()
	}
}

// Top returns up to k ≥ 1 items for each query, the best first. Ties go to the lower item. A result does not depend on
// the other queries, but many at once are faster. It runs on one core.
func (x *Index) Top(queries []Query, k int) [][]Scored {
	var warm []topk.Query
	for _, q := range queries {
		if !q.IsCold() {
			warm = append(warm, topk.Query{Vector: q.Vector, Admits: func(item uint32) bool { return !contains(q.Seen, item) }})
		}
	}
	found := x.factors.Top(warm, k)
	results := make([][]Scored, len(queries))
	for i, q := range queries {
		if q.IsCold() {
			results[i] = x.mostPopular(q.Seen, min(k, len(x.popular)))
		} else {
			results[i] = found[0]
			found = found[1:]
		}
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

// Case is a user with the items that should be recommended.
type Case struct {
	Query
	// Relevant is in strictly ascending order. An index beyond the model's items stands for an item that training has
	// not seen, which always counts as a miss.
	Relevant []uint32
}

// Evaluate adds the cases to the ranking metrics of the model, and to those of the baseline that recommends the most
// popular items. Seen items do not count as relevant, since they are never recommended, and users without a relevant
// item are skipped. It runs on one core.
func (x *Index) Evaluate(into *metric.Ranking, cases []Case) {
	var queries []Query
	var relevant [][]uint32
	for _, c := range cases {
		unseen := slices.DeleteFunc(slices.Clone(c.Relevant), func(item uint32) bool { return contains(c.Seen, item) })
		if len(unseen) > 0 {
			queries, relevant = append(queries, c.Query), append(relevant, unseen)
		}
	}
	into.Items = int64(x.items)
	into.UnusedItems = int64(x.unused)
	into.Users += int64(len(queries))
	for i, best := range x.Top(queries, metric.Cutoff) {
		own := into.Model.Add(itemsOf(best), relevant[i])
		gain := own - into.Popular.Add(itemsOf(x.mostPopular(queries[i].Seen, metric.Cutoff)), relevant[i])
		into.SquaredGains += float64(gain * gain)
	}
}

func itemsOf(list []Scored) []uint32 {
	return buffer.Map(list, func(s Scored) uint32 { return s.Item })
}
