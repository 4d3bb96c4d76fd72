// Package recommend ranks items with a trained model of events. Its main type is Model, which joins the factors of
// package method/als with the ids of users and items. parley recommend, evaluate and serve and package model all ask it
// with a Request for each user, so their recommendations are identical.
//
// A Model is safe for concurrent use. Each call runs on one core.
package recommend

import (
	"cmp"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"

	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/linalg"
	"parley/internal/numeric/metric"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/method/als"
)

// Model is an opened als model.
type Model struct {
	*feature.Events
	saved      *als.Model
	candidates []uint32 // nil for all items
	withSeen   bool
	// These are computed on first use, since each takes a pass over all items and not every caller needs them.
	index  func() *als.Index
	solver func() *als.Solver
}

// MemoryLimit is like the variable of package predict. A model that is large for it is kept in temporary files.
var MemoryLimit = func() int64 { return debug.SetMemoryLimit(-1) }

// Open reads a model. It does not compare hashes.
func Open(stored *artifact.Model) (*Model, error) {
	saved, err := als.Open(stored, MemoryLimit())
	if err != nil {
		return nil, err
	}
	t, err := stored.Transform()
	if err != nil {
		return nil, err
	}
	if t == nil || t.Events() == nil || t.Events().Users.Len() != saved.Users() || t.Events().Items.Len() != len(saved.Popularity) {
		return nil, param.Errorf(param.Corrupt, "%s: the ids in %s do not match the model's factors: copy the model again",
			stored.Dir(), artifact.TransformFile)
	}
	m := &Model{Events: t.Events(), saved: saved}
	m.solver = sync.OnceValue(func() *als.Solver { return als.NewSolver(saved.Objective, saved.ItemFactors, saved.Rank) })
	return m.Among(nil), nil
}

// Among returns a model that recommends only some distinct items, or all with nil.
func (m *Model) Among(candidates []uint32) *Model {
	limited, s := *m, m.saved
	limited.candidates = candidates
	limited.index = sync.OnceValue(func() *als.Index { return s.Index(candidates, s.Item) })
	return &limited
}

// IncludingSeen returns a model that also recommends the items that a user has had, if include is set. Evaluate then
// counts repeated events as hits.
func (m *Model) IncludingSeen(include bool) *Model {
	other := *m
	other.withSeen = include
	return &other
}

// Prepare readies the model for serving. It builds the index and the solver, so that the first request need not wait
// for them, and optimizes the index for single requests.
func (m *Model) Prepare() {
	m.index().PrepareSingles()
	m.solver()
	runtime.KeepAlive(m)
}

// Factors returns the matrices [users, rank] and [items, rank]. The caller must not change them, and they are valid only
// while m is reachable.
func (m *Model) Factors() (users, items []float32) { return m.saved.UserFactors, m.saved.ItemFactors }

// Request is a user with some events.
type Request struct {
	User   int // the index in Model.Users, or -1
	Events []Event
}

// Event is an item that a user has had.
type Event struct {
	Item   uint32  // the index in Model.Items. Larger numbers stand for unknown items
	Weight float32 // positive
}

// Scored is an index in Model.Items with its score.
type Scored = als.Scored

// Recommend returns up to top ≥ 1 items for each request, the best first, without those of its events and those that
// the user had in training (but see IncludingSeen). The user's factors are solved from the events if any has a known item
// (fold-in), and are otherwise the stored ones. cold counts the requests with neither, which get the most popular items.
func (m *Model) Recommend(requests []Request, top int) (lists [][]Scored, cold int) {
	defer runtime.KeepAlive(m)
	queries := make([]als.Query, len(requests))
	for i, r := range requests {
		queries[i] = m.filtered(m.query(r))
		if queries[i].IsCold() {
			cold++
		}
	}
	return m.index().Top(queries, top), cold
}

// filtered returns a query that leaves out what the model does not recommend.
func (m *Model) filtered(q als.Query) als.Query {
	if m.withSeen {
		q.Seen = nil
	}
	return q
}

func (m *Model) query(r Request) als.Query {
	q := m.saved.User(r.User)
	items, weights := sumByItem(r.Events)
	known, _ := slices.BinarySearch(items, uint32(m.Items.Len()))
	if known == 0 {
		return q
	}
	q.Vector = make([]float32, m.saved.Rank)
	m.solver().Solve(q.Vector, items[:known], weights[:known])
	if !linalg.Finite(q.Vector) {
		q.Vector = nil
	}
	q.Seen = append(items[:known], q.Seen...)
	slices.Sort(q.Seen)
	return q
}

// sumByItem returns the distinct items of events, ascending, and their total weights. The order of events has no effect.
func sumByItem(events []Event) (items []uint32, weights []float32) {
	events = slices.Clone(events)
	slices.SortFunc(events, func(a, b Event) int { return cmp.Or(cmp.Compare(a.Item, b.Item), cmp.Compare(a.Weight, b.Weight)) })
	sum := 0.0
	for i, e := range events {
		sum += float64(e.Weight)
		if i == len(events)-1 || events[i+1].Item != e.Item {
			items, weights = append(items, e.Item), append(weights, float32(min(sum, math.MaxFloat32)))
			sum = 0
		}
	}
	return items, weights
}

// Evaluate returns how well the stored users' recommendations predict the events of requests.
func (m *Model) Evaluate(requests []Request) *metric.Ranking {
	defer runtime.KeepAlive(m)
	cases := make([]als.Case, len(requests))
	for i, r := range requests {
		cases[i].Query = m.filtered(m.saved.User(r.User))
		cases[i].Relevant, _ = sumByItem(r.Events)
	}
	sums := new(metric.Ranking)
	m.index().Evaluate(sums, cases)
	return sums
}

// EvaluateFrom is Evaluate for users whose factors are solved from the given histories, one for each request. It uses
// nothing that the model has stored about them, which may include the events of the requests. Items of a history are
// neither recommended nor relevant, and users without a history are left out.
func (m *Model) EvaluateFrom(histories [][]Event, requests []Request) *metric.Ranking {
	defer runtime.KeepAlive(m)
	var cases []als.Case
	for i, history := range histories {
		if len(history) == 0 {
			continue
		}
		had, _ := sumByItem(history)
		relevant, _ := sumByItem(requests[i].Events)
		relevant = slices.DeleteFunc(relevant, func(item uint32) bool {
			_, found := slices.BinarySearch(had, item)
			return found
		})
		cases = append(cases, als.Case{Query: m.query(Request{User: -1, Events: history}), Relevant: relevant})
	}
	sums := new(metric.Ranking)
	m.index().Evaluate(sums, cases)
	return sums
}

// Like returns up to top ≥ 1 other items by the cosine of their factors with those of one. The error is param.Invalid.
func (m *Model) Like(id []byte, top int) ([]Scored, error) {
	item := m.Items.Find(m.ID(id))
	if item < 0 {
		return nil, param.Errorf(param.Invalid, "the model has no item %s: write it as in the training data, like %s",
			table.Quote(id), table.Quote(m.Items.Key(0)))
	}
	similar := m.similar([]Scored{{Item: uint32(item)}}, top)[0]
	if similar == nil {
		return nil, param.Errorf(param.Invalid, "the model has learned nothing about the item %s, whose events were held out "+
			"or have weight 0: choose another item", table.Quote(id))
	}
	return similar, nil
}

// similar is Like for several items. The list is nil for an item whose factors are 0.
func (m *Model) similar(items []Scored, top int) [][]Scored {
	defer runtime.KeepAlive(m)
	row := make([]float32, m.saved.Rank)
	direction := func(item uint32) []float32 {
		const tiny = 1e-30 // whose reciprocal is still finite
		copy(row, m.saved.Item(item))
		linalg.Scale(row, 1/max(als.Norm(row), tiny))
		return row
	}
	index := m.saved.Index(m.candidates, direction)
	lists := make([][]Scored, len(items))
	for i, s := range items {
		q := als.Query{Vector: direction(s.Item), Seen: []uint32{s.Item}}
		if !q.IsCold() {
			lists[i] = index.Top([]als.Query{q}, top)[0]
		}
	}
	return lists
}
