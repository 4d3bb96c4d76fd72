package csv

import (
	"bytes"
	"unicode/utf8"
)

// high are the characters of Windows-1252 from 0x80 to 0x9F, 0 for bytes that stand for
// none. From 0xA0 on they are those of Unicode.
var high = [32]rune{
	'€', 0, '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', 0, 'Ž', 0,
	0, '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', 0, 'ž', 'Ÿ',
}

// appendWindows1252 appends text in Windows-1252 as UTF-8.
func appendWindows1252(dst, text []byte) []byte {
	for _, c := range text {
		r := rune(c)
		if 0x80 <= c && c < 0xA0 {
			if r = high[c-0x80]; r == 0 {
				r = utf8.RuneError
			}
		}
		dst = utf8.AppendRune(dst, r)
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
		if other++; c < 0xA0 && high[c-0x80] == 0 {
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
