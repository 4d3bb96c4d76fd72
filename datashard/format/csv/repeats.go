package csv

// Files that were joined with cat have their header several times. This file finds these lines.

import (
	"bytes"
	"unicode/utf8"

	"parley/internal/parse/decimal"
)

// WhyReordered is the reason of the bad row that has names of the header in other places.
const WhyReordered = "the line is a header with the columns in another order, so the rows below it do not fit the " +
	"first one: do not join such files, but give their directory or a glob"

// Repeats describes the lines of a text that have the names of the header. Lines are numbered from 1, and 0 is none.
type Repeats struct {
	Count, First int64 `json:",omitempty"` // of the lines that repeat the header
	Reordered    int64 `json:",omitempty"` // the first line that has some of its names in other places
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

// repeatKind says whether a line has the names of the header.
type repeatKind int

const (
	noRepeat repeatKind = iota
	sameOrder
	otherOrder
)

// repeatFinder finds the lines of a text that match a HeaderPattern. It only splits those that begin or end like a
// name, which rules out nearly all rows by four of their bytes.
type repeatFinder struct {
	*headerMatcher
	begins, ends pairSet
	hasNumbers   bool // some name is no word
}

// The classes of bytes that follow those of the letters, which are 1 to 26 in both cases. Any other byte has class 0.
const (
	firstDigitClass = 27
	nonASCIIClass   = firstDigitClass + 10 // the encoding and the case decide such bytes, so they are all alike
)

var byteClass = func() (class [256]uint8) {
	for b := range class {
		switch lower := b | ' '; {
		case b >= utf8.RuneSelf:
			class[b] = nonASCIIClass
		case 'a' <= lower && lower <= 'z':
			class[b] = uint8(1 + lower - 'a')
		case '0' <= b && b <= '9':
			class[b] = uint8(firstDigitClass + b - '0')
		}
	}
	return class
}()

// pairSet is a set of pairs of classes of bytes.
type pairSet [64]uint64

func (s *pairSet) add(a, b byte) { s[byteClass[a]] |= 1 << byteClass[b] }

func (s *pairSet) has(a, b byte) bool { return s[byteClass[a]%64]>>(byteClass[b]%64)&1 != 0 }

func newRepeatFinder(pattern *HeaderPattern) *repeatFinder {
	f := &repeatFinder{headerMatcher: newHeaderMatcher(pattern)}
	isPunctuation := func(r rune) bool { return r < utf8.RuneSelf && byteClass[r] == 0 }
	first := true
	for i, name := range pattern.Names {
		f.hasNumbers = f.hasNumbers || name != "" && !isWord(name)
		if !isWord(name) && (name == "" || !first) { // most rows would look like a number
			continue
		}
		first = false
		for _, spelling := range []string{name, f.keys[i]} {
			core := bytes.TrimFunc([]byte(spelling), isPunctuation)
			if len(core) == 0 {
				continue
			}
			padded := []byte(" " + string(core) + " ") // a name of one letter has a separator beside it
			f.begins.add(padded[1], padded[2])
			f.ends.add(padded[len(core)-1], padded[len(core)])
		}
	}
	return f
}

// findRepeats prepares p.repeatIn for the current p.Header.
func (p *Parser) findRepeats() {
	if p.Header == nil {
		p.repeats = nil
	} else if p.repeats == nil || p.repeats.pattern != p.Header {
		p.repeats = newRepeatFinder(p.Header)
	}
}

// repeatIn says whether a line, which ends in its newline, is a header.
func (p *Parser) repeatIn(line []byte) repeatKind {
	f := p.repeats
	if f == nil {
		return noRepeat
	}
	if line[0] == byteOrderMark[0] {
		line = bytes.TrimPrefix(line, byteOrderMark)
	}
	if !f.mayMatch(line) || p.isComment(line, 0) || f.isPlainRow(line, p.Dialect) {
		return noRepeat
	}
	f.reset()
	var c cellSpan
	for i := 0; i < len(line); i = c.stop + 1 {
		c.scan(line, i, p.Dialect)
		if c.fault != wellFormed || !f.add(line[c.start:c.end], p.Latin) {
			return noRepeat
		}
	}
	return f.kind()
}

// mayMatch reports whether a line begins like a name, or begins with another word and ends like a name.
func (f *repeatFinder) mayMatch(line []byte) bool {
	first, last := 0, len(line)-1
	for first < last && byteClass[line[first]] == 0 {
		first++
	}
	switch {
	case first == last:
		return false
	case f.begins.has(line[first], line[first+1]):
		return true
	case '0' <= line[first] && line[first] <= '9':
		return false
	}
	for byteClass[line[last]] == 0 {
		last--
	}
	return last > first && f.ends.has(line[last-1], line[last])
}

// isPlainRow reports whether a line has a number, or too many cells that do not begin like a name. That is several
// times faster to find out than which names it has, and holds for most rows that begin like one by chance.
func (f *repeatFinder) isPlainRow(line []byte, d Dialect) bool {
	var c cellSpan
	others := 0
	for i := 0; i < len(line) && !f.hasNumbers; i = c.stop + 1 {
		c.scan(line, i, d)
		first := line[c.start]
		if byteClass[first] == 0 || f.begins.has(first, line[c.start+1]) {
			continue
		}
		others++
		if _, isNumber := decimal.Float64(line[c.start:c.end]); isNumber || others > f.mostOthers() {
			return true
		}
	}
	return false
}
