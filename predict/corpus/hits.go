package corpus

import (
	"context"
	"errors"
	"strconv"

	"parley/datashard/format/jsonl"
	"parley/internal/linalg/topk"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

// Hit is a document that a search has found. Its Item is its row, from 0, and its Score is its cosine, or
// for an item the inner product.
type Hit = topk.Scored

// IsHitField reports whether each hit has a field of this name in JSON, so that no kept column may have it.
func IsHitField(name string) bool { return name == "row" || name == CosineField }

// Search returns the top documents by cosine similarity to query, the most similar first, and in a tie the earlier one.
// The result is exact for the vectors as the index has rounded them, which changes a cosine by about 1e-7.
// It is empty for a query of zeros. where is a filter of this
// snapshot, or nil. The errors are those of the filter, and the cause of ctx.
func (s *Snapshot) Search(ctx context.Context, query []float64, top int, where *Filter) ([]Hit, error) {
	unit, ok := appendUnit(nil, query)
	if !ok {
		return nil, nil
	}
	return s.top(ctx, topk.Query{Vector: unit}, top, where)
}

// top returns the best documents that both a query and a filter admit.
func (s *Snapshot) top(ctx context.Context, q topk.Query, top int, where *Filter) ([]Hit, error) {
	if where == nil {
		return s.index.Top([]topk.Query{q}, top)[0], nil
	}
	own, matches := q.Admits, where.admitter(ctx)
	q.Admits = matches
	if own != nil {
		q.Admits = func(row uint32) bool { return matches(row) && own(row) }
	}
	hits := s.index.Top([]topk.Query{q}, top)[0]
	return hits, where.check(ctx, hits)
}

// cellsOf returns the kept columns that have a document, and its position in them.
func (s *Snapshot) cellsOf(row uint32) ([]table.Column, int) {
	return s.cells[row/offline.BatchRows].Columns, int(row % offline.BatchRows)
}

// ErrTooLong says that the text of some hits exceeds its limit.
var ErrTooLong = errors.New("the hits are too long")

// AppendHits appends hits as a JSON array of objects, with their rows counted from 1 and their kept cells. It gives up
// with ErrTooLong once dst has more than limit bytes.
func (s *Snapshot) AppendHits(dst []byte, hits []Hit, limit int) (_ []byte, err error) {
	dst = append(dst, '[')
	for n, hit := range hits {
		if n > 0 {
			dst = append(dst, ',')
		}
		if s.ScoreField == CosineField {
			hit.Score = min(max(hit.Score, -1), 1) // rounding can take it a little further
		}
		dst = strconv.AppendUint(append(dst, `{"row":`...), uint64(hit.Item)+1, 10)
		dst = jsonl.AppendQuoted(append(dst, ','), []byte(s.ScoreField))
		dst = strconv.AppendFloat(append(dst, ':'), float64(hit.Score), 'f', -1, 32)
		columns, at := s.cellsOf(hit.Item)
		for i, name := range s.Columns {
			dst = jsonl.AppendQuoted(append(dst, ','), []byte(name))
			dst, err = s.types.AppendJSON(append(dst, ':'), i, &columns[i], at)
			if err != nil {
				return nil, err
			}
		}
		dst = append(dst, '}')
		if len(dst) > limit {
			return nil, ErrTooLong
		}
	}
	return append(dst, ']'), nil
}
