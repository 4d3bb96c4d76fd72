package jsonl

import (
	"bytes"
	"unicode/utf16"
	"unicode/utf8"
)

// escape consumes an escape sequence. A surrogate pair is consumed as a whole.
func (s *scanner) escape() bool {
	switch s.text[s.i+1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		s.i += 2
		return true
	case 'u':
	default:
		s.i++
		return s.fail(`one of " \ / b f n r t u`)
	}
	begin := s.i
	first, ok := s.unit()
	if !ok || !utf16.IsSurrogate(first) {
		return ok
	}
	if s.text[s.i] == '\\' && s.text[s.i+1] == 'u' {
		second, ok := s.unit()
		if !ok {
			return false
		}
		if utf16.DecodeRune(first, second) != utf8.RuneError {
			return true
		}
	}
	s.i = begin
	s.reason = "unpaired surrogate escape: write both halves of the pair, or the character itself"
	return false
}

// unit consumes \u and four hexadecimal digits, and returns the UTF-16 code unit that they encode.
func (s *scanner) unit() (unit rune, ok bool) {
	s.i += 2
	for range 4 {
		digit := hexadecimal(s.text[s.i])
		if digit < 0 {
			return 0, s.fail("a hexadecimal digit")
		}
		unit = unit<<4 | digit
		s.i++
	}
	return unit, true
}

func hexadecimal(c byte) rune {
	switch {
	case c-'0' <= 9:
		return rune(c - '0')
	case c|0x20 >= 'a' && c|0x20 <= 'f':
		return rune(c|0x20-'a') + 10
	}
	return -1
}

// unescape decodes the escapes of a string that the scanner has validated, writes the result to dst, and returns its
// length. The result is never longer than the input, so dst may be the same memory as from.
func unescape(dst, from []byte) int {
	n := 0
	for {
		run := bytes.IndexByte(from, '\\')
		if run < 0 {
			return n + copy(dst[n:], from)
		}
		n += copy(dst[n:], from[:run])
		s := scanner{text: from, i: run}
		if from[run+1] != 'u' {
			dst[n] = short[from[run+1]]
			n, from = n+1, from[run+2:]
			continue
		}
		r, _ := s.unit()
		if utf16.IsSurrogate(r) {
			low, _ := s.unit()
			r = utf16.DecodeRune(r, low)
		}
		n += utf8.EncodeRune(dst[n:], r)
		from = from[s.i:]
	}
}

// short maps the letter of a one-letter escape, such as the n of \n, to the byte that it stands for.
var short = [256]byte{'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t'}
