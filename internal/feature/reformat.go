package feature

import (
	"fmt"
	"maps"

	"parley/internal/compat"
	"parley/internal/table"
)

// NumericInputs returns the numeric input columns whose notation can be inferred.
func (t *Transform) NumericInputs() (names []string) {
	for _, in := range t.Inputs() {
		if in.Type == "number" && t.recipe.Rules.Has(compat.TypeInference) {
			names = append(names, in.Name)
		}
	}
	return names
}

// Restyled returns a Transform that reads numbers as a sample of new rows writes them, and a note
// for each column where that is not as in the training data. The sample has the columns of names,
// which are NumericInputs. commas is ColumnProfile.Commas.
func (t *Transform) Restyled(sample *table.Batch, names []string, commas bool) (*Transform, []string) {
	restyled, notes := *t, []string(nil)
	restyled.recipe.Read = map[string]Reading{}
	maps.Copy(restyled.recipe.Read, t.recipe.Read)
	var cell []byte
	for i, name := range names {
		l, c := ColumnProfile{Commas: commas, legacy: !t.recipe.Rules.Has(compat.MoreNotations)}, &sample.Columns[i]
		for row, bad := 0, sample.Bad; row < sample.Rows; row++ {
			if len(bad) > 0 && bad[0].Row == row {
				bad = bad[1:]
			} else if !c.IsMissing(row) {
				cell = c.AppendText(cell[:0], row)
				l.Add(cell, 1)
			}
		}
		if r := l.restyle(t.recipe.Read[name]); r != t.recipe.Read[name] {
			restyled.recipe.Read[name] = r
			notes = append(notes, fmt.Sprintf("%s (as in %s)", name, r.Example()))
		}
	}
	return &restyled, notes
}

// restyle returns the notation for new cells of a column, given that of the training data. It changes only on evidence,
// which 1,234 alone is not. Percentages and other numbers differ in their unit, so neither becomes the other.
func (l *ColumnProfile) restyle(trained Reading) Reading {
	found := l.numberFormat()
	point := l.Point > l.Comma || l.Parts > l.Thirds && l.Point == l.Comma
	switch {
	case trained == CommaNumber && point && (found == PointNumber || found == Undecided):
		return PointNumber
	case trained == CommaPercent && point && found == PointPercent,
		trained == PointPercent && found == CommaPercent,
		trained == PointNumber && found == CommaNumber,
		!trained.hasFormat() && (found == PointNumber || found == CommaNumber):
		return found
	}
	return trained
}

// Blank returns the rows of the last batch in which all feature columns are empty, such as a line of units.
func (a *Applier) Blank() (rows []int) {
	in := &a.in
	for row := range in.b.Rows {
		blank := !in.bad[row]
		for i := 0; blank && i < len(in.b.Columns); i++ {
			blank = in.lacks(i, row) || i == a.binding.exposure
		}
		if blank {
			rows = append(rows, row)
		}
	}
	return rows
}

// lacks reports whether a cell has no value. In a categorical column NA and None may be
// categories, but a dash is hardly one if the rest of the row is empty too.
func (in *batchParser) lacks(column, row int) bool {
	switch c := in.column(column); {
	case c.IsMissing(row):
		return true
	case in.isNumeric(column):
		return in.number(column).states[row] == absent
	case in.times[column].fresh:
		return in.times[column].states[row] == absent
	default:
		return c.Kind == table.Text && (len(c.Cell(row)) == 0 || string(c.Cell(row)) == "-")
	}
}
