package csv

import (
	"bytes"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// appendWindows1252 appends text in Windows-1252 as UTF-8.
func appendWindows1252(dst, text []byte) []byte {
	for _, c := range text {
		dst = utf8.AppendRune(dst, charmap.Windows1252.DecodeByte(c))
	}
	return dst
}

// isWindows1252 reports whether a text seems to be in Windows-1252, which Excel uses for csv in western countries. It
// returns false if most non-ASCII characters are valid or truncated UTF-8, since the others are then corrupt. It also
// returns false for patterns that no western language has: long runs of non-ASCII bytes, as in Greek, Cyrillic or
// Chinese, and symbols within words, as when Polish is read as Windows-1252.
func isWindows1252(text []byte) bool {
	text = text[:bytes.LastIndexByte(text, '\n')+1] // a character may be cut
	if utf8.Valid(text) {
		return false
	}
	valid, other, strange, cut, run := 0, 0, 0, 0, 0
	for i := 0; i < len(text); {
		c := text[i]
		if c < utf8.RuneSelf {
			i, run = i+1, 0
			continue
		}
		if _, size := utf8.DecodeRune(text[i:]); size > 1 {
			valid, i, run = valid+1, i+size, 0
			continue
		}
		if other++; charmap.Windows1252.DecodeByte(c) == utf8.RuneError {
			return false
		}
		if run++; run > 3 || 0xA0 < c && c < 0xC0 && i > 0 && letter(text[i-1]) && letter(text[i+1]) {
			strange++
		}
		if c&^1 == 0xC2 && !letter(text[i+1]) { // 0xC2 and 0xC3 begin most accented letters in UTF-8
			cut++
		}
		i++
	}
	return other > valid && 20*strange <= other && 2*cut <= other
}

// letter reports that a byte is a letter of a word.
func letter(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || c >= 0xC0 }
