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
	Names   []string // of the columns that are read
	Cells   []int    // where a row has each of them; nil: in this order, and nothing else
	Columns int      // cells of a row, with those that are not read
	Index   []string // names of columns that pandas made of the names of rows
	Next    int      // where in the text the records begin
}

// separatorLine is what Excel takes for the separator, above the names.
var separatorLine = regexp.MustCompile(`(?i)^"?sep=([,;|\t])"?[,;|\t]*\r?\n`)

// indexName is how pandas calls the names of rows, in Parquet files and where it has read a
// column without a name.
var indexName = regexp.MustCompile(`^(__index_level_\d+__|Unnamed: 0(\.\d+)*)$`)

// DetectLayout finds out how the table of a file is written, and how its columns are called. text
// is the beginning of the file after a byte order mark, 1 MiB at least or all of it; it
// ends in a newline, and cut says that the file goes on. The separator is found if comma
// is 0. names are given if the file has no header.
//
// Blank lines above the header are skipped, and the line "sep=;" of Excel. Columns without
// a name are not read if they hold the names of rows, as pandas and R write them, or
// nothing. Errors are Invalid and leave the name of the file to the caller: there is no
// header, it is longer than 1 MiB or not text, it looks like a title or like a row, a name
// is missing or repeated, or a quote is not closed.
func DetectLayout(text []byte, cut bool, comma byte, names []string) (Layout, error) {
	var l Layout
	if m := separatorLine.FindSubmatch(text[:min(len(text), 100)]); m != nil {
		l.Next = len(m[0])
		if comma == 0 {
			comma = m[1][0]
		}
	}
	if comma == 0 {
		comma = Separator(text[l.Next:], len(names))
	}
	if comma == '\t' && len(names) == 0 {
		comma = untabbed(text[l.Next:], cut)
	}
	l.Comma, l.Latin = comma, isWindows1252(text)
	begin := l.Next
	for begin < len(text) && blank(text, begin, comma) {
		begin = find(text, begin, '\n') + 1
	}
	if len(names) > 0 {
		return l.named(text, begin, cut, names), nil
	}
	if begin >= len(text) {
		return l, param.Errorf(param.Invalid, "no header line: name the columns in the first line")
	}
	return l.headed(text, begin, cut)
}

// named completes the layout of a file whose columns are named elsewhere. A first line that
// repeats the names is no row.
func (l Layout) named(text []byte, begin int, cut bool, names []string) Layout {
	if first, next, err := header(text[begin:], l.Dialect); err == nil && slices.Equal(first, names) {
		l.Next = begin + next
	}
	l.Names, l.Columns = names, len(names)
	if rows := sample(text[l.Next:], l.Dialect, cut, sampleRows); rows.width(l.Columns) > l.Columns && rows.empty(l.Columns) {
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
		return l, param.Errorf(param.Invalid, "the first line looks like data, not like a header: name the columns in the first line, or with data.train.columns=[a,b,c] in a job and --columns elsewhere (if these are the names, repeat them there)")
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
