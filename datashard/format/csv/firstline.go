package csv

import (
	"slices"
	"strconv"
	"strings"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// LineKind says what the first line of a file is.
type LineKind int

// The values of LineKind.
const (
	ProbableRow LineKind = iota // nothing suggests a header, but nothing rules it out
	Row                         // it looks like the rows below it
	MaybeHeader                 // it is unlike the rows below it, as a rare row may be too
	OtherHeader                 // it is a header, but has none of the expected names
	KnownHeader                 // it has some of the expected names
)

// FirstLine describes the first line of a file that may or may not have a header.
type FirstLine struct {
	Kind  LineKind
	Cells []string
	Width int // the number of cells in most rows

	end     int            // where in the text the next line begins
	comment bool           // the line is a comment above a table with spaces
	rows    headSample     // below the line, without headers
	pattern *HeaderPattern // of the line, if it is a header
}

// ReadFirstLine compares the first line of a file with the names that a header would have, and with the rows below it.
// The arguments are those of DetectLayout.
func ReadFirstLine(text []byte, cut bool, comma byte, names []string) FirstLine {
	known := table.NewIndex(foldAll(names))
	f := readFirstLine(text, cut, comma, len(names), names)
	// A header may have more or fewer cells than there are names, and then their number does not tell the separator.
	if len(f.Cells) != len(names) {
		own := readFirstLine(text, cut, comma, 0, names)
		if n := own.countKnown(known); n > 1 && own.judge(names, n) == KnownHeader {
			own.Kind = KnownHeader
			return own
		}
	}
	f.Kind = f.judge(names, f.countKnown(known))
	if f.comment && f.countKnown(known) == 0 { // any remark may have as many words as there are columns
		f.Kind = Row
	}
	return f
}

// readFirstLine splits the first line and samples the rows below it. It finds no cells if they cannot be names.
func readFirstLine(text []byte, cut bool, comma byte, columns int, names []string) (f FirstLine) {
	l, begin := detectDialect(text, cut, comma, columns)
	if begin >= len(text) {
		return f
	}
	cells, next, err := header(text[begin:], l.Dialect)
	if err != nil {
		return f
	}
	f = FirstLine{Cells: cells, end: begin + next, comment: l.Comments && text[begin] == '#'}
	_, f.rows = sample(text[f.end:], l.Dialect, cut, sampleRows).headerPattern(names)
	f.pattern, f.rows = f.rows.headerPattern(cells)
	f.Width = f.rows.width(len(cells))
	return f
}

// Is reports whether the line has these names in this order, in any spelling.
func (f *FirstLine) Is(names []string) bool { return slices.Equal(foldAll(f.Cells), foldAll(names)) }

// Renames reports whether the line has a cell for each name, and none of the names in another place.
func (f *FirstLine) Renames(names []string) bool {
	known := table.NewIndex(foldAll(names))
	for i, name := range foldAll(f.Cells) {
		if known.Has(name) && known.Of(name) != i {
			return false
		}
	}
	return len(f.Cells) == len(names)
}

// Skip makes the rows of a layout begin below the line, which is a header.
func (f *FirstLine) Skip(l *Layout) {
	l.Next = f.end
	l.Header = f.pattern
}

// String returns the beginning of the line in quotes, for messages.
func (f *FirstLine) String() string { return table.Quote(strings.Join(f.Cells, ",")) }

// countKnown counts the distinct known names in the line. Numbers, and texts that recur in their column, are values.
func (f *FirstLine) countKnown(known table.Index) int {
	found := map[string]bool{}
	for i, name := range f.Cells {
		if known.Has(table.Fold(name)) && isWord(name) && !f.rows.column(i, name).has {
			found[table.Fold(name)] = true
		}
	}
	return len(found)
}

// judge returns the kind of the line, which has so many known names.
func (f *FirstLine) judge(names []string, known int) LineKind {
	if len(f.Cells) == 0 {
		return ProbableRow
	}
	if f.Is(names) || 2*known > min(len(f.Cells), len(names)) {
		return KnownHeader
	}
	if f.numbersColumns() {
		return OtherHeader
	}
	kind := ProbableRow
	for i, name := range f.Cells {
		switch c := f.rows.column(i, name); {
		case name == "":
		case !isWord(name) || c.has:
			return f.rowKind()
		case c.numeric():
			kind = OtherHeader
		case f.rows.excludes(i, name):
			kind = max(kind, MaybeHeader)
		}
	}
	switch {
	case unique(f.Cells) != nil: // a marker of missing values may fill a row
		return ProbableRow
	case known > 1, known == 1 && kind != ProbableRow:
		return KnownHeader
	case known == 1: // a value may be spelled like a column
		return MaybeHeader
	}
	return kind
}

// rowKind returns the kind of a line that has a value among its cells.
func (f *FirstLine) rowKind() LineKind {
	// So few rows say nothing about the order and the range of the numbers, by which headless judges.
	const fewRows = 10
	for i, name := range f.Cells {
		if c := f.rows.column(i, name); c.numeric() && isWord(name) {
			return ProbableRow
		}
	}
	if len(f.rows) < fewRows || f.rows.headless(f.Cells) {
		return Row
	}
	return ProbableRow
}

// numbersColumns reports whether the line is 0,1,2,…, as pandas writes for columns without names, and is no plausible
// row: a number is outside the range of its column, or above texts.
func (f *FirstLine) numbersColumns() bool {
	const leastCells, leastRows = 3, 10
	foreign := false
	for i, name := range f.Cells {
		if name != strconv.Itoa(i) {
			return false
		}
		c := f.rows.column(i, name)
		foreign = foreign || c.numbers+c.texts >= leastRows && (float64(i) < c.least || float64(i) > c.most)
	}
	return foreign && len(f.Cells) >= leastCells
}

// excludes reports whether a text that column i lacks is an unlikely value of it. That is so if all its values recur,
// as few categories do, or if all have digits and the text has none, as with dates and amounts.
func (r headSample) excludes(i int, text string) bool {
	// Without a single unique value among so many, the chance of a new one is below 5% (Good and Turing).
	const leastRows = 20
	counts := map[string]int{}
	total := 0
	digits := !hasDigit(text)
	for value := range r.values(i) {
		counts[value]++
		total++
		digits = digits && hasDigit(value)
	}
	for _, n := range counts {
		if n == 1 && !digits {
			return false
		}
	}
	return total >= leastRows
}

func foldAll(names []string) []string { return buffer.Map(names, table.Fold) }

// isWord reports whether a cell is neither a number nor a missing value.
func isWord(text string) bool {
	_, isNumber := decimal.Float64([]byte(text))
	return text != "" && !isNumber && !cell.SpellsMissing([]byte(text))
}

func hasDigit(text string) bool { return strings.ContainsAny(text, "0123456789") }
