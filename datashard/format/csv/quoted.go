package csv

import "parley/internal/rows/table"

// byCells adds the record at text[i], which has quotes or runs of blanks, and returns where the next one begins.
func (p *Parser) byCells(dst *table.Batch, text []byte, i int, d Dialect) int {
	reserve(dst, dst.Rows+1)
	begin, count, faulty, what := i, 0, 0, wellFormed
	for more := new(cellSpan); ; i++ {
		c := more // a cell beyond the expected number of columns
		if count < p.Columns {
			c = &p.cells[count]
		}
		c.scan(text, i, d)
		if count++; c.fault != wellFormed && what == wellFormed {
			faulty, what = count, c.fault
		}
		if i = c.stop; i == len(text) || text[i] == '\n' {
			break
		}
	}
	next := min(i+1, len(text))
	switch {
	case what != wellFormed:
		p.reject(dst, text[begin:next], "quote", wrongQuote(faulty, what))
	case count != p.Columns:
		p.reject(dst, text[begin:next], "columns", p.wrongColumns(count))
	default:
		row := dst.Rows
		for w, c := range p.Want {
			column, cell := &dst.Columns[w], &p.cells[c]
			if cell.escaped {
				cell.end = p.unescape(text, cell.start, cell.end)
			}
			column.Start[row], column.End[row] = uint32(cell.start), uint32(cell.end)
			column.Missing[row] = cell.start == cell.end && !cell.quoted
		}
		p.accept(dst, text, text[begin:next])
	}
	return next
}

// unescape decodes the escaped quotes of the cell text[start:end] into a copy of the text, at the same start, and
// returns the cell's new end.
func (p *Parser) unescape(text []byte, start, end int) int {
	if !p.text.cleaned {
		p.clean, p.text.cleaned = append(p.clean[:0], text...), true
	}
	return start + unescape(p.clean[start:], text[start:end], p.Quotes)
}

// unescape writes the content of a quoted cell to dst with its escaped quotes decoded, and returns its length.
func unescape(dst, cell []byte, quotes Quotes) int {
	to := 0
	for from := 0; from < len(cell); to++ {
		c := cell[from]
		if from+1 < len(cell) && (c == '"' || c == '\\' && quotes == Backslash) {
			if next := cell[from+1]; next == '"' || next == c {
				from, c = from+1, next
			}
		}
		dst[to] = c
		from++
	}
	return to
}
