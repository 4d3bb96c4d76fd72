package csv

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"parley/internal/parse/charset"
	"parley/internal/report/display"
	"parley/internal/rows/table"
)

// accept completes the row whose cells have been filled in, or marks it as bad if it is binary or wrongly encoded.
func (p *Parser) accept(dst *table.Batch, text, record []byte) {
	if p.text.suspect {
		code, reason := p.wrongBytes(record)
		if code == "" && p.text.invalid {
			code, reason = p.wrongCell(dst, text)
		}
		if code != "" {
			dst.Reject(code, reason)
			return
		}
	}
	dst.Rows++
}

// reject adds a bad row with an error code and a reason. If the record is binary data, it reports that instead, as the
// more likely cause.
func (p *Parser) reject(dst *table.Batch, record []byte, code, reason string) {
	if binary, why := p.wrongBytes(record); binary != "" {
		code, reason = binary, why
	}
	reserve(dst, dst.Rows+1)
	dst.Reject(code, reason)
}

// wrongBytes returns what is wrong with a record as a whole, or "".
func (p *Parser) wrongBytes(record []byte) (code, reason string) {
	switch {
	case p.text.nul && bytes.IndexByte(record, 0) >= 0:
		return "binary", "has a NUL byte, so it is binary data or UTF-16: " + charset.AdviceForNUL
	case p.text.marks && bytes.HasPrefix(record, byteOrderMark):
		return "binary", "begins with a byte order mark: remove it, as one is only allowed at the start of a file"
	}
	return "", ""
}

// wrongCell returns what is wrong with the encoding of the row that is being added, or "". With Latin, it converts
// such cells to UTF-8, and stores them after the end of the text.
func (p *Parser) wrongCell(dst *table.Batch, text []byte) (code, reason string) {
	if p.text.cleaned {
		text = p.clean
	}
	for w, c := range p.Want {
		column := &dst.Columns[w]
		start, end := &column.Start[dst.Rows], &column.End[dst.Rows]
		if utf8.Valid(text[*start:*end]) {
			continue
		}
		if !p.Latin {
			return "utf8", fmt.Sprintf("cell %d is not UTF-8: %s", c+1, charset.ShortAdvice)
		}
		if !p.text.cleaned {
			p.clean, p.text.cleaned = append(p.clean[:0], text...), true
		}
		begin := len(p.clean)
		p.clean = charset.AppendMixed(p.clean, text[*start:*end])
		*start, *end, text = uint32(begin), uint32(len(p.clean)), p.clean
	}
	return "", ""
}

func (p *Parser) wrongColumns(cells int) string {
	found := display.Plural(cells, "cell")
	if p.Named {
		return fmt.Sprintf("has %s, but %d columns are named: correct the row or the names", found, p.Columns)
	}
	return fmt.Sprintf("has %s, the header has %d: correct the row", found, p.Columns)
}

// wrongQuote says what is wrong with the quotes of a cell, counted from 1.
func wrongQuote(cell int, what quoteError) string {
	if what == trailing {
		return fmt.Sprintf("cell %d continues after its closing quote: double the quotes inside it", cell)
	}
	return fmt.Sprintf("cell %d has a quote that is never closed: close it", cell)
}
