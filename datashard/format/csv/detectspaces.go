package csv

import (
	"bytes"
	"slices"

	"parley/internal/linalg/buffer"
)

// division is the first lines of a file, as one separator divides them into cells.
type division struct {
	comma byte
	lines headSample // the first may be a header
	width int        // the expected number of cells, or else the most frequent one
	// fitting counts the lines that have that many cells, not counting empty ones after them. So does a header that
	// lacks only a name for the row names of R, which writes no empty cells.
	fitting int
}

// divide divides the first lines of text, other than comments. columns is 0 if their number is not known.
func divide(text []byte, cut bool, comma byte, columns int) division {
	d := Dialect{Comma: comma, Comments: IsSpace(comma) && hasComments(text, cut)}
	if d.Comments {
		text = text[afterComments(text, 0):]
	}
	if IsSpace(comma) && bytes.Contains(text, []byte(`\"`)) { // as R writes quotes
		d.Quotes = Backslash
	}
	t := division{comma: comma, lines: sample(text, d, cut, sampleRows), width: columns}
	if columns == 0 {
		t.width = t.rows().usualWidth()
	}
	for i, line := range t.lines {
		hasRowNames := i == 0 && columns == 0 && len(line) == t.width-1 && len(line) > 1 &&
			!slices.ContainsFunc(t.rows(), sampledRow.hasGap)
		if hasRowNames || len(line) >= t.width && t.lines[i:i+1].empty(t.width) {
			t.fitting++
		}
	}
	return t
}

// rows returns the lines without the one that may be a header, unless there is no other.
func (t division) rows() headSample {
	if len(t.lines) > 1 {
		return t.lines[1:]
	}
	return t.lines
}

// isTable reports whether the lines have several columns. A tenth of them may be malformed, and are then reported as
// bad rows.
func (t division) isTable() bool {
	return t.width > 1 && t.fitting > 0 && 10*t.fitting >= 9*len(t.lines)
}

// isEven reports whether all lines have the same several columns.
func (t division) isEven() bool { return t.isTable() && t.fitting == len(t.lines) }

// divideBySpaces divides text in the dialect with spaces that fits better.
func divideBySpaces(text []byte, cut bool, columns int) division {
	single, aligned := divide(text, cut, ' ', columns), divide(text, cut, Blanks, columns)
	if columns > 0 && !single.isTable() && !aligned.isTable() { // a later file may have other columns than the model
		return divideBySpaces(text, cut, 0)
	}
	switch {
	case single.isTable() && !aligned.isTable():
		return single
	case !single.isTable(), single.fitting < aligned.fitting, columns == 0 && single.hasPadding():
		return aligned
	}
	return single
}

// hasPadding reports whether the empty cells between single spaces only align the others. Missing cells do not occur in
// a header, except above the index of pandas, which has a value in each row.
func (t division) hasPadding() bool {
	beginsEmpty := func(r sampledRow) bool { return r[:1].hasGap() }
	header := t.lines[0]
	return header[1:].hasGap() || beginsEmpty(header) && slices.ContainsFunc(t.rows(), beginsEmpty)
}

// hasGap reports whether a row has a missing cell.
func (r sampledRow) hasGap() bool {
	return slices.ContainsFunc(r, func(c sampledCell) bool { return len(c.text) == 0 && !c.quoted })
}

// orSpaces returns the separator of a file that nothing declares to have spaces: usual, unless that does not give a
// table and spaces do. A file that can be read with the usual separator keeps it.
func orSpaces(text []byte, cut bool, usual byte, columns int) byte {
	start := bytes.TrimLeft(text, "\r\n")
	n := cells(start, usual)
	if columns == 1 || n > 1 && usual != '\t' && start[0] != '#' && (columns == 0 || n == columns) {
		return usual
	}
	given := divide(text, cut, usual, columns)
	if given.isEven() && (columns > 0 || usual != '\t' || !bytes.Contains(start[:find(start, 0, '\n')], []byte(" "))) {
		return usual
	}
	spaced, wins := divideBySpaces(text, cut, columns), false
	switch undivided := given.rows().usualWidth() <= 1; {
	case !spaced.isTable():
	case columns > 0:
		wins = undivided || spaced.width == columns && spaced.fitting > given.fitting
	case undivided || len(given.lines[0]) == 1:
		wins = spaced.cannotBeOneColumn()
	case given.isEven(): // a tab precedes only some columns, as in UCI's auto-mpg
		wins = spaced.isEven() && spaced.width > given.width && spaced.lacksHeader()
	default:
		wins = usual == '\t' && spaced.isEven()
	}
	if wins {
		return spaced.comma
	}
	return usual
}

// cannotBeOneColumn reports whether a table with spaces differs from a single column of phrases, such as "12 kg" under
// "net weight": it has several numeric columns, one among more than two, or cells in quotes.
func (t division) cannotBeOneColumn() bool {
	first, rows := t.lines[0], t.rows()
	numeric := 0
	_, values := rows.headerPattern(buffer.Map(first, func(c sampledCell) string { return string(c.text) }))
	for i := range t.width {
		if c := values.column(i, ""); c.numeric() {
			numeric++
		}
	}
	quoted := len(rows[0]) > 1 && rows[0][0].quoted
	switch len(first) {
	case t.width:
		return quoted || numeric > 1 || numeric == 1 && t.width > 2
	case t.width - 1:
		return len(first) > 1 && (quoted || numeric > 1)
	}
	return false
}

// lacksHeader reports whether the first line looks like a row.
func (t division) lacksHeader() bool {
	return t.rows().headless(buffer.Map(t.lines[0], func(c sampledCell) string { return string(c.text) }))
}

// unspaced returns the separator of a file that is expected to have spaces. That is another one if only this gives a
// table, since a model's later files are expected to be like its training data.
func unspaced(text []byte, cut bool, columns int) byte {
	spaced := divideBySpaces(text, cut, columns)
	other := divide(text, cut, Separator(text, 0), 0)
	if !other.isTable() {
		return spaced.comma
	}
	// Both divide "1, 2" and "1,5 2" into two cells, but only spaces are right for the latter.
	hasSpace := func(c sampledCell) bool { return bytes.ContainsRune(c.text, ' ') }
	asGood := other.isEven() && other.width == spaced.width
	if !spaced.isTable() || asGood && (other.comma == '\t' || !slices.ContainsFunc(other.lines[0], hasSpace)) {
		return other.comma
	}
	return spaced.comma
}
