package text

import (
	"sort"
	"sync"
	"unicode/utf8"
)

// Letters and case mappings follow Unicode 14, as in Python 3.11, and not package unicode: a model's columns must match
// scikit-learn's, and not change with the version of Go.

// The property bits of a code point.
const (
	kindWord      = 1 << iota // \w: letters, numbers and the underscore
	kindCased                 // has a case, for the rule of the final sigma
	kindIgnorable             // is passed over by that rule; never together with kindCased
	kindUpper                 // has another lower case
)

type charClassRange struct {
	first, last rune
	kind        uint8
}

// lowerRange says that first, first+step, ... last have the lower case c+delta.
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

// kinds is made when the first document comes: most processes need none.
var kinds = sync.OnceValue(func() *charClassTable {
	flat := make([]uint8, utf8.MaxRune+1)
	for c := range rune(utf8.RuneSelf) {
		flat[c] = asciiKind(c)
	}
	return newCharClassTable(flat, kindRanges)
})

// newCharClassTable returns the table of flat, which has a value for each code point, after the
// ranges were written into it.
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

// lower returns the lower case of a code point of kindUpper from U+0080, but for
// U+0130 and U+03A3.
func lower(c rune) rune {
	i := sort.Search(len(lowerRanges), func(i int) bool { return lowerRanges[i].last >= c })
	return c + lowerRanges[i].delta
}

// sigma returns the lower case of the capital sigma at doc[i:i+2]: the final
// form behind a cased letter unless one follows, wherever words begin and end.
func (t *charClassTable) sigma(doc []byte, i int) rune {
	if !t.casedBefore(doc[:i]) || t.casedAfter(doc[i+2:]) {
		return 'σ'
	}
	return 'ς'
}

func (t *charClassTable) casedBefore(doc []byte) bool {
	for len(doc) > 0 {
		c, size := utf8.DecodeLastRune(doc)
		if kind := t.of(c); kind&kindIgnorable == 0 {
			return kind&kindCased != 0
		}
		doc = doc[:len(doc)-size]
	}
	return false
}

func (t *charClassTable) casedAfter(doc []byte) bool {
	for len(doc) > 0 {
		c, size := utf8.DecodeRune(doc)
		if kind := t.of(c); kind&kindIgnorable == 0 {
			return kind&kindCased != 0
		}
		doc = doc[size:]
	}
	return false
}
