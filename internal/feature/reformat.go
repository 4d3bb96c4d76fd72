package feature

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// RestyledInputs returns the input columns whose notation can be inferred: numbers, and dates such as 3/4/2024.
func (t *Transform) RestyledInputs() (names []string) {
	if t.def.Config.ParseOptions().Untyped {
		return nil
	}
	for _, in := range t.Inputs() {
		if in.Type == "number" || in.Written.OtherOrder() != cell.Undecided {
			names = append(names, in.Name)
		}
	}
	return names
}

// Restyled returns a copy of t that parses cells in the notation of a sample of new rows, such as with decimal commas
// or the month first, and a note for each column whose notation differs from the training data's. names are the
// columns of the sample, which must be RestyledInputs. commas says that the files are comma-separated.
func (t *Transform) Restyled(sample *table.Batch, names []string, commas bool) (*Transform, []string) {
	restyled := new(Transform).set(t.def, t.layout)
	var notes []string
	restyled.def.Config.Read = map[string]cell.Reading{}
	maps.Copy(restyled.def.Config.Read, t.def.Config.Read)
	profiles := make([]coltype.Profile, len(names))
	var locale coltype.Locale // of the sample, if some column shows that it is not that of the training data
	separate := t.def.Config.ParseOptions().SeparateNotations
	for i, name := range names {
		profiles[i] = coltype.Profile{Commas: commas, Rules: t.def.Config.Rules}
		profiles[i].AddColumn(sample, i)
		switch was, r := t.def.Config.Read[name], profiles[i].Restyle(t.def.Config.Read[name]); {
		case separate || r.HasDecimalComma() == was.HasDecimalComma():
		case r.HasDecimalComma():
			locale = coltype.DecimalComma
		default:
			locale = coltype.DecimalPoint
		}
	}
	hasCommas := func(p coltype.Profile) bool { return p.Comma > p.Point }
	if commas && !separate && !slices.ContainsFunc(profiles, hasCommas) {
		locale = coltype.DecimalPoint // comma-separated files rarely have decimal commas, and this one shows none
	}
	for i, name := range names {
		profiles[i].Locale = locale
		if r := profiles[i].Restyle(t.def.Config.Read[name]); r != t.def.Config.Read[name] {
			restyled.def.Config.Read[name] = r
			notes = append(notes, fmt.Sprintf("%s (as in %s)", name, r.Example()))
		}
	}
	return restyled, notes
}

// Blank returns the rows of the last batch in which all feature columns are empty, such as a line of units.
func (a *Applier) Blank() (rows []int) {
	in := &a.in
	for row := range in.Batch.Rows {
		blank := !in.Bad[row]
		for i := 0; blank && i < len(in.Batch.Columns); i++ {
			blank = in.lacks(i, row) || i == a.binding.ExposureAt
		}
		if blank {
			rows = append(rows, row)
		}
	}
	return rows
}

// EmptyInputs returns the columns that have no value in any row of the last batch.
func (a *Applier) EmptyInputs() (names []string) {
	for i, name := range a.binding.Names {
		cells, codes := a.in.ValuesOf(i)
		row := 0
		for codes == nil && row < a.in.Batch.Rows && (a.in.Bad[row] || cells.lacks(i, row)) {
			row++
		}
		for row < len(codes) && cells.Column(i).IsMissing(int(codes[row])) {
			row++
		}
		if row == a.in.Batch.Rows {
			names = append(names, name)
		}
	}
	return names
}

// lacks reports whether a cell has no value. In a categorical column NA and None may be
// categories, but a dash is hardly one if the rest of the row is empty too.
func (in *Parser) lacks(column, row int) bool {
	switch c := in.Column(column); {
	case c.IsMissing(row):
		return true
	case in.ParsedAsNumbers(column):
		return in.numbers[column].dense.Values == nil && in.Numbers(column).States[row] == CellAbsent
	case in.times[column].fresh:
		return in.times[column].States[row] == CellAbsent
	default:
		return c.Kind == table.Text && (len(c.Cell(row)) == 0 || string(c.Cell(row)) == "-")
	}
}

// Typed gives the Applier the column types of a typed file. Its numeric columns are read as plain numbers, whatever the
// notation of the training data: 1.125 does not become 1125.
func (a *Applier) Typed(kinds map[string]string) {
	for i, name := range a.binding.Names {
		if cell.Reading(kinds[name]) == cell.AsNumber && a.binding.Readings[i].IsFormattedNumber() {
			a.binding.Readings[i] = cell.AsNumber
		}
	}
}
