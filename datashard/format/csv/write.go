package csv

import (
	"bytes"
	"slices"
)

// AppendCell appends a cell so that Parse reads it back, but not the comma or
// newline after it, and returns the extended slice. A missing cell is empty; an
// empty text is "". Quotes are put around cells with a comma, quote or line
// break, and around those that begin or end with a blank, which other readers
// drop. The cell must be UTF-8 without NUL, or Parse will refuse its row.
func AppendCell(dst []byte, cell []byte, comma byte, missing bool) []byte {
	switch {
	case missing:
		return dst
	case !needsQuotes(cell, comma):
		return append(dst, cell...)
	}
	dst = append(dst, '"')
	for {
		n := bytes.IndexByte(cell, '"')
		if n < 0 {
			break
		}
		dst = append(append(dst, cell[:n+1]...), '"')
		cell = cell[n+1:]
	}
	return append(append(dst, cell...), '"')
}

// hasSyntax reports whether a cell has a separator, a quote or a line break.
func hasSyntax(cell []byte, comma byte) bool {
	if len(cell) > 32 {
		return slices.ContainsFunc([]byte{comma, '"', '\n', '\r'}, func(c byte) bool { return bytes.IndexByte(cell, c) >= 0 })
	}
	for _, c := range cell {
		if c == comma || c == '"' || c == '\n' || c == '\r' {
			return true
		}
	}
	return false
}

func needsQuotes(cell []byte, comma byte) bool {
	if len(cell) == 0 || hasSyntax(cell, comma) {
		return true
	}
	first, last := cell[0], cell[len(cell)-1]
	return first == ' ' || first == '\t' || last == ' ' || last == '\t' || bytes.HasPrefix(cell, byteOrderMark)
}

// Header returns the line with the names of some columns.
func Header(names []string, comma byte) (line []byte) {
	for i, name := range names {
		if i > 0 {
			line = append(line, comma)
		}
		line = AppendCell(line, []byte(name), comma, false)
	}
	return append(line, '\n')
}
