package csv

import (
	"bytes"
	"slices"
	"unicode"

	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// CheckUnits returns an Invalid error if the first row is a line of units that DetectLayout lets pass: one that leaves
// some numeric columns empty, or stands above formatted numbers. Its label makes such a line a bad row in training,
// but a prediction for it would put all others out of line. text and cut are as for DetectLayout, and isMissing reports
// whether a text stands for a missing value.
func (l *Layout) CheckUnits(text []byte, cut bool, isMissing func([]byte) bool) error {
	rows := sample(text[min(l.Next, len(text)):], l.Dialect, cut, sampleRows)
	if l.Next == 0 || len(rows) < 3 {
		return nil
	}
	units, others := 0, 0
	for i, c := range rows[0] {
		isSign := !bytes.ContainsFunc(c.text, isAlphanumeric) || c.text[0] == '#' // such as ? or #DIV/0!
		if isSign || cell.SpellsMissing(c.text) || isMissing(c.text) {
			continue
		}
		switch below := rows[1:]; {
		case beginsWithDigit(c.text) || below.column(i, string(c.text)).has:
			return nil
		case below.hasQuantities(i) && !bytes.ContainsAny(c.text, "1456789"): // m2 and m3 are units, but A17 is a code
			units++
		case !slices.Contains([]byte("[("), c.text[0]):
			others++
		}
	}
	if units > 1 || units == 1 && others == 0 {
		return unitsError(rows[0])
	}
	return nil
}

func unitsError(row sampledRow) error {
	return param.Errorf(param.Invalid, "the line below the header, which begins with %s, has text in columns that are "+
		"otherwise numeric: if it holds units or a second header, delete it", table.Quote(row.begin()))
}

// hasQuantities reports whether nearly all values of column i begin with a digit, as numbers and dates do.
func (r headSample) hasQuantities(i int) bool {
	quantities, all := 0, 0
	for _, row := range r {
		if i >= len(row) || len(row[i].text) == 0 || cell.SpellsMissing(row[i].text) {
			continue
		}
		all++
		if beginsWithDigit(row[i].text) {
			quantities++
		}
	}
	return quantities > 1 && 10*quantities >= 8*all
}

// beginsWithDigit reports whether a text has a digit before any letter, as in -1,5 or $12.
func beginsWithDigit(text []byte) bool {
	i := bytes.IndexFunc(text, isAlphanumeric)
	return i >= 0 && text[i]-'0' <= 9
}

func isAlphanumeric(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
