package jsonl

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Cursor is a position in a JSON text that Check has validated, so its methods cannot fail. It
// builds no values. A copy of a Cursor keeps the position. The zero value points nowhere.
type Cursor struct {
	text []byte
	i    int
}

// Check validates a text that holds one JSON value, and returns a Cursor at its beginning. The text must end in a
// newline; other newlines in it are overwritten with white space. If the value is an object, Check calls member for
// each well-formed member, which saves the caller a second pass over the text.
func Check(text []byte, member func(key []byte, value Cursor)) (Cursor, error) {
	mustEnd(text)
	if !utf8.Valid(text) {
		return Cursor{}, errors.New("the JSON is not UTF-8: send it in that encoding")
	}
	for i := bytes.IndexByte(text, '\n'); i < len(text)-1; i += bytes.IndexByte(text[i:], '\n') {
		text[i] = '\r' // white space that is invalid within a string, as a newline is
	}
	s := scanner{text: text, i: skipBlanks(text, 0)}
	begin := Cursor{text, s.i}
	if s.value(0, memberFunc(member)) {
		if s.skipBlanks(); text[s.i] == '\n' {
			return begin, nil
		}
		s.fail("the end")
	}
	where := fmt.Sprintf("invalid JSON at byte %d, after %#q", s.i+1, text[max(0, s.i-30):s.i])
	if s.reason != "" {
		return Cursor{}, fmt.Errorf("%s: %s", where, s.reason)
	}
	return Cursor{}, fmt.Errorf("%s: expected %s", where, s.expect)
}

// memberFunc is called for each member of an object.
type memberFunc func(key []byte, value Cursor)

func (v memberFunc) member(s *scanner, start, _ int, _ bool, depth int) bool {
	key, value := Cursor{s.text, start - 1}, Cursor{s.text, s.i}
	if !s.value(depth, nil) {
		return false
	}
	if v != nil {
		v(key.Text(), value)
	}
	return true
}

// Peek returns the first byte of the value at the cursor, or 0 for the zero Cursor.
func (c *Cursor) Peek() byte {
	if c.text == nil {
		return 0
	}
	return c.text[c.i]
}

// Since returns the JSON text from an earlier position of the cursor up to its current one.
func (c *Cursor) Since(earlier Cursor) []byte { return c.text[earlier.i:c.i] }

// Enter moves the cursor past the opening bracket of an object or an array.
func (c *Cursor) Enter() { c.i++ }

// More moves the cursor to the next element or member. If there is none, it moves past the closing bracket and returns
// false.
func (c *Cursor) More() bool {
	switch c.i = skipBlanks(c.text, c.i); c.text[c.i] {
	case ']', '}':
		c.i++
		return false
	case ',':
		c.i = skipBlanks(c.text, c.i+1)
	}
	return true
}

// Key returns the key of a member, and goes to its value.
func (c *Cursor) Key() []byte {
	key := c.Text()
	c.i = skipBlanks(c.text, skipBlanks(c.text, c.i)+1)
	return key
}

// Text returns the value at the cursor, and moves the cursor past it. A string is returned without its quotes and with
// its escapes decoded, and any other value as its JSON text.
func (c *Cursor) Text() []byte {
	if c.text[c.i] != '"' {
		return c.Skip()
	}
	text := c.text[c.i+1 : plain(c.text, c.i+1)]
	if end := c.i + 1 + len(text); c.text[end] == '"' {
		c.i = end + 1
		return text
	}
	text = c.Skip()
	clean := make([]byte, len(text))
	return clean[:unescape(clean, text[1:len(text)-1])]
}

// Skip moves the cursor past the current value, and returns the value's JSON text.
func (c *Cursor) Skip() []byte {
	text, begin, i := c.text, c.i, c.i
	for depth := 0; i == begin || depth > 0; i++ {
		switch text[i] {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		case '"':
			for i = plain(text, i+1); text[i] != '"'; {
				i = plain(text, i+2)
			}
		default:
			for depth == 0 && text[i+1] > ' ' && text[i+1] != ',' && text[i+1] != ']' && text[i+1] != '}' {
				i++
			}
		}
	}
	c.i = i
	return text[begin:i]
}

// Member returns a cursor at the value of a key. It returns the zero Cursor if c is not at an object with that key.
func (c Cursor) Member(key string) Cursor {
	if c.Peek() == '{' {
		for c.Enter(); c.More(); c.Skip() {
			if string(c.Key()) == key {
				return c
			}
		}
	}
	return Cursor{}
}

// String returns the same text as Text, but does not move the cursor. It is empty for null and for the zero Cursor.
func (c Cursor) String() string {
	if c.Peek() == 0 || c.Peek() == 'n' {
		return ""
	}
	return string(c.Text())
}
