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
	"parley/method/als"
)

// Model is an opened als model.
type Model struct {
	*feature.Events
	saved      *als.Model
	candidates []uint32 // nil for all items
	withSeen   bool
	prepared   bool // Prepare was called
	// These are computed on first use, since each takes a pass over all items and not every caller needs them.
	index   func() *als.Index
	cosines func() *als.Index // of the items' directions, for similar items
	solver  func() *als.Solver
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
	limited.cosines = sync.OnceValue(limited.indexDirections)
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
// for them, and optimizes the index for single requests. The index for similar items is as large, so it is left to the
// first request that needs it. Prepare must be called before m is shared.
func (m *Model) Prepare() {
	m.prepared = true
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
	Rules  *Rules // may be nil
}

// Rules are the options of a Request. Their items are indexes in Model.Items, in any order and possibly repeated.
type Rules struct {
	// AddsEvents says that the request's events come on top of the user's training events, instead of replacing them.
	AddsEvents bool
	// Exclude is left out, even with Model.IncludingSeen.
	Exclude []uint32
	// Candidates, unless it is nil, has the only items that are ranked. It takes the place of those of Model.Among.
	Candidates []uint32
	// Like, unless it is nil, asks for the items that are most similar to this one. The user and the events are
	// ignored.
	Like *uint32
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
// A request's Rules change this.
func (m *Model) Recommend(requests []Request, top int) (lists [][]Scored, cold int) {
	defer runtime.KeepAlive(m)
	lists = make([][]Scored, len(requests))
	var queries []als.Query // those that rank all items, which is faster for many at once
	var positions []int     // of their requests
	for i, r := range requests {
		rules := cmp.Or(r.Rules, &noRules)
		if rules.Like != nil {
			lists[i] = m.rankSimilar(rules, top)
			continue
		}
		q := m.filtered(m.query(r))
		q.Seen = union(q.Seen, rules.Exclude)
		if q.IsCold() {
			cold++
		}
		if rules.Candidates != nil {
			lists[i] = m.rankCandidates(q, rules.Candidates, m.saved.Item, top)
			continue
		}
		queries = append(queries, q)
		positions = append(positions, i)
	}
	if len(queries) > 0 { // the index may not be built yet
		for i, list := range m.index().Top(queries, top) {
			lists[positions[i]] = list
		}
	}
	return lists, cold
}

var noRules Rules

// rankCandidates returns the best of some items, in a time that does not depend on the number of the others. It makes
// an index of them, so that scores and ties are exactly those of a search of all items.
func (m *Model) rankCandidates(q als.Query, candidates []uint32, vector func(item uint32) []float32, top int) []Scored {
	if len(candidates) == 0 {
		return nil
	}
	// On the heap, the garbage collector sees how much memory these indexes take, and frees them in time.
	b := als.IndexBuilder{Rank: m.saved.Rank, Keep: func(onHeap []byte) []byte { return onHeap }}
	b.Add(0, m.saved.Popularity, union(nil, candidates), vector)
	return b.Finish().Top([]als.Query{q}, top)[0]
}

// union returns the distinct items of an ascending list and of one in any order, ascending. It changes neither.
func union(ascending, more []uint32) []uint32 {
	if len(more) == 0 {
		return ascending
	}
	all := slices.Concat(ascending, more)
	slices.Sort(all)
	return slices.Compact(all)
}

// filtered returns a query that leaves out what the model does not recommend.
func (m *Model) filtered(q als.Query) als.Query {
	if m.withSeen {
		q.Seen = nil
	}
	return q
}

// query returns the factors and the seen items of a request's user.
func (m *Model) query(r Request) als.Query {
	q := m.saved.User(r.User)
	events := slices.DeleteFunc(slices.Clone(r.Events), func(e Event) bool { return int(e.Item) >= m.Items.Len() })
	if len(events) == 0 {
		return q
	}
	var earlier als.History
	if r.User >= 0 && r.Rules != nil && r.Rules.AddsEvents {
		earlier = m.saved.History(r.User, m.solver())
	}
	for i, item := range earlier.Items {
		events = append(events, Event{Item: item, Weight: earlier.Weights[i]})
	}
	items, weights := sumByItem(events)
	q.Vector = make([]float32, m.saved.Rank)
	m.solver().SolveCorrected(q.Vector, items, weights, earlier.Correction)
	if !linalg.Finite(q.Vector) {
		q.Vector = nil
	}
	q.Seen = union(q.Seen, items)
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
