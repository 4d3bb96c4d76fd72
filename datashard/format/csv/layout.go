package csv

import (
	"regexp"
	"slices"

	"parley/internal/param"
	"parley/internal/rows/table"
)

// Layout is the dialect and the columns of a file, as inferred from its beginning.
type Layout struct {
	Dialect
	Names   []string // the names of the columns that are read
	Cells   []int    // the position of each of them in a row; nil if they are all its cells, in order
	Columns int      // the number of cells in a row, including those that are not read
	Index   []string // the columns in which pandas has stored its row index
	Next    int      // where in the text the records begin
	// Header is how Parser recognizes a header among the rows, also if the names were given and the first line is a
	// row. It is nil if a row could look like a header.
	Header *HeaderPattern
}

// separatorLine matches a first line such as "sep=;", with which a file tells Excel its separator.
var separatorLine = regexp.MustCompile(`(?i)^"?sep=([,;|\t])"?[,;|\t]*\r?\n`)

// indexName matches the names that pandas gives to its row index, in Parquet files and after reading a column without a
// name.
var indexName = regexp.MustCompile(`^(__index_level_\d+__|Unnamed: 0(\.\d+)*)$`)

// DetectLayout infers the dialect and the column names of a file. text is the beginning of the file without a byte
// order mark: at least 1 MiB, or all of it. It ends in a newline, and cut says that the file continues. If comma is 0,
// the separator is inferred. names are given if the file has no header.
//
// Blank lines above the header are skipped, and so is Excel's line "sep=;". A column without a name is not read if it
// is empty, or holds row names as pandas and R write them. Errors are param.Invalid, and do not name the file. They
// report a header that is absent, longer than 1 MiB, not text, or looks like a title or a data row; a missing or
// repeated name; or an unclosed quote.
func DetectLayout(text []byte, cut bool, comma byte, names []string) (Layout, error) {
	l, begin := detectDialect(text, cut, comma, len(names))
	if len(names) > 0 {
		return l.named(text, begin, cut, names), nil
	}
	if begin >= len(text) {
		return l, param.Errorf(param.Invalid, "no header line: name the columns in the first line")
	}
	return l.headed(text, begin, cut)
}

// detectDialect returns a layout without columns, and where the first line that is not blank begins. columns is the
// number of cells in a row, or 0 if that is not known.
func detectDialect(text []byte, cut bool, comma byte, columns int) (l Layout, begin int) {
	if m := separatorLine.FindSubmatch(text[:min(len(text), 100)]); m != nil {
		l.Next = len(m[0])
		if comma == 0 {
			comma = m[1][0]
		}
	}
	comma = chooseSeparator(text[l.Next:], cut, comma, columns)
	l.Comma = comma
	begin = l.Next
	for begin < len(text) && blank(text, begin, comma) {
		begin = find(text, begin, '\n') + 1
	}
	return l, l.skipComments(text, begin, cut)
}

// named completes the layout of a file whose columns are named elsewhere. A first line that
// repeats the names is no row.
func (l Layout) named(text []byte, begin int, cut bool, names []string) Layout {
	if first, next, err := header(text[begin:], l.Dialect); err == nil && slices.Equal(first, names) {
		l.Next = begin + next
	}
	l.Names, l.Columns = names, len(names)
	var rows headSample
	l.Header, rows = sample(text[l.Next:], l.Dialect, cut, sampleRows).headerPattern(names)
	if rows.width(l.Columns) > l.Columns && rows.empty(l.Columns) {
		l.Columns = rows.width(l.Columns)
		l.Cells = table.FirstColumns(len(names))
	}
	return l
}

// headed reads the header at text[begin] and completes the layout.
func (l Layout) headed(text []byte, begin int, cut bool) (Layout, error) {
	names, next, err := header(text[begin:], l.Dialect)
	if err != nil {
		return l, err
	}
	if quotes, _ := DetectQuotes(text[begin+next:], l.Comma, len(names), cut); quotes != Doubled {
		l.Quotes = quotes
		if names, next, err = header(text[begin:], l.Dialect); err != nil {
			return l, err
		}
	}
	l.Next = begin + next
	rows := sample(text[l.Next:], l.Dialect, cut, sampleRows)
	var body headSample
	l.Header, body = rows.headerPattern(names)
	// Without numbers, copies of the first line may show that it is a row. But one in the second line is no line of
	// units: a part without rows was joined first.
	secondIsHeader := len(rows) > len(body) && (len(body) == 0 || &rows[0][0] != &body[0][0])
	if l.Header != nil && (secondIsHeader || body.hasNumbers(len(names))) {
		rows = body
	}
	if err := l.checkReportLines(text, names, rows, cut); err != nil {
		return l, err
	}
	if names, err = rows.align(names, l.Comma); err != nil {
		return l, err
	}
	if err := unique(names); err != nil {
		return l, err
	}
	if rows.headless(names) {
		return l, param.Errorf(param.Invalid, "the first line looks like data, not like a header: name the "+
			"columns in the first line, or with data.train.columns=[a,b,c] (or data.test.columns) in a job and "+
			"--columns elsewhere (if these are the names, repeat them there)")
	}
	l.Columns = len(names)
	for i, name := range names {
		if indexName.MatchString(name) && rows.distinct(i) {
			l.Index = append(l.Index, name)
		}
		if name != "" {
			l.Names, l.Cells = append(l.Names, name), append(l.Cells, i)
		}
	}
	if len(l.Names) == l.Columns {
		l.Cells = nil
	}
	return l, nil
}
