// Package csv reads and writes comma-separated (csv) and tab-separated (tsv) text, quoted as in RFC
// 4180. It also reads tables whose cells are separated by spaces. docs/formats/csv.md describes
// the formats.
//
// DetectLayout reads the header and infers the dialect. The main type is Parser, which splits
// records into the cells of a table.Batch. AppendCell writes a cell. datashard splits a file at
// record boundaries (CompleteLength), indexes the records (Parser.Rows), and parses them
// (Parser.Parse). Cells stay text here; other packages convert them to numbers.
//
// Programs quote cells in different ways. A Dialect says how a file does it, and DetectQuotes
// infers that.
//
// A malformed record ends where a well-formed one would. A quote opens only at the beginning of a
// cell, and a newline belongs to a cell only between an opening quote and its closing quote. Any
// other quote is an ordinary character.
//
// All functions are pure. Only one goroutine at a time may use a Parser.
package csv

import "bytes"

// quoteError says how the quotes of a cell are malformed.
type quoteError uint8

const (
	wellFormed quoteError = iota
	trailing              // text between the closing quote and the end of the cell
	unclosed
)

// A cellSpan is text[start:end] without its quotes. It ends before text[stop], a comma
// or a newline, or at the end of the text if it is unclosed.
type cellSpan struct {
	start, end, stop int
	quoted           bool
	escaped          bool // there are doubled quotes or backslashes between start and end
	fault            quoteError
}

// scan sets c to the cell that begins at text[i]. text must end in a newline.
func (c *cellSpan) scan(text []byte, i int, d Dialect) {
	if IsSpace(d.Comma) {
		c.scanSpaced(text, i, d)
		return
	}
	for text[i] == ' ' {
		i++
	}
	*c = cellSpan{start: i}
	if text[i] == '"' && d.Quotes != Plain {
		i = c.scanQuoted(text, d.Quotes)
		if c.fault == unclosed {
			return
		}
		for text[i] == ' ' {
			i++
		}
		if text[i] != d.Comma && !endsLine(text, i) {
			c.fault = trailing
		}
	}
	for text[i] != d.Comma && text[i] != '\n' {
		i++
	}
	c.stop = i
	if !c.quoted {
		if c.end = i; text[i] == '\n' && i > c.start && text[i-1] == '\r' {
			c.end--
		}
		c.start, c.end = trim(text, c.start, c.end)
	}
}

// scanQuoted finds the content of a cell whose opening quote is at c.start, and returns the index after its closing
// quote.
func (c *cellSpan) scanQuoted(text []byte, quotes Quotes) int {
	c.quoted = true
	c.start++
	if quotes == Backslash {
		c.end = c.closeBackslash(text)
	} else {
		c.end = c.close(text)
	}
	if c.end < 0 {
		c.end, c.stop = len(text), len(text)
		c.fault = unclosed
	}
	return c.end + 1
}

// trim returns the bounds of text[start:end] without its leading and trailing spaces.
func trim(text []byte, start, end int) (int, int) {
	for start < end && text[start] == ' ' {
		start++
	}
	for start < end && text[end-1] == ' ' {
		end--
	}
	return start, end
}

// close returns where the closing quote of a quoted cell is, or -1.
func (c *cellSpan) close(text []byte) int {
	for i := c.start; ; i += 2 {
		n := bytes.IndexByte(text[i:], '"')
		if n < 0 {
			return -1
		}
		if i += n; text[i+1] != '"' {
			return i
		}
		c.escaped = true
	}
}

// closeBackslash returns the index of the closing quote of a cell whose inner quotes are escaped by backslashes, or -1.
func (c *cellSpan) closeBackslash(text []byte) int {
	for i := c.start; ; {
		n := bytes.IndexByte(text[i:], '"')
		if n < 0 {
			return -1
		}
		before := text[i : i+n]
		slashes := len(before) - len(bytes.TrimRight(before, `\`))
		c.escaped = c.escaped || bytes.IndexByte(before, '\\') >= 0
		switch i += n; {
		case slashes%2 == 1:
			i++
		case text[i+1] == '"':
			c.escaped = true
			i += 2
		default:
			return i
		}
	}
}

// skip returns the index of the record after the one at text[i]. whole is false if this record has an unclosed quote.
func skip(text []byte, i int, d Dialect) (next int, whole bool) {
	if d.isComment(text, i) {
		return find(text, i, '\n') + 1, true
	}
	for c := new(cellSpan); ; i = c.stop + 1 {
		switch c.scan(text, i, d); {
		case c.fault == unclosed:
			return len(text), false
		case text[c.stop] == '\n':
			return c.stop + 1, true
		}
	}
}

// find returns the index of the first byte c from text[i] on, or len(text).
func find(text []byte, i int, c byte) int {
	if n := bytes.IndexByte(text[i:], c); n >= 0 {
		return i + n
	}
	return len(text)
}

// blank reports whether the line at text[i] has nothing but spaces and commas.
func blank(text []byte, i int, comma byte) bool {
	if comma == Blanks {
		comma = '\t'
	}
	for text[i] == ' ' || text[i] == comma {
		i++
	}
	return endsLine(text, i)
}

// endsLine reports whether a line ends at text[i].
func endsLine(text []byte, i int) bool {
	return text[i] == '\n' || text[i] == '\r' && text[i+1] == '\n'
}

// mustEnd panics unless text consists of whole lines, since the loops of this package rely on a final newline to stop.
func mustEnd(text []byte) {
	if len(text) > 0 && text[len(text)-1] != '\n' {
		panic("csv: text does not end in a newline")
	}
}
