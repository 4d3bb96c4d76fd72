package als

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/internal/numeric/metric"
)

// randomFactors returns rows whose norms differ by up to the factor spread. They are coarse, so that scores tie.
func randomFactors(r *rand.Rand, rows, rank int, spread float64) (factors []float32) {
	for range rows {
		scale := math.Pow(spread, r.Float64())
		for range rank {
			factors = append(factors, float32(math.Round(2*scale*r.NormFloat64()))/10)
		}
	}
	return factors
}

func randomItems(r *rand.Rand, items int, share float64) []uint32 {
	some := []uint32{}
	for item := range uint32(items) {
		if r.Float64() < share {
			some = append(some, item)
		}
	}
	return some
}

// sortAll is Index.Top by scoring and sorting all candidates.
func sortAll(factors, popularity []float32, candidates []uint32, q Query, k int) (all []Scored) {
	for _, item := range candidates {
		s := Scored{Item: item}
		for j, x := range q.Vector {
			s.Score += float32(x * factors[int(item)*len(q.Vector)+j])
		}
		if q.IsCold() {
			s.Score = popularity[item]
		}
		if !slices.Contains(q.Seen, item) {
			all = append(all, s)
		}
	}
	slices.SortStableFunc(all, func(a, b Scored) int { return cmp.Compare(b.Score, a.Score) })
	return all[:min(k, len(all))]
}

func TestTopEqualsSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct{ users, items, rank, k int }{
		{5, 1, 1, 1}, {40, 500, 1, 70}, {300, 400, 2, 10}, {70, 600, 5, 1}, {9, 130, 100, 3}, {9, 65, 8, 1 << 40},
	} {
		factors, popularity := randomFactors(r, c.items, c.rank, 5), randomFactors(r, c.items, 1, 1)
		candidates := randomItems(r, c.items, 0.9)
		queries := []Query{{Seen: randomItems(r, c.items, 0.5)}}
		for vector := range slices.Chunk(randomFactors(r, c.users, c.rank, 2), c.rank) {
			queries = append(queries, Query{vector, randomItems(r, c.items, 1.1*r.Float64())})
		}
		x := NewIndex(factors, c.rank, popularity, candidates)
		x.PrepareSingles()
		for i, got := range x.Top(queries, c.k) {
			alone := x.Top(queries[i:i+1], c.k)[0]
			if want := sortAll(factors, popularity, candidates, queries[i], c.k); !slices.Equal(got, want) || !slices.Equal(alone, want) {
				t.Fatalf("%+v: query %d: got %v, and alone %v, want %v", c, i, got, alone, want)
			}
		}
	}
}

func TestEvaluate(t *testing.T) {
	var factors, popularity []float32 // the model ranks item 0 first, and popularity item 29
	for item := range 30 {
		factors, popularity = append(factors, float32(30-item)), append(popularity, float32(item))
	}
	x, one := NewIndex(factors, 1, popularity, nil), []float32{1}
	var sum, other metric.Ranking
	x.Evaluate(&sum, []Case{
		{Query{one, []uint32{0}}, []uint32{0, 3, 99}}, // seen, third and unknown
		{Query{one, []uint32{5}}, []uint32{5}},        // left out
	})
	x.Evaluate(&other, []Case{{Relevant: []uint32{18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29}}})
	sum.Merge(&other)
	for name, want := range map[string]float64{
		"ndcg_at_10": (0.5/(1+1/math.Log2(3)) + 1) / 2, "recall_at_10": (0.5 + 10.0/12) / 2, "coverage": 20.0 / 30,
		"popularity_ndcg_at_10": 0.5, "popularity_recall_at_10": 5.0 / 12, "popularity_coverage": 10.0 / 30,
	} {
		if got := sum.Metrics()[name]; math.Abs(got-want) > 1e-12 {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	// The baseline skips the most popular item for a user who has seen it, so the next one ranks first.
	var seen metric.Ranking
	x.Evaluate(&seen, []Case{{Query{one, []uint32{29}}, []uint32{28}}})
	if got := seen.Metrics()["popularity_ndcg_at_10"]; got != 1 {
		t.Errorf("popularity_ndcg_at_10 is %v for a user who has seen the most popular item, want 1", got)
	}
}

func TestCheckFindsDamage(t *testing.T) {
	for name, damage := range map[string]func(*Model){
		"":            func(*Model) {},
		"no offsets":  func(m *Model) { m.Offsets = nil },
		"offset":      func(m *Model) { m.Offsets[1] = 9 },
		"last offset": func(m *Model) { m.Offsets[2] = 2 },
		"order":       func(m *Model) { m.Seen[0] = 2 },
		"range":       func(m *Model) { m.Seen[2] = 3 },
		"users":       func(m *Model) { m.UserFactors = m.UserFactors[:1] },
		"NaN":         func(m *Model) { m.ItemFactors[1] = float32(math.NaN()) },
	} {
		m := &Model{Rank: 1, ItemFactors: []float32{1, 2, 3},
			Data: Data{UserFactors: []float32{1, 2}, Offsets: []uint32{0, 2, 3}, Seen: []uint32{0, 2, 1}}}
		damage(m)
		if err := m.check(3); (err == nil) != (name == "") {
			t.Errorf("damage %q: %v", name, err)
		}
	}
}

// BenchmarkTop is the worst case: the norms of the items are alike, so none is skipped.
func BenchmarkTop(b *testing.B) {
	const items, rank = 100_000, 64
	r := rand.New(rand.NewPCG(1, 2))
	x := NewIndex(randomFactors(r, items, rank, 1), rank, make([]float32, items), nil)
	x.PrepareSingles()
	for _, users := range []int{1, 256} {
		var queries []Query
		for vector := range slices.Chunk(randomFactors(r, users, rank, 1), rank) {
			queries = append(queries, Query{Vector: vector})
		}
		b.Run(fmt.Sprintf("items=%d/rank=%d/users=%d", items, rank, users), func(b *testing.B) {
			for b.Loop() {
				x.Top(queries, 10)
			}
		})
	}
}
