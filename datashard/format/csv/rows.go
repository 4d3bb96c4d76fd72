package csv

import (
	"bytes"

	"parley/internal/rows/table"
)

// CompleteLength returns the length of the whole records that text begins with, each with
// its newline; text begins at a record. 0 means that the first one does not end
// within text.
func CompleteLength(text []byte, d Dialect) int {
	end := bytes.LastIndexByte(text, '\n') + 1
	if d.Quotes == Plain {
		return end
	}
	text = text[:end]
	for quote := find(text, 0, '"'); quote < len(text); quote = find(text, quote, '"') {
		begin := bytes.LastIndexByte(text[:quote], '\n') + 1
		next, whole := skip(text, begin, d)
		if !whole {
			return begin
		}
		quote = next
	}
	return end
}

// Rows replaces the content of at with the offsets of the rows that Parse would return for text, without parsing them.
func (p *Parser) Rows(at *table.RowOffsets, text []byte) {
	mustEnd(text)
	at.Reset()
	p.Repeats = Repeats{}
	p.findRepeats()
	line, quote := 1, p.quote(text, 0)
	for i := 0; i < len(text); {
		next, lines := find(text, i, '\n')+1, 1
		repeat := p.repeatIn(text[i:next])
		if next > quote {
			next, _ = skip(text, i, p.Dialect)
			lines = bytes.Count(text[i:next], newline)
			quote = p.quote(text, next)
		}
		p.Repeats.note(repeat, line)
		first := text[i]
		if repeat != sameOrder && (first > '#' && first != p.Comma || !p.blank(text, i) && !p.isComment(text, i)) {
			at.Add(i, line)
		}
		i, line = next, line+lines
	}
	at.Total = line - 1
}

var newline = []byte{'\n'}
