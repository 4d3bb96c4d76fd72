package text

import (
	"sync"
	"unicode/utf8"
)

// The classes of code points, by which the analyzers cut text. testdata/unicode.py has the
// same numbers, and the scripts of each class.
const (
	classSymbol    = iota // punctuation, emoji and all else
	classLetter           // \w, in scripts that have no class below
	classSpace            // white space and control characters
	classMark             // combining marks, which belong to the character before them
	classInvisible        // format characters such as ZWJ, ZWNJ and the soft hyphen; variation selectors
	classIdeograph        // Han: no spaces, and most words have one or two characters
	classSyllable         // kana, Hangul, Thai and others: no spaces between words, or none before suffixes
	classBrahmic          // Devanagari, Tamil and others: words between spaces
)

// classes is built on first use.
var classes = sync.OnceValue(func() *charClassTable {
	flat, kinds := make([]uint8, utf8.MaxRune+1), kinds()
	for c := range flat {
		if kinds.of(rune(c))&kindWord != 0 {
			flat[c] = classLetter
		}
	}
	return newCharClassTable(flat, classRanges)
})

// longestGram is, by class, the length of the longest n-gram that such a character is part
// of under the word analyzer. experiments/text has the measurements behind it.
var longestGram = [8]int{classIdeograph: 2, classSyllable: maxGram}

const maxGram = 3

// Unspaced counts the characters of text in scripts that are written without spaces between
// words, for those who estimate how many words it has.
func Unspaced(text []byte) (n int64) {
	if isPlain(text) {
		return 0
	}
	classes := classes()
	for _, c := range string(text) {
		if longestGram[classes.of(c)] > 0 && (c < '가' || c > '힣') { // Korean has spaces
			n++
		}
	}
	return n
}
