package text

import (
	"sync"
	"unicode/utf8"
)

// These are the classes of code points by which the analyzers split text. testdata/unicode.py lists the scripts of each
// class, and must use the same numbers.
const (
	classSymbol    = iota // punctuation, emoji and all else
	classLetter           // word characters (\w) of the scripts that have no class below
	classSpace            // white space and control characters
	classMark             // combining marks, which belong to the character before them
	classInvisible        // format characters such as ZWJ, ZWNJ and the soft hyphen; variation selectors
	classIdeograph        // Han: no spaces, and most words have one or two characters
	classSyllable         // kana, Hangul, Thai and others: no spaces between words, or none before suffixes
	classBrahmic          // Devanagari, Tamil and others: words between spaces
)

// classes returns the table of each code point's class, which it builds on first use.
var classes = sync.OnceValue(func() *charClassTable {
	flat, kinds := make([]uint8, utf8.MaxRune+1), kinds()
	for c := range flat {
		if kinds.of(rune(c))&kindWord != 0 {
			flat[c] = classLetter
		}
	}
	return newCharClassTable(flat, classRanges)
})

// longestGram gives, for each class, the length of the longest n-gram that the word analyzer forms with such a
// character. experiments/text has the measurements behind these lengths.
var longestGram = [8]int{classIdeograph: 2, classSyllable: maxGram}

const maxGram = 3

// Unspaced counts the characters of text that belong to scripts written without spaces between words. Callers use it to
// estimate the number of words.
func Unspaced(text []byte) (n int64) {
	if isPlain(text) {
		return 0
	}
	classes := classes()
	for _, c := range string(text) {
		if longestGram[classes.of(c)] > 0 && (c < '가' || c > '힣') { // skip Hangul, since Korean is written with spaces
			n++
		}
	}
	return n
}
