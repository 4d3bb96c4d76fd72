package recommend

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/dictionary"
	"parley/method/als"
)

const (
	testUsers = 20
	testItems = 300
	testRank  = 6
)

// randomModel returns a model whose users are solved from random histories, which it returns too. Every fiftieth item
// has the factors of the one before, so that there are ties.
func randomModel(r *rand.Rand, confidence string) (*Model, [][]Event) {
	saved := &als.Model{Rank: testRank}
	saved.Objective = als.Objective{L2: 2, Alpha: 3, Confidence: confidence}
	saved.Offsets = []uint32{0}
	for item := range testItems {
		for range testRank {
			saved.ItemFactors = append(saved.ItemFactors, float32(r.NormFloat64()/4))
		}
		if item%50 == 1 {
			copy(saved.Item(uint32(item)), saved.Item(uint32(item-1)))
		}
		saved.Popularity = append(saved.Popularity, float32(r.IntN(40)))
	}
	solver := als.NewSolver(saved.Objective, saved.ItemFactors, testRank)
	var histories [][]Event
	for range testUsers {
		events := randomEvents(r, 30)
		items, weights := sumByItem(events)
		factors := make([]float32, testRank)
		solver.Solve(factors, items, weights)
		saved.UserFactors = append(saved.UserFactors, factors...)
		saved.Seen = append(saved.Seen, items...)
		saved.Weights = append(saved.Weights, weights...)
		saved.Offsets = append(saved.Offsets, uint32(len(saved.Seen)))
		histories = append(histories, events)
	}
	ids := dictionary.ListOf(buffer.Map(buffer.Sequence[int](testItems), strconv.Itoa))
	m := &Model{Events: &feature.Events{Items: ids.Freeze()}, saved: saved, solver: func() *als.Solver { return solver }}
	return m.Among(nil), histories
}

func randomItems(r *rand.Rand, n int) []uint32 {
	items := make([]uint32, n)
	for i := range items {
		items[i] = r.Uint32N(testItems)
	}
	return items
}

func randomEvents(r *rand.Rand, n int) []Event {
	return buffer.Map(randomItems(r, n), func(item uint32) Event { return Event{item, float32(1 + r.IntN(5))} })
}

func listOf(m *Model, r Request, top int) []Scored {
	lists, _ := m.Recommend([]Request{r}, top)
	return lists[0]
}

// TestFiltersOnlyRemove compares each list with the complete ranking, from which the other items are removed
// afterwards.
func TestFiltersOnlyRemove(t *testing.T) {
	const top = 10
	r := rand.New(rand.NewPCG(1, 2))
	base, _ := randomModel(r, als.Linear)
	base.Prepare()
	for _, m := range []*Model{base, base.IncludingSeen(true)} {
		var requests []Request
		var want [][]Scored
		for i := range 200 {
			request := Request{User: r.IntN(testUsers+4) - 4, Rules: new(Rules)}
			request.User = max(request.User, -1)
			switch i % 4 {
			case 1:
				request.Events = randomEvents(r, 3)
			case 2:
				request.Rules.Like = &randomItems(r, 1)[0]
			}
			all := listOf(m, request, testItems)
			rules := request.Rules
			rules.Exclude = randomItems(r, r.IntN(200))
			if n := []int{-1, 0, 5, 400}[r.IntN(4)]; n >= 0 {
				rules.Candidates = randomItems(r, n)
			}
			all = slices.DeleteFunc(all, func(s Scored) bool {
				isCandidate := rules.Candidates == nil || slices.Contains(rules.Candidates, s.Item)
				return !isCandidate || slices.Contains(rules.Exclude, s.Item)
			})
			requests = append(requests, request)
			want = append(want, all[:min(top, len(all))])
		}
		got, _ := m.Recommend(requests, top)
		for i := range requests {
			if !slices.Equal(got[i], want[i]) {
				t.Fatalf("request %d: got %v, want %v", i, got[i], want[i])
			}
		}
	}
}

func TestSimilarItemsHaveTheLargestCosines(t *testing.T) {
	m, _ := randomModel(rand.New(rand.NewPCG(3, 4)), als.Linear)
	const like = 7
	var want []Scored
	for item := range uint32(testItems) {
		var ab, aa, bb float64
		for i, a := range m.saved.Item(like) {
			b := m.saved.Item(item)[i]
			ab += float64(a * b)
			aa += float64(a * a)
			bb += float64(b * b)
		}
		if item != like {
			want = append(want, Scored{Item: item, Score: float32(ab / math.Sqrt(aa*bb))})
		}
	}
	slices.SortStableFunc(want, func(a, b Scored) int { return cmp.Compare(b.Score, a.Score) })
	near := func(a, b Scored) bool { return a.Item == b.Item && math.Abs(float64(a.Score-b.Score)) < 1e-6 }
	if got := m.similar(like, 20); !slices.EqualFunc(got, want[:20], near) {
		t.Errorf("got %v, want %v", got, want[:20])
	}
}

func TestCandidatesNeedNoIndexOfAllItems(t *testing.T) {
	m, _ := randomModel(rand.New(rand.NewPCG(5, 6)), als.Linear)
	m.index = nil
	m.cosines = nil
	for _, like := range []*uint32{nil, new(uint32(3))} {
		request := Request{User: 0, Rules: &Rules{Like: like, Candidates: []uint32{8, 9}}}
		if got := listOf(m.IncludingSeen(true), request, 5); len(got) != 2 {
			t.Errorf("got %v", got)
		}
	}
}

func TestAddedEventsJoinTheHistory(t *testing.T) {
	for _, confidence := range []string{als.Linear, als.Log, als.Binary} {
		r := rand.New(rand.NewPCG(7, 8))
		m, histories := randomModel(r, confidence)
		old := *m
		old.saved = new(*m.saved)
		old.saved.Weights = nil
		old.saved.LacksWeights = true
		var missed, moved float64 // squared distances from the true factors: of the estimate, and of the stored ones
		for user, history := range histories {
			added := append(randomEvents(r, 3), history[0])
			request := Request{User: user, Events: added, Rules: &Rules{AddsEvents: true}}
			whole := Request{User: -1, Events: slices.Concat(history, added)}
			if got, want := listOf(m, request, 10), listOf(m, whole, 10); !slices.Equal(got, want) {
				t.Errorf("%s, user %d: got %v, want %v", confidence, user, got, want)
			}
			estimate := old.query(request).Vector
			for i, x := range m.query(whole).Vector {
				missed += math.Pow(float64(estimate[i]-x), 2)
				moved += math.Pow(float64(m.saved.User(user).Vector[i]-x), 2)
			}
		}
		if missed > moved/10 {
			t.Errorf("%s: without weights the squared error is %g, and the events have moved the users by %g",
				confidence, missed, moved)
		}
	}
}
