package csv

import (
	"bytes"
	"slices"

	"parley/internal/parse/decimal"
)

// Tables with spaces come in two dialects. With the separator ' ', each space ends a cell, so two in succession enclose
// a missing one, as pandas writes it. With Blanks, columns are aligned by any number of spaces and tabs.

// Blanks is the Dialect.Comma of a text whose cells are separated by runs of spaces and tabs, which may also begin and
// end a line. The byte only names that dialect, and is an ordinary character in the text.
const Blanks byte = '\v'

// IsSpace reports whether a separator is that of one of the two dialects with spaces.
func IsSpace(comma byte) bool { return comma == ' ' || comma == Blanks }

// scanSpaced is scan for the dialects with spaces.
func (c *cellSpan) scanSpaced(text []byte, i int, d Dialect) {
	aligned := d.Comma == Blanks
	if aligned {
		i = decimal.SkipBlanks(text, i)
	}
	*c = cellSpan{start: i}
	if text[i] == '"' && d.Quotes != Plain {
		i = c.scanQuoted(text, d.Quotes)
		if c.fault == unclosed {
			return
		}
	}
	end := i
	for !endsLine(text, end) && text[end] != ' ' && !(aligned && text[end] == '\t') {
		end++
	}
	if !c.quoted {
		c.end = end
	} else if end > i {
		c.fault = trailing
	}
	c.stop = end
	if aligned {
		end = decimal.SkipBlanks(text, end)
	}
	if endsLine(text, end) {
		c.stop = find(text, end, '\n')
	}
}

// isComment reports whether the line at text[i] is a comment. A space must follow its mark, since cells such as #N/A
// begin rows.
func (d Dialect) isComment(text []byte, i int) bool {
	return d.Comments && text[i] == '#' && (text[i+1] == ' ' || endsLine(text, i+1))
}

// hasComments reports whether # can mark the comments of a table with spaces: the table begins with one, or its first
// column is numeric. Otherwise # may be a cell, as in a table of words and their vectors.
func hasComments(text []byte, cut bool) bool {
	rows := sample(text[afterComments(text, 0):], Dialect{Comma: Blanks, Comments: true}, cut, sampleRows)
	if len(rows) > 1 {
		rows = rows[1:] // the first may be a header
	}
	first := rows.column(0, "")
	return bytes.HasPrefix(text, []byte("# ")) || first.numeric()
}

// afterComments returns the index of the first line from text[i] on that is not blank and does not begin with #.
func afterComments(text []byte, i int) int {
	for i < len(text) && (text[i] == '#' || blank(text, i, Blanks)) {
		i = find(text, i, '\n') + 1
	}
	return i
}

// skipComments moves l.Next past the comments above a table with spaces, which begin at text[begin]. It returns where
// the header may be. If the rows have none of their own, that is the last comment with a name for each column, as
// numpy.savetxt writes it.
func (l *Layout) skipComments(text []byte, begin int, cut bool) int {
	if l.Comments = IsSpace(l.Comma) && hasComments(text[begin:], cut); !l.Comments {
		return begin
	}
	l.Next = afterComments(text, begin)
	rows := sample(text[l.Next:], l.Dialect, cut, sampleRows)
	header := l.Next
	if len(rows) == 0 || rows[1:].isHeader(rows[0], false) {
		return header
	}
	for i := begin; i < l.Next; i = find(text, i, '\n') + 1 {
		if len(commentNames(text[i:])) == len(rows[0]) {
			header = i
		}
	}
	return header
}

// commentNames returns the names in the comment that text begins with. People separate them as they like, since the
// writer takes the header as one string. It returns none for a rule such as "# --- ---".
func commentNames(text []byte) []string {
	line := bytes.TrimLeft(text[:find(text, 0, '\n')], "#")
	if len(bytes.Trim(line, "-= \t\r")) == 0 {
		return nil
	}
	line = append(slices.Clip(bytes.TrimSpace(line)), '\n')
	comma := Separator(line, 0)
	if comma == '\t' || cells(line, comma) < 2 {
		comma = Blanks
	}
	names, _, _ := readNames(line, Dialect{Comma: comma}) // a malformed comment has no names
	return names
}
