package scoring

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"parley/datashard/format/jsonl"
	"parley/internal/display"
	"parley/internal/plan"
	"parley/predict"
	"parley/predict/offline"
)

// encodeLines scores the rows of a chunk as bare lines.
func (s *scorer) encodeLines(ctx context.Context, u offline.Unit) (c *chunk, err error) {
	// Labels rarely contain control characters, so check once instead of for every row.
	unsafe := slices.ContainsFunc(s.model.Classes, func(label string) bool { return display.Escape(label) != label })
	c = &chunk{data: make([]byte, 0, 12*u.Rows)}
	var scores predict.Scores
	c.Notes, err = s.data.Read(ctx, u, func(b *offline.Batch) error {
		if err := s.score(&scores, b); err != nil {
			return err
		}
		for row := range scores.Rows {
			if bad := b.BadRow(row); bad != nil {
				c.data = s.appendBadLine(c.data, *bad)
			} else {
				c.data = s.appendLine(c.data, &scores, row, unsafe)
			}
			c.data = append(c.data, '\n')
		}
		return nil
	})
	return c, err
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
