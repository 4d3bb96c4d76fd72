package offline

import (
	"context"
	"slices"

	"parley/datashard"
	"parley/datashard/holdout"
	"parley/internal/artifact"
	"parley/internal/plan"
)

// Reread opens the files of a training job's scanner as a model reads them. If held is not nil, only the held-out rows
// are read. Only the fields of in that do not describe the files are used. The caller closes the dataset.
func Reread(ctx context.Context, m *artifact.Model, in Input, files *datashard.Scanner, held *holdout.Set) (*Dataset, error) {
	if held == nil {
		return RereadFiles(ctx, m, in, files, 0, files.Files())
	}
	d, err := RereadFiles(ctx, m, in, files, held.FirstFile, held.EndFile)
	if err == nil {
		d.held = held
	}
	return d, err
}

// RereadFiles is Reread for all rows of the files from first to end.
func RereadFiles(ctx context.Context, m *artifact.Model, in Input, files *datashard.Scanner, first, end int) (*Dataset, error) {
	from := files.Source()
	in.Path, in.Format = from.Path, from.Format
	in.Vocab, in.Labels = from.Vocab, from.Labels
	source, err := in.source(m)
	if err != nil {
		return nil, err
	}
	d := &Dataset{Model: m, input: in}
	if d.set, d.release, err = files.Reread(ctx, source, first, end); err != nil {
		return nil, err
	}
	if err := d.prepare(); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// IsSubset reports whether only some of the dataset's rows are read.
func (d *Dataset) IsSubset() bool { return d.held != nil }

// Periods is holdout.Set.Periods for the rows of the dataset.
func (d *Dataset) Periods(most int) (n int, periodOf func(row int64) int) {
	if d.held == nil {
		return 0, nil
	}
	n, inHoldout := d.held.Periods(most)
	return n, func(row int64) int { return inHoldout(d.held.FirstRow + row) }
}

// ReadRows counts the rows that are read, whether they are good or bad.
func (d *Dataset) ReadRows() int64 {
	if d.held == nil {
		return d.Rows
	}
	return d.held.Rows()
}

// Reads reports whether any of some consecutive rows is read. All are, unless the dataset is a subset.
func (d *Dataset) Reads(first, rows int64) bool {
	if d.held == nil {
		return rows > 0
	}
	for row := first; row < first+rows; row++ {
		if d.held.Has(d.held.FirstRow + row) {
			return true
		}
	}
	return false
}

// omittedCode is the code of the rows outside a subset. They are listed among the bad rows of a batch, so that all
// readers skip them, but the notes count them apart.
const omittedCode = "omitted"

// notesOf returns the notes of a batch, after it has marked the rows that are outside the subset.
func (d *Dataset) notesOf(b *Batch) Notes {
	if d.held == nil {
		return NotesOf(d.Model, d.set.Transform(), b)
	}
	rows := &b.Features
	var marked, bad []plan.BadRow
	for i := range rows.Rows() {
		row := rows.FirstRow + int64(i)
		isRead := d.held.Has(d.held.FirstRow + row)
		if isRead && rows.Weights != nil && rows.Weights[i] > 0 {
			rows.Weights[i] = d.held.Weight(d.held.FirstRow+row, rows.Weights[i])
			isRead = rows.Weights[i] > 0
		}
		if !isRead {
			marked = append(marked, plan.BadRow{Row: row, Code: omittedCode})
		} else if fault := b.BadRow(i); fault != nil {
			marked, bad = append(marked, *fault), append(bad, *fault)
		}
	}
	b.Bad = slices.Clip(marked)
	notes := NotesOf(d.Model, d.set.Transform(), b)
	notes.Bad = int64(len(bad))
	notes.Omitted = int64(len(marked) - len(bad))
	notes.FirstBad = plan.BadRow{}
	if len(bad) > 0 {
		notes.FirstBad = bad[0]
	}
	return notes
}
