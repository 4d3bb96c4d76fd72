// Package jsonl reads and writes JSON Lines: text with one JSON object per line.
// docs/formats/jsonl.md describes the format.
//
// The main type is Parser. It extracts the requested fields into the columns of a table.Batch. It
// validates the whole line, but builds no values. A Schema infers the fields of a text.
// AppendString and AppendName write the members of an object. datashard calls this package with
// complete lines. Cells stay text here; other packages convert them to numbers.
//
// A field is named by its key. A nested field is named by the path of keys to it, joined by dots:
// "user.age" is age in the object user. If the line itself has a key "user.age", that key takes
// precedence. Array elements are named by their index: "scores.0". Keys with a dot in nested
// objects cannot be named.
//
// All functions are pure. Only one goroutine at a time may use a Parser.
package jsonl

import (
	"bytes"

	"parley/internal/rows/table"
)

// Rows replaces the content of at with the offsets of the non-blank lines of text, which are the rows that Parse would
// return. text must consist of whole lines, each with its newline.
func Rows(at *table.RowOffsets, text []byte) {
	mustEnd(text)
	at.Reset()
	for i := 0; i < len(text); {
		at.Total++
		begin := i
		if i = skipBlanks(text, i); text[i] != '\n' {
			at.Add(begin, at.Total)
		}
		i += bytes.IndexByte(text[i:], '\n') + 1
	}
}

// skipBlanks returns the index of the first byte from text[i] on that is not white space. It stops at a newline.
func skipBlanks(text []byte, i int) int {
	for text[i] == ' ' || text[i] == '\t' || text[i] == '\r' {
		i++
	}
	return i
}

// mustEnd panics unless text consists of whole lines, since the loops of this package rely on a final newline to stop.
func mustEnd(text []byte) {
	if len(text) > 0 && text[len(text)-1] != '\n' {
		panic("jsonl: text does not end in a newline")
	}
}
