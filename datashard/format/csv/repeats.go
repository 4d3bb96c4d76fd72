package csv

// Files that were joined with cat have their header several times. This file finds these lines.

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
)

// WhyReordered is the reason of the bad row that has the names of the header in another order.
const WhyReordered = "the line is a header with the columns in another order, so the rows below it do not fit the " +
	"first one: do not join such files, but give their directory or a glob"

// Repeats describes the lines of a text that have the names of the header. Lines are numbered from 1, and 0 is none.
type Repeats struct {
	Count, First int64 `json:",omitempty"` // of the lines that repeat the header
	Reordered    int64 `json:",omitempty"` // the first line that has its names in another order
}

// Add adds the repeats of a later text, which has so many lines before it.
func (r *Repeats) Add(next Repeats, before int64) {
	if r.First == 0 && next.First > 0 {
		r.First = before + next.First
	}
	if r.Reordered == 0 && next.Reordered > 0 {
		r.Reordered = before + next.Reordered
	}
	r.Count += next.Count
}

func (r *Repeats) note(kind repeatKind, line int) {
	switch kind {
	case sameOrder:
		r.Add(Repeats{Count: 1, First: int64(line)}, 0)
	case otherOrder:
		r.Add(Repeats{Reordered: int64(line)}, 0)
	}
}

func foldAll(names []string) []string { return buffer.Map(names, table.Fold) }

// namesIn returns the folded cells of a line, without the empty ones.
func namesIn(cells []string) []string {
	return slices.DeleteFunc(foldAll(cells), func(name string) bool { return name == "" })
}

// values yields the cells of column i that are not empty.
func (r headSample) values(i int) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, row := range r {
			if i < len(row) && len(row[i].text) > 0 && !yield(string(row[i].text)) {
				return
			}
		}
	}
}

// withoutHeaders returns the rows that have some cell which is not among the cells of the first line.
func (r headSample) withoutHeaders(first []string) headSample {
	names := table.NewIndex(foldAll(first))
	return slices.DeleteFunc(slices.Clone(r), func(row sampledRow) bool {
		seen := map[string]bool{}
		for _, c := range row {
			name := table.Fold(string(bytes.Trim(c.text, "\uFEFF\""))) // a byte order mark hides the quotes
			if name != "" && (seen[name] || !names.Has(name) || !isWord(name) && !row.repeats(first)) {
				return false
			}
			seen[name] = true
		}
		return true
	})
}

// recognizable returns Layout.Header for a header above these rows, which do not repeat it. It is nil if a row could
// have the same cells: if the names are numbers, or occur as values in all columns, or if the only column has words.
func (r headSample) recognizable(header []string) []string {
	names := namesIn(header)
	known := table.NewIndex(names)
	for i, name := range header {
		resembles := !isWord(name)
		for value := range r.values(i) {
			if resembles = resembles || known.Has(table.Fold(value)); resembles {
				break
			}
			resembles = len(names) == 1 && !hasDigit(value) && !strings.Contains(value, " ")
		}
		if !resembles {
			return names
		}
	}
	return nil
}

// repeatKind says whether a line has the names of the header.
type repeatKind int

const (
	noRepeat repeatKind = iota
	sameOrder
	otherOrder
)

// repeatFinder recognizes the lines that have the names of a header.
type repeatFinder struct {
	header []string // as in Layout.Header
	names  table.Index
	// begins says which bytes may be the first and the second of a name. That rules out nearly all rows.
	begins [2][256]bool
}

func newRepeatFinder(header []string) *repeatFinder {
	f := &repeatFinder{header: header, names: table.NewIndex(header)}
	for i, name := range header {
		if i > 0 && !isWord(name) { // most rows would look like it
			continue
		}
		for k := range f.begins {
			if k < len(name) && name[0] < utf8.RuneSelf && name[k] < utf8.RuneSelf {
				f.begins[k][name[k]] = true
				f.begins[k][strings.ToUpper(name[k : k+1])[0]] = true
				continue
			}
			for b := range f.begins[k] { // the encoding and the case decide the bytes
				f.begins[k][b] = f.begins[k][b] || k > 0 || b >= utf8.RuneSelf
			}
		}
	}
	return f
}

// findRepeats prepares p.repeatAt for the current p.Header.
func (p *Parser) findRepeats() {
	if len(p.Header) == 0 {
		p.repeats = nil
	} else if p.repeats == nil || &p.repeats.header[0] != &p.Header[0] {
		p.repeats = newRepeatFinder(p.Header)
	}
}

// repeatAt says whether the line at text[i] has the names of the header.
func (p *Parser) repeatAt(text []byte, i int) repeatKind {
	f := p.repeats
	if f == nil {
		return noRepeat
	}
	if text[i] == byteOrderMark[0] && bytes.HasPrefix(text[i:], byteOrderMark) {
		i += len(byteOrderMark)
	}
	j := i
	for text[j] == '"' || text[j] == ' ' || text[j] == '\t' || text[j] == p.Comma {
		j++
	}
	if !f.begins[0][text[j]] || !f.begins[1][text[j+1]] {
		return noRepeat
	}
	return f.compare(text[i:find(text, i, '\n')+1], p.Dialect)
}

// compare compares a line with the header.
func (f *repeatFinder) compare(line []byte, d Dialect) repeatKind {
	var c cellSpan
	c.scan(line, 0, d)
	first := line[c.start:c.end]
	if len(first) > 0 && !c.escaped && utf8.Valid(first) && !f.names.Has(table.Fold(string(first))) {
		return noRepeat // without the cost of splitting the line
	}
	cells, _, err := readNames(line, d)
	names := namesIn(cells)
	switch {
	case err != nil || len(names) != len(f.header):
		return noRepeat
	case slices.Equal(names, f.header):
		return sameOrder
	case slices.Equal(slices.Sorted(slices.Values(names)), slices.Sorted(slices.Values(f.header))):
		return otherOrder
	}
	return noRepeat
}
