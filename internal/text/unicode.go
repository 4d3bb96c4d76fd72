package text

import (
	"bytes"
	"sort"
	"sync"
	"unicode/utf8"
)

// Letters and case mappings follow Unicode 14, as in Python 3.11, and not package unicode: a model's columns must match
// scikit-learn's, and not change with the version of Go.

// These are the property bits of a code point, as the table kinds stores them.
const (
	kindWord      = 1 << iota // \w: letters, numbers and the underscore
	kindCased                 // is a cased letter, which matters for lowercasing a final sigma
	kindIgnorable             // is case-ignorable, so skipped by the sigma rule; never with kindCased
	kindUpper                 // changes when it is lowercased
)

type charClassRange struct {
	first, last rune
	kind        uint8
}

// lowerRange says that each code point c among first, first+step, ..., last has the lower case c+delta.
type lowerRange struct{ first, last, step, delta rune }

const pageBits = 8

// charClassTable is a two-level table by code point, in which equal pages are shared.
type charClassTable struct {
	page  [(utf8.MaxRune + 1) >> pageBits]uint16
	pages [][1 << pageBits]uint8
}

func (t *charClassTable) of(c rune) uint8 {
	return t.pages[t.page[c>>pageBits]][c&(1<<pageBits-1)]
}

// kinds returns the table of each code point's property bits. It is built on first use, since most processes never
// handle text.
var kinds = sync.OnceValue(func() *charClassTable {
	flat := make([]uint8, utf8.MaxRune+1)
	for c := range rune(utf8.RuneSelf) {
		flat[c] = asciiKind(c)
	}
	return newCharClassTable(flat, kindRanges)
})

// newCharClassTable writes the ranges into flat, which has one value per code point, and compresses it into a table.
func newCharClassTable(flat []uint8, ranges []charClassRange) *charClassTable {
	for _, r := range ranges {
		for c := r.first; c <= r.last; c++ {
			flat[c] = r.kind
		}
	}
	t := &charClassTable{}
	known := map[[1 << pageBits]uint8]uint16{}
	for i := range t.page {
		page := [1 << pageBits]uint8(flat[i<<pageBits:])
		at, ok := known[page]
		if !ok {
			at = uint16(len(t.pages))
			known[page], t.pages = at, append(t.pages, page)
		}
		t.page[i] = at
	}
	return t
}

func asciiKind(c rune) uint8 {
	switch {
	case 'A' <= c && c <= 'Z':
		return kindWord | kindCased | kindUpper
	case 'a' <= c && c <= 'z':
		return kindWord | kindCased
	case '0' <= c && c <= '9' || c == '_':
		return kindWord
	case c == '\'' || c == '.' || c == ':' || c == '^' || c == '`':
		return kindIgnorable
	}
	return 0
}

// lower returns the lower case of a non-ASCII code point that has kindUpper. The caller must handle İ (U+0130) and Σ
// (U+03A3) itself.
func lower(c rune) rune {
	i := sort.Search(len(lowerRanges), func(i int) bool { return lowerRanges[i].last >= c })
	return c + lowerRanges[i].delta
}

// sigma returns the lower case of the capital sigma at doc[i:i+2], by Unicode's Final_Sigma rule: ς if a cased letter
// precedes it and none follows, and otherwise σ. The rule ignores the tokenizer's word boundaries.
func (t *charClassTable) sigma(doc []byte, i int) rune {
	ignorable := func(c rune) bool { return t.of(c)&kindIgnorable != 0 }
	// At either end of doc these are utf8.RuneError, which is not cased.
	before, _ := utf8.DecodeLastRune(bytes.TrimRightFunc(doc[:i], ignorable))
	after, _ := utf8.DecodeRune(bytes.TrimLeftFunc(doc[i+2:], ignorable))
	if t.of(before)&kindCased == 0 || t.of(after)&kindCased != 0 {
		return 'σ'
	}
	return 'ς'
}
