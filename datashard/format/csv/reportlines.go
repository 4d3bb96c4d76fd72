package csv

import (
	"math"
	"regexp"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// checkReportLines returns an error if lines belong to a report and not to its table: a title above
// the names, units below them, or sums below the rows.
func (l *Layout) checkReportLines(text []byte, names []string, rows headSample, cut bool) error {
	switch {
	case rows.title(names) || len(names) == 1 && hasHiddenSeparator(text[l.Next:], l.Comma, cut):
		return param.Errorf(param.Invalid, "the first line, %s, looks like a title above the table: delete the lines above the header", table.Quote(strings.TrimRight(strings.Join(names, string(l.Comma)), string(l.Comma))))
	case rows.units():
		return param.Errorf(param.Invalid, "the line below the header, which begins with %s, has text in columns that are otherwise numeric: if it holds units or a second header, delete it", table.Quote(rows[0].begin()))
	}
	if tail := text[max(l.Next, len(text)-4096):]; !cut && total.Match(tail) {
		if all := sample(text[l.Next:], l.Dialect, cut, math.MaxInt); all.endsWithTotals() {
			return param.Errorf(param.Invalid, "the last row, %s, holds the totals of the other rows: delete it", table.Quote(all[len(all)-1].begin()))
		}
	}
	return nil
}

// begin returns the first text of a row.
func (r sampledRow) begin() string {
	for _, c := range r {
		if len(c.text) > 0 {
			return string(c.text)
		}
	}
	return ""
}

// title reports that the first line has no names for some columns, and that one follows that
// has all.
func (r headSample) title(names []string) bool {
	last := len(names)
	for last > 1 && names[last-1] == "" {
		last--
	}
	if names[0] == "" || last == len(names) && last > 1 {
		return false
	}
	for len(r) > 0 && r[:1].empty(1) {
		r = r[1:]
	}
	return len(r) > 1 && r.width(0) == len(r[0]) && r[1:].isHeader(r[0], last == 1 && len(names) > 1)
}

// hasHiddenSeparator reports that the lines of a text are a table of several columns, whose separator
// the line above them hides.
func hasHiddenSeparator(text []byte, comma byte, cut bool) bool {
	for _, c := range []byte(separators) {
		if c == comma {
			continue
		}
		rows := sample(text, Dialect{Comma: c}, cut, sampleRows)
		for len(rows) > 0 && len(rows[0]) == 1 {
			rows = rows[1:]
		}
		if len(rows) > 2 && len(rows[0]) > 1 && rows.width(0) == len(rows[0]) && rows[1:].isHeader(rows[0], false) {
			return true
		}
	}
	return false
}

// isHeader reports that a line has names of the columns of the rows: texts alone, and unless
// that is enough, with a column of numbers below.
func (r headSample) isHeader(line sampledRow, enough bool) bool {
	for i, c := range line {
		if _, number := decimal.Float64(c.text); number || cell.SpellsMissing(c.text) {
			return false
		}
		below := r.column(i, "")
		enough = enough || below.numeric()
	}
	return enough
}

// units reports that the first row has texts in all columns that are numbers below it, at
// least two.
func (r headSample) units() bool {
	if len(r) < 3 {
		return false
	}
	columns, texts := 0, 0
	for i, c := range r[0] {
		if below := r[1:].column(i, ""); !below.numeric() {
			continue
		}
		if _, number := decimal.Float64(c.text); number || len(c.text) == 0 {
			return false
		}
		if columns++; !cell.SpellsMissing(c.text) {
			texts++
		}
	}
	return columns > 1 && texts > 0
}

// total is how rows of sums are called.
var total = regexp.MustCompile(`(?i)\b(grand |sub)?(totals?|totaal|totale|sums?|summe|summa|suma|somme|gesamt|insgesamt)\b`)

// endsWithTotals reports that the last row is called a total and has the sum of a column.
func (r headSample) endsWithTotals() bool {
	last := len(r) - 1
	if last < 2 || !total.MatchString(r[last].begin()) {
		return false
	}
	for i, c := range r[last] {
		sum, of := decimal.Float64(c.text)
		for _, row := range r[:last] {
			if i < len(row) {
				x, _ := decimal.Float64(row[i].text)
				sum -= x
			}
		}
		if whole, _ := decimal.Float64(c.text); of && whole != 0 && math.Abs(sum) <= 1e-6*math.Abs(whole) {
			return true
		}
	}
	return false
}
