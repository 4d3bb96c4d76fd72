package datashard

import (
	"context"

	"parley/datashard/columnuse"
	"parley/datashard/format/fileheader"
	"parley/internal/feature"
	"parley/internal/migrate"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file finds out, right after the scan, how a csv file writes its numbers: 1.042 may be about one, or over a
// thousand. For training it sets the locale, from which the fit infers each column's notation. For a trained model it
// adapts the transform to the new file.
//
// The transform is a model's fitted preprocessing, which includes the notation of each input column. Source.Fitted has
// it if a trained model reads the data. Source.Like is set for a later segment of a stream, which is read like the
// stream's first rows, its head. The data rules are the version of Parley's behavior in reading data that a job has
// recorded. ScanResult.addColumns calls detectLocale and detectNumberFormat.

// NumberFormatWarning is the code of the manifest's warning that numbers are not written as in a model's training data.
const NumberFormatWarning = "number_format"

// detectLocale calls DetectLocale, unless the number formats are already fixed by a saved model or a stream's head, or
// the job's data rules are too old for it.
func (s *ScanResult) detectLocale(ctx context.Context) error {
	source := s.source
	// infers says that the other columns of a file decide whether 1.042 has a decimal mark.
	infers := !migrate.Options(source.Spec.Rules).SeparateNotations
	if source.Fitted != nil { // without a transform, the cells are profiled
		infers = source.Fitted.Transform == nil
	}
	if !infers || source.Like != nil {
		return nil
	}
	return s.DetectLocale(ctx)
}

// DetectLocale sets the manifest's Locale, which says whether decimal points or commas prevail, from the first rows of
// a csv or tsv file. It looks at all columns, so that a column means the same whichever others a job uses.
func (s *ScanResult) DetectLocale(ctx context.Context) error {
	if !s.isDelimited() {
		return nil
	}
	m := s.Manifest
	want := table.FirstColumns(len(s.schema.names))
	r := s.schema.newRowParser(m)
	profiles := make([]coltype.Profile, len(want))
	// A profile counts the notations in a column's cells. LocaleRows is how many rows are examined for so many columns.
	rows := min(m.Rows, int64(fileheader.LocaleRows(len(want))))
	err := s.locator.eachParsedRun(ctx, r, []plan.Shard{{Rows: rows}}, want, func(r *rowParser, _ rowRun) error {
		r.table.Expand()
		for i := range profiles {
			if r.table.Columns[i].Kind == table.Text { // the elements of a vector have points in any locale
				profiles[i].AddColumn(&r.table, i)
			}
		}
		return nil
	})
	// Semicolons between the cells are further evidence of the locale.
	m.Locale = string(coltype.LocaleOf(profiles, s.schema.separator == ';'))
	return err
}

// isDelimited reports whether there are rows, and they are those of csv or tsv files.
func (s *ScanResult) isDelimited() bool {
	// Only csv and its variants have Quotes. An unpacked format means that the files were converted to another one.
	return s.schema.format.Quotes && s.schema.unpacked.Format == "" && len(s.Manifest.Shards) > 0
}

// detectNumberFormat makes the manifest's Transform read numbers and dates as a csv or tsv file writes them, such as
// with decimal commas. It decides by the first data shard, so that predictions need no second pass. Later cells in
// another notation are rejected.
func (s *ScanResult) detectNumberFormat(ctx context.Context) error {
	m := s.Manifest
	if !s.isDelimited() {
		return nil
	}
	t, err := feature.Decode(m.Transform)
	if err != nil {
		return nil // Scanner.Loader reports a malformed transform
	}
	var names []string
	var want []int
	columns := table.NewIndex(s.schema.names)
	// These are the inputs whose notation can be inferred: numbers, and dates such as 3/4/2024.
	for _, name := range t.RestyledInputs() {
		if columns.Has(name) {
			names = append(names, name)
			want = append(want, columns.Of(name))
		}
	}
	if len(want) == 0 {
		return nil
	}
	r := s.schema.newRowParser(m)
	var notes []string
	err = s.locator.eachRun(ctx, 0, m.Shards[0].Rows, &r.buffer, func(run rowRun) error {
		// The shard may come in several runs of rows, as when it spans files. Only the first is looked at.
		if run.first > 0 {
			return nil
		}
		err := r.parseCells(run, want)
		r.table.Expand()
		// Restyled returns the adapted transform, and a note for each column whose notation has changed. Commas says
		// that commas separate the cells of the file.
		t, notes = t.Restyled(&r.table, names, s.schema.Commas())
		return err
	})
	if err != nil || len(notes) == 0 {
		return err
	}
	m.Warnings = append(m.Warnings, param.Warning{Code: NumberFormatWarning,
		Message: "the format of these columns differs from the training data, and was detected from the input: " +
			columnuse.NameList(notes)})
	m.Transform, err = t.MarshalJSON()
	return err
}
