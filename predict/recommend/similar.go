package recommend

import (
	"runtime"

	"parley/internal/linalg"
	"parley/internal/linalg/topk"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/method/als"
)

// Like returns up to top ≥ 1 other items by the cosine of their factors with those of one. The error is param.Invalid.
func (m *Model) Like(id []byte, top int) ([]Scored, error) {
	item := m.Items.Find(m.ID(id))
	if err := m.CheckLike(item, id); err != nil {
		return nil, err
	}
	return m.similar(uint32(item), top), nil
}

// CheckLike returns a param.Invalid error unless there are items similar to one. item is the index of the id, or -1.
func (m *Model) CheckLike(item int, id []byte) error {
	defer runtime.KeepAlive(m)
	switch {
	case item < 0:
		return param.Errorf(param.Invalid, "the model has no item %s: write it as in the training data, like %s, "+
			"or retrain if it is newer than the model", table.Quote(id), table.Quote(m.Items.Key(0)))
	case topk.Norm(m.saved.Item(uint32(item))) == 0:
		return param.Errorf(param.Invalid, "the model has learned nothing about the item %s, as happens if all its "+
			"events were held out: choose another item, or train with data.refit=true", table.Quote(id))
	}
	return nil
}

// similar is Like for an index. The list is empty for an item whose factors are 0.
func (m *Model) similar(item uint32, top int) []Scored {
	lists, _ := m.Recommend([]Request{{User: -1, Rules: &Rules{Like: &item}}}, top)
	return lists[0]
}

// directions returns a function that gives the factors of an item, scaled to the length 1. Its result is valid until
// its next call.
func (m *Model) directions() func(item uint32) []float32 {
	const tiny = 1e-30 // whose reciprocal is still finite
	row := make([]float32, m.saved.Rank)
	return func(item uint32) []float32 {
		copy(row, m.saved.Item(item))
		linalg.Scale(row, 1/max(topk.Norm(row), tiny))
		return row
	}
}

// indexDirections returns the index whose scores are cosines.
func (m *Model) indexDirections() *als.Index {
	index := m.saved.Index(m.candidates, m.directions())
	if m.prepared {
		index.PrepareSingles()
	}
	return index
}

// rankSimilar returns the list of a request with Rules.Like.
func (m *Model) rankSimilar(r *Rules, top int) []Scored {
	q := als.Query{Vector: m.directions()(*r.Like), Seen: union([]uint32{*r.Like}, r.Exclude)}
	switch {
	case q.IsCold(): // an index would return the most popular items
		return nil
	case r.Candidates != nil:
		return m.rankCandidates(q, r.Candidates, m.directions(), top)
	}
	return m.cosines().Top([]als.Query{q}, top)[0]
}
