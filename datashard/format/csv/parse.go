package csv

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"parley/internal/rows/table"
)

// Parser splits records into cells. The fields are set before its first use.
type Parser struct {
	Dialect
	Columns int   // cells that every record has, at least 1
	Want    []int // positions of the cells asked for, from 0: column i of a batch is cell Want[i]
	// Named says that the job names the columns, not a header, for messages.
	Named bool
	// Written says that the text was made of typed cells: NUL bytes are theirs, and rows
	// may be empty.
	Written bool
	// Skipped lists the lines of the last text that have commas but nothing else, by their numbers from 1.
	Skipped []int

	// block has the ends of the cells of records without quotes that are not yet
	// in the batch, column by column. To fill a column for many records is twice as fast as to fill a
	// row for many columns, which are far apart in memory; the block stays in the
	// first cache.
	block []uint32
	room  int // records that block has room for
	held  int // records that it has

	stops  []uint64         // a bit for each byte of the text: see findSeparators
	cells  []cellSpan       // of the record being processed, if it has quotes
	clean  []byte           // the text with cells whose doubled quotes are single, where there are such
	places table.RowOffsets // if nobody wants them
	text   parseState
}

// parseState is what Parse has found out about the current text.
type parseState struct {
	quote   int  // the position of the first one, or the length of the text
	cleaned bool // cells are in clean
	spaces  bool // there are spaces
	nul     bool // there are NUL bytes
	marks   bool // there are byte order marks
	invalid bool // there is invalid UTF-8
	suspect bool // one of these
}

var byteOrderMark = []byte("\xEF\xBB\xBF")

// Parse makes dst the batch of the records of text: whole records, each with its
// newline; only a quote that is never closed may reach to the end. It notes in at,
// which may be nil, where they begin. Lines with nothing but spaces and commas are no
// records, but with one column they are, and miss its cell.
//
// An empty cell without quotes is missing; "" is an empty text. Rows are bad with
// the codes "columns", "quote", "binary" and "utf8". The cells lie in text or in
// memory of the parser: they are valid until either changes. dst's memory is used
// again; a batch takes 9 bytes for a row and column beside the text.
func (p *Parser) Parse(dst *table.Batch, at *table.RowOffsets, text []byte) {
	mustEnd(text)
	p.begin(dst, text)
	if at == nil {
		at = &p.places
	}
	at.Reset()
	line, quote := 1, p.text.quote
	p.Skipped = p.Skipped[:0]
	for i := 0; i < len(text); {
		if first := text[i]; (first <= ' ' || first == p.Comma) && p.blank(text, i) {
			end := find(text, i, '\n')
			if bytes.IndexByte(text[i:end], p.Comma) >= 0 {
				p.Skipped = append(p.Skipped, line)
			}
			i, line = end+1, line+1
			continue
		}
		at.Add(i, line)
		if end := find(text, i, '\n'); end < quote {
			p.plain(dst, text, i, end, p.split(i, end))
			i, line = end+1, line+1
			continue
		}
		p.flush(dst, text)
		next := p.quoted(dst, text, i)
		line += bytes.Count(text[i:next], newline)
		i, quote = next, p.quote(text, next)
	}
	at.Total = line - 1
	p.flush(dst, text)
	if p.text.cleaned {
		text = p.clean
	}
	dst.End(text)
}

// quote returns where the next quote at or behind text[i] is that may have a meaning.
func (p *Parser) quote(text []byte, i int) int {
	if p.Quotes == Plain {
		return len(text)
	}
	return find(text, i, '"')
}

// blank reports whether the line at text[i] is no record, having nothing but spaces and
// commas.
func (p *Parser) blank(text []byte, i int) bool {
	if p.Columns == 1 {
		return false
	}
	comma := p.Comma
	if p.Written {
		comma = ' '
	}
	return blank(text, i, comma)
}

// begin makes room for as many rows as text has if none is bad; a short bad row
// may need more.
func (p *Parser) begin(dst *table.Batch, text []byte) {
	p.room, p.held = min(max(4096/(p.Columns+1), 8), 64)&^7, 0
	p.block = slices.Grow(p.block[:0], p.room*(p.Columns+1))[:p.room*(p.Columns+1)]
	p.cells = slices.Grow(p.cells[:0], p.Columns)[:p.Columns]
	if p.text = (parseState{quote: len(text)}); p.findSeparators(text) {
		p.text = parseState{
			quote:   p.quote(text, 0),
			spaces:  bytes.IndexByte(text, ' ') >= 0,
			nul:     bytes.IndexByte(text, 0) >= 0,
			marks:   bytes.Contains(text, byteOrderMark),
			invalid: !utf8.Valid(text),
		}
		p.text.suspect = p.text.nul || p.text.marks || p.text.invalid
	}
	dst.Begin(len(p.Want))
	dst.Reserve(min(bytes.Count(text, newline), len(text)/p.Columns))
}
