package offline

import (
	"context"
	"slices"

	"parley/datashard"
	"parley/internal/artifact"
	"parley/internal/feature"
	"parley/internal/table"
)

// Texts calls f with the raw text of some rows, from the model's first text column. Rows count from 0 and must
// ascend. It does nothing if the model or the data has no such column.
func (r Reader) Texts(ctx context.Context, m *artifact.Model, in Input, rows []int64, f func(row int64, text []byte)) error {
	transform, err := m.Transform()
	if err != nil || transform == nil {
		return err
	}
	inputs := transform.Inputs()
	text := slices.IndexFunc(inputs, func(in feature.Input) bool { return in.Type == "text" })
	if text < 0 || len(rows) == 0 {
		return nil
	}
	source, err := in.source(m)
	if err != nil {
		return err
	}
	scanner, err := datashard.Open(ctx, source, datashard.Options{Remote: r.Remote})
	if err != nil {
		return err
	}
	defer scanner.Close()
	set, err := scanner.Describe(ctx)
	if err != nil {
		return err
	}
	column := slices.Index(set.Schema().Columns(), inputs[text].Name)
	if column < 0 {
		return nil
	}
	return set.Cells(ctx, []int{column}, func(b *table.Batch, first int64) error {
		for ; len(rows) > 0 && rows[0] < first+int64(b.Rows); rows = rows[1:] {
			f(rows[0], b.Columns[0].AppendText(nil, int(rows[0]-first)))
		}
		return nil
	})
}
