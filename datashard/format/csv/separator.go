package csv

import (
	"bytes"
	"slices"
)

// separators are the candidates for the separator between cells, in order of preference.
const separators = ",;\t|"

// Separator infers the separator from the first record of text, which ends in a newline. It prefers the comma, unless
// only another separator splits the record. If columns is not 0, it chooses the separator that gives that many cells.
func Separator(text []byte, columns int) byte {
	text = bytes.TrimLeft(text, "\r\n")
	for _, c := range []byte(separators) {
		if n := cells(text, c); n > 1 && (columns == 0 || n == columns) {
			return c
		}
	}
	return ','
}

// chooseSeparator returns the separator of a file. expected is that of its format or of the files before it, or 0.
// columns is 0 if their number is not known.
func chooseSeparator(text []byte, cut bool, expected byte, columns int) byte {
	switch {
	case IsSpace(expected):
		return unspaced(text, cut, columns)
	case expected != 0 && expected != '\t':
		return expected
	case expected == 0:
		expected = Separator(text, columns)
	}
	if expected == '\t' && columns != 1 {
		expected = untabbed(text, cut)
	}
	return orSpaces(text, cut, expected, columns)
}

// untabbed returns the separator of a file whose format is tsv. It is a tab, unless the first line has none and another
// separator splits all rows into the same number of cells.
func untabbed(text []byte, cut bool) byte {
	if bytes.IndexByte(text[:find(text, 0, '\n')], '\t') >= 0 {
		return '\t'
	}
	for _, c := range []byte(",;|") {
		rows := sample(text, Dialect{Comma: c}, cut, sampleRows)
		if len(rows) > 2 && len(rows[0]) > 1 && !slices.ContainsFunc(rows, func(r sampledRow) bool { return len(r) != len(rows[0]) }) {
			return c
		}
	}
	return '\t'
}

// cells returns the number of cells in the first record, or 0 if one is malformed.
func cells(text []byte, comma byte) int {
	var c cellSpan
	for i, n := 0, 1; i < len(text); i, n = c.stop+1, n+1 {
		if c.scan(text, i, Dialect{Comma: comma}); c.fault != wellFormed {
			return 0
		}
		if text[c.stop] == '\n' {
			return n
		}
	}
	return 0
}
