package feature

// This file has the parts of Applier.Observe for the ids and the lists of a user's model.

import (
	"slices"

	"parley/internal/usermodel"
)

// columnNamed returns the column of an input, which the encoder must read.
func (e *WordEncoder) columnNamed(name string) *InputColumn {
	return &e.Columns[slices.IndexFunc(e.Columns, func(c InputColumn) bool { return c.ColumnName == name })]
}

// observeIDs appends the single ids of the last batch. One that stands for padding is missing.
func (e *WordEncoder) observeIDs(v *InputValues, in *Parser) {
	c := v.ofModule
	for row := range in.Batch.Rows {
		state := KnownValue
		switch e.at(c, row)[0] {
		case usermodel.PaddingRow:
			state = MissingValue
		case usermodel.UnseenRow:
			state = UnknownValue
		}
		key := row
		if c.IDs.Codes != nil {
			key = int(c.IDs.Codes[row])
		}
		v.text = append(v.text, c.IDs.Keys.Text[c.IDs.Keys.Start[key]:c.IDs.Keys.End[key]]...)
		v.ends = append(v.ends, len(v.text))
		v.States = append(v.States, state)
	}
}

// observeLists appends the lengths that the lists of the last batch have for the model. A missing list is empty.
func (e *WordEncoder) observeLists(v *InputValues, in *Parser) {
	c := v.ofModule
	for row := range in.Batch.Rows {
		_ = e.ParseList(in.Column(c.Column), row, c.Separator) // a malformed list has made its row bad already
		v.Numbers = append(v.Numbers, float64(min(e.List.Len(), c.Length)))
		v.States = append(v.States, KnownValue)
	}
}
