package corpus

// This file has what differs for a user's model with model.retrieval. Its documents are items, Corpus.Model is the
// method that gives their vectors, and they are ranked by the inner product in place of the cosine.

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/topk"
	"parley/internal/param"
	"parley/predict"
	"parley/predict/offline"
)

// The names of a hit's score in JSON.
const (
	CosineField = "cosine"
	ScoreField  = "score" // for items
)

func (c *Corpus) hasItems() bool { return c.Model.Method != nil }

// ScoreField returns the name of a hit's score.
func (c *Corpus) ScoreField() string {
	if c.hasItems() {
		return ScoreField
	}
	return CosineField
}

// ItemsInput returns the input from which the item side of a model reads its corpus. It also keeps the items' ids.
func ItemsInput(in offline.Input, item *predict.Scorer) (offline.Input, error) {
	if slices.Contains(in.Keep, ScoreField) {
		return in, param.Errorf(param.Invalid, "--keep: each item that is found has the field %s already: "+
			"rename that column in the corpus", ScoreField)
	}
	in.Method = item.Method
	if id := item.IDColumn(); id != "" && !slices.Contains(in.Keep, id) {
		in.Keep = append(slices.Clip(in.Keep), id)
	}
	return in, nil
}

// appendFinite appends a vector as it is, and reports whether all its elements are finite.
func appendFinite(dst []float32, vector []float64) (_ []float32, ok bool) {
	for _, x := range vector {
		dst = append(dst, float32(x))
	}
	return dst, linalg.Finite(dst)
}

// SearchItems is Search for a snapshot of items, by the inner product. exclude is the cell of a list with ids of items
// that must not be found, and may be empty. It may have ids that the corpus lacks.
func (s *Snapshot) SearchItems(ctx context.Context, query []float32, top int, where *Filter,
	exclude []byte) ([]Hit, error) {
	ids, err := predict.ParseIDs(exclude)
	switch {
	case err != nil:
		return nil, fmt.Errorf(`exclude is not a list: %w: give ids, as in ["a", "b"]`, err)
	case ids != nil && len(s.Columns) == 0:
		return nil, errors.New("exclude: the items have no ids: name their column with --keep")
	}
	q := topk.Query{Vector: query}
	if ids != nil {
		q.Admits = s.except(ids)
	}
	hits, err := s.top(ctx, q, top, where)
	if slices.ContainsFunc(hits, func(hit Hit) bool { return !linalg.FiniteScalar(float64(hit.Score)) }) {
		return nil, errors.New("a score overflows 32-bit floats: check the query and the items for huge values")
	}
	return hits, err
}

// except returns a function that admits the items whose ids are not in a set. A search asks about few items, so their
// ids need no index.
func (s *Snapshot) except(ids predict.IDSet) func(row uint32) bool {
	var text []byte
	return func(row uint32) bool {
		columns, at := s.cellsOf(row)
		text = columns[s.idColumn].AppendText(text[:0], at)
		return !ids.Has(text)
	}
}

// SearchRows finds the top items for each row of a dataset, on all cores. query computes the rows' vectors. The dataset
// may keep one column, which has what each row excludes. emit gets the matches of consecutive rows.
func (s *Snapshot) SearchRows(ctx context.Context, rows *offline.Dataset, query *predict.Scorer, top int,
	emit func(Matches) error) (offline.Notes, error) {
	const unitRows = 256 // few enough that a short list of users has work for several cores
	search := func(m *Matches, b *offline.Batch) error { return s.searchBatch(ctx, m, b, query, top) }
	var group Matches
	notes, err := offline.Scan(ctx, rows, rows.Units(unitRows), search, func(m *Matches) (err error) {
		if len(group.Found) >= passMatches {
			err = emit(group)
			group = Matches{}
		}
		group.Queries = append(group.Queries, m.Queries...)
		group.Found = append(group.Found, m.Found...)
		return err
	})
	if err != nil {
		return notes, err
	}
	return notes, emit(group)
}

// searchBatch adds the matches of some queries to m.
func (s *Snapshot) searchBatch(ctx context.Context, m *Matches, b *offline.Batch, query *predict.Scorer,
	top int) error {
	var scores predict.Scores
	if err := query.ScoreContext(ctx, &scores, &b.Features, false); err != nil {
		return err
	}
	if err := scores.CheckNamed(b.Features.FirstRow); err != nil {
		return fmt.Errorf("--queries: %w", err)
	}
	var exclude []byte
	for row := range scores.Rows {
		number := b.Features.FirstRow + int64(row) + 1
		if len(b.Cells.Columns) > 0 {
			exclude = b.Cells.Columns[0].AppendText(exclude[:0], row)
		}
		hits, err := s.SearchItems(ctx, scores.Values(0, row), top, nil, exclude)
		if err != nil {
			return param.Errorf(param.Invalid, "--queries: row %d: %w", number, err)
		}
		for _, hit := range hits {
			m.Queries = append(m.Queries, number)
			m.Found = append(m.Found, predict.Neighbour{Row: int64(hit.Item) + 1, Cosine: float64(hit.Score)})
		}
	}
	return nil
}
