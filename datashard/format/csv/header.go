package csv

import (
	"bytes"
	"unicode/utf8"

	"parley/internal/param"
	"parley/internal/parse/charset"
	"parley/internal/rows/table"
)

// longest is the maximum length of the first record, in bytes.
const longest = 1 << 20

// noName returns the error for a column without a name. i counts from 0.
func noName(i int) error {
	return param.Errorf(param.Invalid, "column %d has no name: name every column in the first line (or, if the file has no header, in columns)", i+1)
}

// header returns the length of the record that text begins with, and its cells.
func header(text []byte, d Dialect) (names []string, next int, err error) {
	record := text[:min(len(text), longest)]
	if end := CompleteLength(record, d); end > 0 {
		record = record[:end]
	} else if len(text) >= longest {
		return nil, 0, tooLong(record, d.Comma)
	}
	if d.Comments && bytes.HasPrefix(record, []byte("#")) {
		return commentNames(record), min(find(record, 0, '\n')+1, len(record)), nil
	}
	lines := append(bytes.Clone(record), '\n') // the last line of a file may lack it
	names, end, err := readNames(lines, d)
	return names, min(end, len(record)), err
}

// readNames reads the record that text begins with.
func readNames(text []byte, d Dialect) (names []string, next int, err error) {
	var c cellSpan
	for i := 0; ; i++ {
		c.scan(text, i, d)
		name := bytes.Clone(text[c.start:c.end])
		if c.escaped {
			name = name[:unescape(name, text[c.start:c.end], d.Quotes)]
		}
		if err := checkName(text, name, c, len(names)+1, d.Comma); err != nil {
			return nil, 0, err
		}
		names = append(names, string(name))
		if i = c.stop; text[i] == '\n' {
			return names, i + 1, nil
		}
	}
}

// checkName returns what is wrong with one name, if anything is. It may be empty.
func checkName(text, name []byte, c cellSpan, column int, comma byte) error {
	switch {
	case bytes.IndexByte(name, 0) >= 0, !utf8.Valid(name) && table.EncodingHint(text) != "":
		return notText(text, comma)
	case !utf8.Valid(name):
		return param.Errorf(param.Invalid, "the name of column %d is not valid text: %s", column, charset.Advice)
	case c.fault != wellFormed:
		return param.Errorf(param.Invalid, "header: %s", wrongQuote(column, c.fault))
	case bytes.ContainsFunc(name, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7F }):
		return param.Errorf(param.Invalid, "the name of column %d, %s, has a control character or line break: rename it", column, table.Quote(name))
	}
	return nil
}

// unique returns an error if two names are equal. It ignores empty names, which mark the columns that are not read.
func unique(names []string) error {
	seen := make(map[string]int, len(names))
	for i, name := range names {
		if first, ok := seen[name]; ok && name != "" {
			return param.Errorf(param.Invalid, "columns %d and %d are both named %s: rename one (or, if the file has no header, give their names in columns)",
				first+1, i+1, table.Quote([]byte(name)))
		}
		seen[name] = i
	}
	return nil
}

func tooLong(record []byte, comma byte) error {
	if bytes.IndexByte(record, 0) >= 0 {
		return notText(record, comma)
	}
	return param.Errorf(param.Invalid, "the header is longer than %d bytes: end it with a line break, and close its quotes", longest)
}

// notText returns the error for a header that is not text. If the first bytes show a compressed file that lacks its
// suffix, the error names the compression.
func notText(text []byte, comma byte) error {
	format := "csv"
	if comma == '\t' {
		format = "tsv"
	}
	return param.Errorf(param.Invalid, "is binary data, not %s text in UTF-8: name the columns in the first line%s", format, table.EncodingHint(text))
}
