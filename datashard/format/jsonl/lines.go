package jsonl

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"regexp"
	"slices"
)

// IsMultiline reports whether a text does not have one object per line, but an array of objects, or
// objects with line breaks. head is its beginning.
func IsMultiline(head []byte) bool {
	text := bytes.TrimLeft(head, " \t\r\n")
	if inside, array := bytes.CutPrefix(text, []byte("[")); array {
		return bytes.HasPrefix(bytes.TrimLeft(inside, " \t\r\n"), []byte("{"))
	}
	first, rest, more := bytes.Cut(text, []byte("\n"))
	first, rest = bytes.TrimRight(first, " \t\r"), bytes.TrimLeft(rest, " \t\r\n")
	if !more || len(first) == 0 || first[0] != '{' || len(rest) == 0 {
		return false
	}
	open := first[len(first)-1] // the last byte shows whether the value continues on the next line
	return rest[0] == '"' && (open == '{' || open == ',')
}

// ByColumns reports whether text is a single object that maps each column's name to an object keyed by row numbers, as
// pandas writes by default. names are the fields of the text.
func ByColumns(text []byte, names []string) bool {
	return len(names) > 0 && bytes.IndexByte(bytes.TrimSpace(text), '\n') < 0 &&
		!slices.ContainsFunc(names, func(name string) bool { return !numbered.MatchString(name) })
}

var numbered = regexp.MustCompile(`\.[0-9]+$`)

// Lines copies the objects of a multiline text, and puts each on a line of its own. It does not validate them: Parse
// reports errors later, and its line numbers then count objects.
func Lines(to *bufio.Writer, from *bufio.Reader) error {
	depth, array, quoted, escaped := 0, 0, false, false // array is the nesting depth at which the objects begin
	for {
		c, err := from.ReadByte()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		between := depth == array && !quoted
		switch {
		case quoted:
			quoted, escaped = c != '"' || escaped, c == '\\' && !escaped
		case between && (c <= ' ' || c == ','):
			continue
		case depth == 0 && c == '[':
			depth, array = 1, 1
			continue
		case depth == 1 && array == 1 && c == ']':
			depth, array = 0, 0
			continue
		case c == '"':
			quoted = true
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			if depth--; depth == array {
				_ = to.WriteByte(c) // the next write returns the error too
				c = '\n'
			}
		case c == '\n' || c == '\r':
			c = ' '
		}
		if err := to.WriteByte(c); err != nil {
			return err
		}
	}
}
