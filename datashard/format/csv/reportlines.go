package csv

import (
	"bytes"
	"math"
	"regexp"
	"strings"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// checkReportLines returns an error if the file is a formatted report with lines that are not data: a title above the
// header, units below it, or totals below the rows.
func (l *Layout) checkReportLines(text []byte, names []string, rows headSample, cut bool) error {
	comma := strings.ReplaceAll(string(l.Comma), string(Blanks), " ")
	switch {
	case rows.title(names) || len(names) == 1 && hasHiddenSeparator(text[l.Next:], l.Comma, cut):
		return param.Errorf(param.Invalid, "the first line, %s, looks like a title above the table: delete the "+
			"lines above the header", table.Quote(strings.TrimRight(strings.Join(names, comma), comma)))
	case rows.units():
		return unitsError(rows[0])
	}
	// The pattern is slow, and all rows are parsed only if the last line matches it.
	tail := bytes.TrimRight(text[max(l.Next, len(text)-4096):], " \r\n"+string(l.Comma))
	if !cut && total.Match(tail[bytes.LastIndexAny(tail, "\r\n")+1:]) {
		if all := sample(text[l.Next:], l.Dialect, cut, math.MaxInt); all.endsWithTotals() {
			return param.Errorf(param.Invalid, "the last row, %s, holds the totals of the other rows: delete it", table.Quote(all[len(all)-1].begin()))
		}
	}
	return nil
}

// begin returns the first non-empty cell of a row, for messages.
func (r sampledRow) begin() string {
	for _, c := range r {
		if len(c.text) > 0 {
			return string(c.text)
		}
	}
	return ""
}

// title reports whether the first line looks like a title: it leaves some columns unnamed, and a later line names all
// of them.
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

// hasHiddenSeparator reports whether the lines of text form a table of several columns, with a separator that was not
// detected because the line above them lacks it.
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

// isHeader reports whether a line looks like the header of the sampled rows: none of its cells is a number or a missing
// value, and some column below it is numeric. If enough is set, the first condition suffices.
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

// units reports whether the first row looks like a line of units: it has text in every otherwise numeric column, and
// there are at least two such columns.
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

// total matches the labels of rows of totals, in several languages.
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
