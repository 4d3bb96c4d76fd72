package csv

// This file decides whether a line within a file is a header, which may differ a little from the first one.

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"unicode"

	"parley/internal/parse/charset"
	"parley/internal/rows/table"
)

// HeaderPattern tells the headers within a file from its rows. A line is a header if it has just the names, in any
// order. It also is one if it has a word in every column, most of which are distinct names, and at least Least.
type HeaderPattern struct {
	Names []string // by cell; those of columns without a name are empty
	Least int      // more than there are names if a row could have most of them
}

// headerPattern returns Layout.Header for a file with these names and rows, and the rows that are no headers.
func (r headSample) headerPattern(names []string) (*HeaderPattern, headSample) {
	// Without numbers to tell them apart, two names could be a coincidence, as in the row "subject,has,object".
	const leastAmongTexts = 3
	m := newHeaderMatcher(&HeaderPattern{Names: slices.Clone(names)})
	m.pattern.Least = m.names/2 + 1
	body := r.without(m)
	if !body.hasNumbers(len(names)) {
		m.pattern.Least = max(m.pattern.Least, leastAmongTexts)
		if len(body) == 0 || body.hasNames(m) {
			m.pattern.Least = m.names + 1
		}
		body = r.without(m)
	}
	if body.resembles(m) {
		return nil, body
	}
	return m.pattern, body
}

// without returns the rows that are no headers.
func (r headSample) without(m *headerMatcher) headSample {
	return slices.DeleteFunc(slices.Clone(r), func(row sampledRow) bool {
		m.reset()
		for _, c := range row {
			if !m.add(c.text, true) {
				return false
			}
		}
		return m.kind() != noRepeat
	})
}

// hasNumbers reports whether one of so many columns is numeric.
func (r headSample) hasNumbers(columns int) bool {
	for i := range columns {
		if c := r.column(i, ""); c.numeric() {
			return true
		}
	}
	return false
}

// hasNames reports whether a name occurs as a value in any column.
func (r headSample) hasNames(m *headerMatcher) bool {
	return slices.ContainsFunc(r, func(row sampledRow) bool {
		return slices.ContainsFunc(row, func(c sampledCell) bool { return m.isName(string(c.text)) })
	})
}

// resembles reports whether a row could have just the names: if they are numbers, or occur as values in all columns,
// or if the only column has words.
func (r headSample) resembles(m *headerMatcher) bool {
	for i, name := range m.pattern.Names {
		alike := !isWord(name)
		for value := range r.values(i) {
			if alike {
				break
			}
			alike = m.isName(value) || m.names == 1 && !hasDigit(value) && !strings.Contains(value, " ")
		}
		if !alike {
			return false
		}
	}
	return true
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

// nameKey returns what the spellings of a name have in common, such as km_driven and "Km Driven".
func nameKey(name string) string {
	key := strings.Map(func(r rune) rune {
		switch r {
		case ' ', '\t', '_', '-', '.', '#', '"', '\\', '\uFEFF':
			return -1
		}
		return unicode.ToLower(r)
	}, name)
	if key == "" || !isWord(key) { // 1.5 is not 15
		return table.Fold(strings.Trim(name, "\uFEFF\""))
	}
	return key
}

// headerMatcher compares one line at a time with a pattern: reset, add for each cell, and kind.
type headerMatcher struct {
	pattern *HeaderPattern
	keys    []string    // the nameKey of each name
	places  table.Index // of the keys that are not empty
	names   int         // how many are not
	longest int         // a cell with more bytes is no name

	seen []bool // which names the line has
	line lineMatch
}

// lineMatch describes the cells of a line so far.
type lineMatch struct {
	cells  int
	known  int  // names
	words  int  // names that are no numbers, which any row may have
	others int  // other words
	moved  bool // a name is in another place
	gap    bool // a column with a name has an empty cell
}

func newHeaderMatcher(pattern *HeaderPattern) *headerMatcher {
	const padding = 8 // for a byte order mark, quotes, and spaces between words
	m := &headerMatcher{pattern: pattern, places: table.Index{}, seen: make([]bool, len(pattern.Names))}
	for i, name := range pattern.Names {
		m.keys = append(m.keys, nameKey(name))
		m.longest = max(m.longest, 2*len(name)+padding)
		if m.keys[i] != "" {
			m.places[m.keys[i]] = i
			m.names++
		}
	}
	return m
}

func (m *headerMatcher) isName(text string) bool {
	return len(text) <= m.longest && m.places.Has(nameKey(text))
}

func (m *headerMatcher) reset() {
	if m.line.known > 0 {
		clear(m.seen)
	}
	m.line = lineMatch{}
}

// add takes the next cell, and reports whether the line may still be a header. latin is as in Dialect.
func (m *headerMatcher) add(text []byte, latin bool) bool {
	l, at := &m.line, m.line.cells
	l.cells++
	if len(bytes.TrimSpace(text)) == 0 {
		l.gap = l.gap || at < len(m.keys) && m.keys[at] != ""
		return true
	}
	if len(text) > m.longest {
		return m.addOther()
	}
	if latin {
		text = charset.AppendMixed(nil, text)
	}
	key := nameKey(string(text))
	place, isName := m.places[key]
	if at < len(m.keys) && m.keys[at] == key { // several names may have the same key
		place = at
	}
	switch {
	case key == "": // a byte order mark before a column without a name
		return true
	case !isName:
		return isWord(key) && m.addOther()
	case m.seen[place]:
		return false
	}
	m.seen[place] = true
	l.known++
	l.moved = l.moved || place != at
	if isWord(key) {
		l.words++
	}
	return true
}

// addOther is add for a word that is no name.
func (m *headerMatcher) addOther() bool {
	m.line.others++
	return m.line.others <= m.mostOthers()
}

// mostOthers is how many words of a header may be no names. A line with more is a row, or has too many cells.
func (m *headerMatcher) mostOthers() int { return max(0, len(m.keys)-m.pattern.Least) }

func (m *headerMatcher) kind() repeatKind {
	l := m.line
	exact := l.known == m.names && l.others == 0 && (l.words > 0 || !l.moved)
	near := l.words >= m.pattern.Least && l.words > l.others && !l.gap
	switch {
	case !exact && !near:
		return noRepeat
	case l.moved:
		return otherOrder
	}
	return sameOrder
}
