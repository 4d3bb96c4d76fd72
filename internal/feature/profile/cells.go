package profile

import (
	"parley/internal/feature"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// This file adds the cells of a batch to the coltype.Profile of their column.

// profileTimes adds the cells of a datetime column to its profile. If its type is only assumed, cells such as 20240131
// count as the numbers that inference takes them for.
func (in *Counter) profileTimes(p *coltype.Profile, column int, assumed bool) {
	c := in.Column(column)
	for row, state := range in.Times(column).States {
		switch {
		case state == feature.CellPresent && (!assumed || c.Kind == table.Time || cell.HasDateShape(in.Cell(column, row))):
			p.Others++
			p.Times++
		case in.Bad[row]:
		case c.IsMissing(row):
			p.Missing++
		case !assumed:
			p.AddTime(in.Cell(column, row), 1)
		default:
			p.Add(in.Cell(column, row), 1)
		}
	}
}

// hasTypedDense reports whether a column is dense, and has no text whose notation would count.
func (in *Counter) hasTypedDense(column int) bool {
	return in.Batch.Columns[column].Kind == table.Number && in.Dense(column) != nil
}

// profileNumbers adds the cells of a column to its profile. In bad rows it only counts numbers that are parsed already.
func (in *Counter) profileNumbers(p *coltype.Profile, column int, mode Mode) {
	cells, rows := in.Frequencies(column)
	n := cells.Numbers(column)
	if d := in.Dense(column); d != nil {
		p.AddDense(d, false)
		c := in.Column(column)
		for _, row := range n.Unusual {
			p.AddNotation(c.Cell(int(row)), n.Values[row], 1)
		}
		return
	}
	p.AddNumbers(in.countAll(column).Values, n.Typed)
	good := in.Count(column)
	p.Missing += good.Absent
	p.Others += good.Wrong
	in.texts.Reset()
	for _, row := range n.Unusual {
		if times := rows.Of(int(row)); times > 0 {
			in.profileUnusual(p, cells, column, int(row), times)
		}
	}
	for id, times := range in.texts.Counts {
		p.AddOther(in.texts.Keys.Key(id), times)
	}
	if good.Wrong > 0 && mode != Numbers {
		profileMeasures(p, cells, column, rows, mode == Measures)
	}
}

// profileMeasures counts the numbers with a unit, such as 12cm, that a quick test has taken for names. Unless the column
// is declared numeric, it stops at the first cell that shows that it has no measures, as most names with a digit do.
func profileMeasures(p *coltype.Profile, cells *feature.Parser, column int, rows feature.RowCounts, declared bool) {
	for row, state := range cells.Numbers(column).States {
		if state != feature.CellWrong || cells.Bad[row] || rows.Of(row) == 0 {
			continue
		}
		text := cells.Cell(column, row)
		if !declared && (len(text) == 0 || text[0] > '9') || p.MayBeFormatted(text) {
			continue
		}
		if !p.AddMeasure(text, rows.Of(row)) && !declared && !coltype.IsMarker(text) {
			return
		}
	}
}

// profileUnusual corrects the counts of profileNumbers for a cell in NumericCells.Unusual. It collects texts that may
// be formatted in in.texts, so that each distinct one is examined once. cells is the parser that has the row.
func (in *Counter) profileUnusual(p *coltype.Profile, cells *feature.Parser, column, row int, times int64) {
	switch n := cells.Numbers(column); {
	case n.States[row] == feature.CellPresent:
		if x := n.Values[row]; !cell.TooLarge(x) {
			p.AddNotation(cells.Cell(column, row), x, times)
		}
	case cells.Bad[row]:
	case n.States[row] == feature.CellAbsent:
		if i := cell.MissingSpelling(cells.Cell(column, row)); i >= 0 { // otherwise it is a unit without a number
			p.Missing -= times
			p.Spelled[i] += times
		}
	case cells.Column(column).Kind == table.Time:
		p.Times += times
	default:
		if text := cells.Cell(column, row); p.MayBeFormatted(text) {
			p.Others -= times
			in.texts.Add(text, times)
		}
	}
}
