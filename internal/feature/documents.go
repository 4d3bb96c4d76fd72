package feature

import (
	"slices"

	"parley/internal/text"
)

// textColumns reads the text columns of rows.
type textColumns struct {
	columns []int
	fields  []text.Field
}

// bindDocuments finds the text columns among names. Where there are several, a term
// begins with the name of its column.
func bindDocuments(columns, names []string) (d textColumns) {
	for _, name := range columns {
		f := text.Field{}
		if len(columns) > 1 {
			f.Prefix = name + ":"
		}
		d.columns, d.fields = append(d.columns, slices.Index(names, name)), append(d.fields, f)
	}
	return d
}

// of returns the document of a row, which is valid until the next call. A missing cell is
// an empty text.
func (d *textColumns) of(in *batchParser, row int) []text.Field {
	for i, column := range d.columns {
		f := &d.fields[i]
		f.Text = f.Text[:0]
		if !in.column(column).IsMissing(row) {
			f.Text = append(f.Text, in.cell(column, row)...) // the next cell may reuse the memory
		}
	}
	return d.fields
}

func (f *Fit) addDocuments(in *batchParser) {
	if len(f.binding.text.columns) == 0 || f.terms == nil {
		return
	}
	for row, bad := range in.bad {
		if !bad {
			f.terms.AddFields(f.binding.text.of(in, row))
		}
	}
}

// Terms returns the counts of the terms, or nil without data.text.
func (f *Fit) Terms() *text.Counter { return f.terms }

// continueLexicon makes a warm start tokenize as the earlier model does.
func (p *Plan) continueLexicon() {
	if w := p.warm.WarmStartModel; p.terms != nil && w != nil && w.Transform != nil && w.Transform.terms != nil {
		p.terms.Lexicon = w.Transform.terms.Lexicon()
	}
}
