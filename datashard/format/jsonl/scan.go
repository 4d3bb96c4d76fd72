package jsonl

import (
	"encoding/binary"
	"math/bits"

	"parley/internal/linalg"
	"parley/internal/parse/decimal"
)

// maxDepth limits the nesting of objects and arrays.
const maxDepth = 64

// scanner validates the JSON of a line. text ends in a newline, which no value contains, so loops need not check for
// the end of the text. Methods return false at the first invalid byte, and leave i pointing at it.
type scanner struct {
	text   []byte
	i      int
	expect string // after an error, what was expected at i
	reason string // or a fuller explanation of the error, if there is one
}

// memberHandler receives the members of an object from the scanner.
type memberHandler interface {
	// member consumes the value at s.i. Its key is text[start:end], which has escapes if escaped is set. depth is the
	// nesting depth of the enclosing object.
	member(s *scanner, start, end int, escaped bool, depth int) bool
}

func (s *scanner) fail(expect string) bool {
	s.expect = expect
	return false
}

func (s *scanner) skipBlanks() { s.i = skipBlanks(s.text, s.i) }

// value consumes a value that is nested in depth objects and arrays. If it is an object and m is not nil, m consumes
// its members.
func (s *scanner) value(depth int, m memberHandler) bool {
	switch s.text[s.i] {
	case '{':
		return s.object(depth+1, m)
	case '[':
		return s.elements(depth+1, func(int) bool { return s.value(depth+1, nil) })
	case '"':
		_, _, _, ok := s.quoted()
		return ok
	case 't':
		return s.literal("true")
	case 'f':
		return s.literal("false")
	case 'n':
		return s.literal("null")
	}
	sign := linalg.OneIf(s.text[s.i] == '-')
	switch first := s.text[s.i+sign]; {
	case first == 'I': // Infinity is not JSON, but Python, DuckDB and clients of TensorFlow Serving write it
		return s.literal("-Infinity"[1-sign:])
	case first-'0' <= 9 || sign == 1:
		return s.number()
	case first == 'N' && s.text[s.i+1] == 'a': // Python writes NaN for no value
		return s.literal("NaN")
	}
	return s.fail("a value")
}

func (s *scanner) object(depth int, m memberHandler) bool {
	if !s.open(depth) {
		return false
	}
	if s.text[s.i] == '}' {
		s.i++
		return true
	}
	for {
		if s.text[s.i] != '"' {
			return s.fail("a quoted key")
		}
		start, end, escaped, ok := s.quoted()
		if !ok {
			return false
		}
		if s.skipBlanks(); s.text[s.i] != ':' {
			return s.fail("a colon")
		}
		s.i++
		s.skipBlanks()
		if m != nil {
			ok = m.member(s, start, end, escaped, depth)
		} else {
			ok = s.value(depth, nil)
		}
		if !ok {
			return false
		}
		if more, ok := s.next('}', ", or }"); !more {
			return ok
		}
	}
}

// elements consumes an array, and calls each to consume the element with index i.
func (s *scanner) elements(depth int, each func(i int) bool) bool {
	if !s.open(depth) {
		return false
	}
	if s.text[s.i] == ']' {
		s.i++
		return true
	}
	for i := 0; ; i++ {
		if !each(i) {
			return false
		}
		if more, ok := s.next(']', ", or ]"); !more {
			return ok
		}
	}
}

// open consumes the opening bracket of an object or array, unless that would exceed maxDepth.
func (s *scanner) open(depth int) bool {
	if depth > maxDepth {
		s.reason = "objects or arrays are nested more than 64 levels deep: flatten the line"
		return false
	}
	s.i++
	s.skipBlanks()
	return true
}

// next consumes the comma or the closing bracket after an element. more is true after a comma.
func (s *scanner) next(closing byte, expect string) (more, ok bool) {
	s.skipBlanks()
	switch s.text[s.i] {
	case ',':
		s.i++
		s.skipBlanks()
		return true, true
	case closing:
		s.i++
		return false, true
	}
	return false, s.fail(expect)
}

func (s *scanner) literal(word string) bool {
	for k := range len(word) {
		if s.text[s.i] != word[k] {
			return s.fail(word)
		}
		s.i++
	}
	return true
}

func (s *scanner) number() bool {
	// Signs, leading zeros and the number of decimals are not predictable, so none of them takes a branch.
	s.i += linalg.OneIf(s.text[s.i] == '-')
	first := s.i
	if !s.digits() {
		return false
	}
	if s.i > first+1 && s.text[first] == '0' {
		s.i = first + 1 // JSON allows no digit after a leading 0, and the caller rejects one
		return true
	}
	if s.text[s.i] == '.' {
		first = s.i + 1
		if s.i = decimal.SkipDigits(s.text, first); s.i == first {
			return s.fail("a digit")
		}
	}
	if s.text[s.i]|0x20 != 'e' {
		return true
	}
	s.i++
	if s.text[s.i] == '+' || s.text[s.i] == '-' {
		s.i++
	}
	return s.digits()
}

// digits consumes one or more digits.
func (s *scanner) digits() bool {
	begin := s.i
	i := begin
	for s.text[i]-'0' <= 9 {
		i++
	}
	s.i = i
	return s.i > begin || s.fail("a digit")
}

// quoted consumes a string, and returns the bounds of its content without the quotes.
func (s *scanner) quoted() (start, end int, escaped, ok bool) {
	s.i++
	start = s.i
	for {
		s.i = plain(s.text, s.i)
		switch s.text[s.i] {
		case '"':
			s.i++
			return start, s.i - 1, escaped, true
		case '\\':
			if escaped = true; !s.escape() {
				return 0, 0, false, false
			}
		case '\n':
			return 0, 0, false, s.fail("a closing quote")
		default:
			return 0, 0, false, s.fail("an escaped control character")
		}
	}
}

const (
	lows  = 0x0101010101010101
	highs = 0x8080808080808080
)

// plain returns the index of the first quote, backslash or control character from text[i] on. It tests eight bytes at a
// time by subtraction. A borrow may flag bytes after the first match wrongly, so only the lowest flag is used.
func plain(text []byte, i int) int {
	for ; i+8 <= len(text); i += 8 {
		word := binary.LittleEndian.Uint64(text[i:])
		quote, slash := word^lows*'"', word^lows*'\\'
		stops := ((quote-lows)&^quote | (slash-lows)&^slash | (word-lows*' ')&^word) & highs
		if stops != 0 {
			return i + bits.TrailingZeros64(stops)>>3
		}
	}
	for text[i] >= ' ' && text[i] != '"' && text[i] != '\\' {
		i++
	}
	return i
}
