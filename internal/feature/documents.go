package feature

import (
	"slices"

	"parley/internal/text"
)

// TextColumns reads the text columns of rows.
type TextColumns struct {
	Columns []int        // their positions in a batch
	fields  []text.Field // by text column: its prefix, and its text in the last row that was read
}

// bindDocuments finds the text columns among names. Where there are several, a term
// begins with the name of its column.
func bindDocuments(columns, names []string) (d TextColumns) {
	for _, name := range columns {
		f := text.Field{}
		if len(columns) > 1 {
			f.Prefix = name + ":"
		}
		d.Columns, d.fields = append(d.Columns, slices.Index(names, name)), append(d.fields, f)
	}
	return d
}

// Of returns the document of a row, which is valid until the next call. A missing cell is
// an empty text.
func (d *TextColumns) Of(in *Parser, row int) []text.Field {
	for i, column := range d.Columns {
		f := &d.fields[i]
		f.Text = f.Text[:0]
		if !in.Column(column).IsMissing(row) {
			f.Text = append(f.Text, in.Cell(column, row)...) // the next cell may reuse the memory
		}
	}
	return d.fields
}
