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

// Hit is a document that a search has found. Its Item is its row, from 0, and its Score is its cosine.
type Hit = topk.Scored

// IsHitField reports whether each hit has a field of this name in JSON, so that no kept column may have it.
func IsHitField(name string) bool { return name == "row" || name == "cosine" }

// Search returns the top documents by cosine similarity to query, the most similar first, and in a tie the earlier one.
// The result is exact for the vectors as the index has rounded them, which changes a cosine by about 1e-7.
// It is empty for a query of zeros. where is a filter of this
// snapshot, or nil. The errors are those of the filter, and the cause of ctx.
func (s *Snapshot) Search(ctx context.Context, query []float64, top int, where *Filter) ([]Hit, error) {
	unit, ok := appendUnit(nil, query)
	if !ok {
		return nil, nil
	}
	q := topk.Query{Vector: unit}
	if where != nil {
		q.Admits = where.admitter(ctx)
	}
	hits := s.index.Top([]topk.Query{q}, top)[0]
	if where != nil {
		return hits, where.check(ctx, hits)
	}
	return hits, nil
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
		cosine := min(max(hit.Score, -1), 1) // rounding can take it a little further
		dst = strconv.AppendUint(append(dst, `{"row":`...), uint64(hit.Item)+1, 10)
		dst = strconv.AppendFloat(append(dst, `,"cosine":`...), float64(cosine), 'f', -1, 32)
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
