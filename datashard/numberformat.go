package datashard

import (
	"context"
	"encoding/json"

	"parley/internal/feature"
	"parley/internal/param"
	"parley/internal/table"
)

// NumberFormatWarning is the code of the manifest's warning that numbers are not written as in a model's training data.
const NumberFormatWarning = "number_format"

// detectNumberFormat makes the manifest's Transform read numbers as a csv or tsv file writes them, such as with
// decimal commas. It decides by the first data shard, so that predictions need no second pass.
// Later cells in another notation are rejected.
func (s *ScanResult) detectNumberFormat(ctx context.Context) error {
	m := s.Manifest
	t := new(feature.Transform)
	if !s.schema.format.quotes || s.schema.unpacked.Format != "" || len(m.Shards) == 0 || json.Unmarshal(m.Transform, t) != nil {
		return nil // Scanner.Loader reports a malformed transform
	}
	var names []string
	var want []int
	columns := table.NewIndex(s.schema.names)
	for _, name := range t.NumericInputs() {
		if columns.Has(name) {
			names, want = append(names, name), append(want, columns.Of(name))
		}
	}
	if len(want) == 0 {
		return nil
	}
	r := s.schema.newRowParser(m)
	var notes []string
	err := s.locator.runs(ctx, 0, m.Shards[0].Rows, &r.buffer, func(run rowRun) error {
		if run.first > 0 {
			return nil
		}
		err := r.cells(run, want)
		r.table.Expand()
		t, notes = t.Restyled(&r.table, names, s.schema.Commas())
		return err
	})
	if err != nil || len(notes) == 0 {
		return err
	}
	m.Warnings = append(m.Warnings, param.Warning{Code: NumberFormatWarning,
		Message: "the number format of these columns differs from the training data, and was detected from the input: " + nameList(notes)})
	m.Transform, err = json.Marshal(t)
	return err
}
