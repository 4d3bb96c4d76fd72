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
	// Named says that the column names come from the job instead of a header. It only changes error messages.
	Named bool
	// Header is Layout.Header. The lines that repeat it are no rows, or bad rows if RejectsRepeats is set.
	Header         *HeaderPattern
	RejectsRepeats bool
	// Repeats is what the last call of Rows has found.
	Repeats Repeats

	// block buffers the end positions of the cells of unquoted records, column by column, until flush moves them to the
	// batch. Filling one column for many records is twice as fast as filling one row for many columns, which are far
	// apart in memory. The block fits the L1 cache.
	block []uint32
	room  int // the capacity of block, in records
	held  int // the number of records in block

	stops  []uint64         // a bit for each byte of the text: see findSeparators
	cells  []cellSpan       // the cells of the current record, if it has quotes
	clean  []byte           // a copy of the text with unescaped quotes, made only if a cell has some
	places table.RowOffsets // scratch space for the rows' offsets, if the caller passes none
	text   parseState

	repeats *repeatFinder // nil without a Header
}

// parseState is what Parse has found out about the current text.
type parseState struct {
	quote   int  // the index of the first quote, or the length of the text
	cleaned bool // the cells point into Parser.clean instead of the text
	spaces  bool // there are spaces
	nul     bool // there are NUL bytes
	marks   bool // there are byte order marks
	invalid bool // there is invalid UTF-8
	suspect bool // the text has bytes for which each record must be checked
}

var byteOrderMark = []byte("\xEF\xBB\xBF")

// Parse fills dst with a row for each record of text. Each record must end in a newline, except that an unclosed quote
// may run to the end of the text. Parse stores the offsets of the rows in at, which may be nil. Lines of only spaces
// and commas are skipped, unless there is a single column, whose cell is then missing, or EmptyRows is set.
//
// An empty cell without quotes is missing; "" is an empty string. Malformed rows are marked as bad with the codes
// "columns", "quote", "binary" and "utf8", and a header in another order with "header".
//
// The cells point into text or into the parser's memory, and are valid until either changes. dst's memory is reused. A
// batch takes 9 bytes per cell in addition to the text.
func (p *Parser) Parse(dst *table.Batch, at *table.RowOffsets, text []byte) {
	mustEnd(text)
	p.begin(dst, text)
	if at == nil {
		at = &p.places
	}
	at.Reset()
	line, quote := 1, p.text.quote
	p.findRepeats()
	for i := 0; i < len(text); {
		if p.isComment(text, i) {
			i, line = find(text, i, '\n')+1, line+1
			continue
		}
		if first := text[i]; (first <= ' ' || first == p.Comma) && p.blank(text, i) {
			i, line = find(text, i, '\n')+1, line+1
			continue
		}
		end := find(text, i, '\n')
		if repeat := p.repeatIn(text[i : end+1]); repeat != noRepeat {
			if repeat == otherOrder || p.RejectsRepeats {
				at.Add(i, line)
				p.flush(dst, text)
				reserve(dst, dst.Rows+1)
				dst.Reject("header", WhyReordered)
			}
			i, line = end+1, line+1
			continue
		}
		at.Add(i, line)
		if quote < i {
			quote = p.quote(text, i)
		}
		if end < quote && p.Comma != Blanks {
			p.plain(dst, text, i, end, p.split(i, end))
			i, line = end+1, line+1
			continue
		}
		p.flush(dst, text)
		next := p.byCells(dst, text, i, p.Dialect)
		line += bytes.Count(text[i:next], newline)
		i = next
	}
	at.Total = line - 1
	p.flush(dst, text)
	if p.text.cleaned {
		text = p.clean
	}
	dst.End(text)
}

// quote returns the index of the next quote from text[i] on, or len(text) if there is none or the dialect has no
// quoting.
func (p *Parser) quote(text []byte, i int) int {
	if p.Quotes == Plain {
		return len(text)
	}
	return find(text, i, '"')
}

// blank reports whether the line at text[i] is skipped because it has only spaces and commas.
func (p *Parser) blank(text []byte, i int) bool {
	if p.Columns == 1 || !blank(text, i, p.Comma) {
		return false
	}
	if !p.EmptyRows || p.Comma == Blanks {
		return true
	}
	separators := bytes.Count(text[i:find(text, i, '\n')], []byte{p.Comma})
	return separators == 0 || p.Comma == ' ' && separators != p.Columns-1
}

// begin sizes dst for the most valid rows that text can hold. Bad rows can be shorter, so they may need more room
// later.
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
