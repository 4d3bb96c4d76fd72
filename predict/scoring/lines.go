package scoring

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"parley/datashard/format/jsonl"
	"parley/internal/plan"
	"parley/internal/report/display"
	"parley/predict"
	"parley/predict/offline"
)

// encodeLines scores the rows of a chunk as bare lines.
func (s *scorer) encodeLines(ctx context.Context, u offline.Unit) (c *chunk, err error) {
	c = &chunk{data: make([]byte, 0, 12*u.Rows)}
	var scored offline.Notes
	c.Notes, err = s.data.Read(ctx, u, func(b *offline.Batch) (err error) {
		c.data, err = s.appendLines(ctx, c.data, b, &scored)
		return err
	})
	c.Notes.Add(scored)
	return c, err
}

func (s *scorer) appendLines(ctx context.Context, dst []byte, b *offline.Batch, notes *offline.Notes) ([]byte, error) {
	var scores predict.Scores
	if err := s.score(ctx, &scores, b, notes); err != nil {
		return nil, err
	}
	scores.NoExponent = s.ForPeople
	// Labels rarely contain control characters, so check once instead of for every row.
	unsafe := slices.ContainsFunc(s.model.Classes, func(label string) bool { return display.Escape(label) != label })
	for row := range scores.Rows {
		if bad := b.BadRow(row); bad != nil {
			dst = s.appendBadLine(dst, *bad)
		} else {
			dst = s.appendLine(dst, &scores, row, unsafe)
		}
		dst = append(dst, '\n')
	}
	return dst, nil
}

func (s *scorer) appendLine(dst []byte, scores *predict.Scores, row int, unsafe bool) []byte {
	switch {
	case unsafe && s.JSON:
		return append(dst, display.JSON(scores.AppendObject(nil, row))...)
	case !s.JSON && s.Threshold != nil, unsafe && s.model.Output == predict.Class && !s.Probabilities:
		return append(dst, display.Escape(scores.Class(row))...)
	case !s.JSON:
		return scores.AppendText(dst, row, '\t')
	case s.Vectors:
		return scores.AppendValue(dst, row)
	}
	return scores.AppendObject(dst, row)
}

func (s *scorer) appendBadLine(dst []byte, bad plan.BadRow) []byte {
	switch {
	case !s.JSON:
		return dst
	case s.Vectors:
		return append(dst, "null"...)
	}
	return append(jsonl.AppendString(append(dst, `{"prediction":null`...), errorColumn, false, []byte(reason(bad))), '}')
}

// reason says why a row is bad. It leaves out the directory of its file, which differs between nodes and for temporary copies.
func reason(bad plan.BadRow) string {
	if bad.Line == 0 {
		return bad.Reason
	}
	return fmt.Sprintf("%s:%d: %s", filepath.Base(bad.File), bad.Line, bad.Reason)
}
