package jsonl

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf8"

	"parley/internal/rows/table"
)

// Parser extracts fields into columns.
type Parser struct {
	Want []string // names of fields: column i of a batch is field Want[i]
	// MarksPlain makes Parse mark the cells that are not JSON strings, in table.Column.Plain.
	MarksPlain bool
	// Arrays lets Want name the elements of arrays: "a.0" is the first element of a.
	Arrays bool
	// Vectors has the lengths of vectors. A row is bad if it has another, and some element is wanted. A vector may
	// also be a string, as cell.AppendVector reads it.
	Vectors map[string]int
	// Tags, unless it is nil, reports whether a field may be an array of tags. Its cell is then the text of the array.
	Tags func(name string) bool
	// Lists is like Tags, but the strings of such an array keep their escapes, so that the cell is valid JSON.
	Lists func(name string) bool
	// AnyCase, unless it is nil, reports whether a line that lacks a field may have it under a name that table.Fold
	// makes the same.
	AnyCase func(name string) bool

	built     []string // the value of Want from which the tree at root was built
	root      *pathNode
	line      uint64      // counts the lines, so that a node can tell whether it has occurred in this one
	cells     []valueSpan // the value of each requested field in the current line
	twice     *pathNode   // a field that the line has more than once
	badLength string      // why a vector of the line is malformed or has the wrong length, or ""
	respelled int         // how many of the keys that lead to the current value are spelled otherwise than requested

	scan    scanner
	key     []byte // a key without its escapes
	clean   []byte // a copy of the text with decoded escapes, made only if a cell has some
	cleaned bool
	places  table.RowOffsets // scratch space for the rows' offsets, if the caller passes none
	invalid bool             // the text being processed is not all UTF-8
}

// valueSpan locates the value of a requested field in the current line.
type valueSpan struct {
	start, end int // in the text
	kind       valueKind
	whole      bool // a single key spelled the field's whole name, dots included
	spelling   keySpelling
}

// keySpelling says how a line spells the name of a requested field.
type keySpelling uint8

const (
	unspelled keySpelling = iota
	exact
	otherCase
	ambiguous // the line has several other spellings, and not the exact one
)

// valueKind is the JSON type of a field's value, as far as the parser cares.
type valueKind uint8

const (
	none    valueKind = iota // absent or null
	simple                   // text[start:end]
	escaped                  // text[start:end], with escapes
	object
	array
)

// Parse fills dst with a row for each non-blank line of text, which must consist of whole lines, each with its newline.
// It stores the offsets of the rows in at, which may be nil.
//
// The cell of a string has its decoded content. Numbers, true and false keep their JSON text. A field that is null or
// absent is missing. A row is marked as bad with the code "json" or "utf8" if any part of its line is malformed, "type"
// if a requested field is an object or array, and "duplicate" if one occurs twice or is ambiguous.
//
// The cells point into text or into the parser's memory, and are valid until either changes. dst's memory is reused. A
// batch takes 9 bytes per cell in addition to the text.
func (p *Parser) Parse(dst *table.Batch, at *table.RowOffsets, text []byte) {
	mustEnd(text)
	if p.root == nil || !slices.Equal(p.built, p.Want) {
		p.build()
	}
	if at == nil {
		at = &p.places
	}
	at.Reset()
	dst.Begin(len(p.Want))
	p.cleaned, p.invalid = false, !utf8.Valid(text)
	for i := 0; i < len(text); {
		at.Total++
		begin := i
		if i = skipBlanks(text, i); text[i] == '\n' {
			i++
			continue
		}
		at.Add(begin, at.Total)
		i = p.row(dst, text, begin, i)
	}
	if p.cleaned {
		text = p.clean
	}
	dst.End(text)
	if p.MarksPlain {
		markPlain(dst, text)
	}
}

// markPlain marks the cells that are not JSON strings, which it recognizes by the lack of an opening quote.
func markPlain(b *table.Batch, text []byte) {
	for i := range b.Columns {
		c := &b.Columns[i]
		c.Plain = c.Plain[:0]
		for _, start := range c.Start {
			c.Plain = append(c.Plain, start > 0 && text[start-1] != '"')
		}
	}
}

// row parses the line that begins at text[begin] into dst, and returns the index of the next line. text[i] is the
// line's first non-blank byte.
func (p *Parser) row(dst *table.Batch, text []byte, begin, i int) int {
	if len(dst.Columns) > 0 && dst.Rows == len(dst.Columns[0].Start) {
		dst.Reserve(2*dst.Rows + 64)
	}
	p.line++
	clear(p.cells)
	p.twice, p.badLength, p.scan = nil, "", scanner{text: text, i: i}
	ok := p.scan.line(p.root)
	next := p.scan.i + bytes.IndexByte(text[p.scan.i:], '\n') + 1
	code, reason := "", ""
	switch line := text[begin : next-1]; {
	case p.invalid && !utf8.Valid(line):
		code, reason = "utf8", notUTF8(line)
	case !ok:
		code, reason = "json", p.scan.explain(begin)
	case p.twice != nil:
		code, reason = "duplicate", fmt.Sprintf("field %s occurs twice: remove one", table.Quote(p.twice.name))
	case p.badLength != "":
		code, reason = table.BadLength, p.badLength
	default:
		code, reason = p.wrongField()
	}
	if code != "" {
		dst.Reject(code, reason)
		return next
	}
	for w := range p.cells {
		p.fill(&dst.Columns[w], dst.Rows, &p.cells[w])
	}
	dst.Rows++
	return next
}

// line consumes a line, which must be one object, and passes its members to m.
func (s *scanner) line(m memberHandler) bool {
	if s.text[s.i] != '{' {
		return s.fail("{")
	}
	if !s.value(0, m) {
		return false
	}
	s.skipBlanks()
	return s.text[s.i] == '\n' || s.fail("the end of the line")
}

// copyText makes the cells point into p.clean, which may be changed and extended.
func (p *Parser) copyText() {
	if !p.cleaned {
		p.clean, p.cleaned = append(p.clean[:0], p.scan.text...), true
	}
}

// fill sets a cell of a column.
func (p *Parser) fill(column *table.Column, row int, c *valueSpan) {
	if c.kind == escaped {
		p.copyText()
		c.end = c.start + unescape(p.clean[c.start:c.end], p.scan.text[c.start:c.end])
	}
	column.Start[row], column.End[row], column.Missing[row] = uint32(c.start), uint32(c.end), c.kind == none
}
