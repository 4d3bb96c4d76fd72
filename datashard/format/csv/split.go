package csv

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"parley/internal/rows/table"
)

const (
	lows = 0x0101010101010101
	most = 0x7F7F7F7F7F7F7F7F
)

// equal compares word and pattern byte by byte, and returns a word with the highest bit set in each byte that is equal.
// The shorter formula (x-lows)&^x&highs would be right only for the lowest such byte.
func equal(word, pattern uint64) uint64 {
	x := word ^ pattern
	return ^((x&most + most) | x | most)
}

// load returns the eight bytes at text[i] as a word, padded with newlines beyond the end of the text.
func load(text []byte, i int) uint64 {
	if i+8 <= len(text) {
		return binary.LittleEndian.Uint64(text[i:])
	}
	last := [8]byte{'\n', '\n', '\n', '\n', '\n', '\n', '\n', '\n'}
	copy(last[:], text[i:])
	return binary.LittleEndian.Uint64(last[:])
}

// findSeparators sets a bit in p.stops for each separator and newline of a text. It also reports whether
// the text may have a space, a quote, a NUL byte or anything but ASCII.
func (p *Parser) findSeparators(text []byte) (unusual bool) {
	words := (len(text) + 63) / 64
	p.stops = slices.Grow(p.stops[:0], words)[:words]
	w, unusual := findSeparatorsWide(p.stops, text, p.Comma)
	var odd uint64
	for ; w < words; w++ {
		stops := uint64(0)
		for i := range 8 {
			word := load(text, min(64*w+8*i, len(text)))
			stops |= (equal(word, lows*uint64(p.Comma)) | equal(word, lows*'\n')) * 0x0002040810204081 >> 56 << (8 * i) // a bit for each byte
			odd |= word | equal(word&^(lows*(' '|'"')), 0)                                                              // one test finds space, quote and NUL; it also matches the byte 2, which is harmless
		}
		p.stops[w] = stops
	}
	return unusual || odd&^most != 0
}

// split notes the ends of the cells of the record text[i:end], which has no quotes and is followed
// by its newline, and returns their number.
func (p *Parser) split(i, end int) (cells int) {
	ends, room, at := p.block[p.held:], p.room, 0
	ends[0] = uint32(i - 1)
	mask := ^uint64(0) << (i & 63)
	for base := i &^ 63; base <= end; base, mask = base+64, ^uint64(0) {
		if end-base < 64 {
			mask &= 2<<(end&63) - 1
		}
		for stops := p.stops[base>>6] & mask; stops != 0; stops &= stops - 1 {
			if at += room; uint(at) < uint(len(ends)) {
				ends[at] = uint32(base + bits.TrailingZeros64(stops))
			}
		}
	}
	return at / room
}

// plain adds the record text[i:end] without quotes, whose cells split has found.
func (p *Parser) plain(dst *table.Batch, text []byte, i, end, cells int) {
	if cells != p.Columns {
		p.flush(dst, text)
		if p.Comma == ' ' { // numbers of a fixed width may need their first padding late in a file
			p.byCells(dst, text, i, Dialect{Comma: Blanks})
		} else {
			p.reject(dst, text[i:end], "columns", p.wrongColumns(cells))
		}
		return
	}
	if end > i && text[end-1] == '\r' { // if the last cell were empty, this would be a comma
		p.block[cells*p.room+p.held]--
	}
	if p.held++; p.held == p.room || p.text.suspect {
		p.flush(dst, text)
	}
}

// ends returns where the cells before cell k end, for the records in block. So cell k of a record is
// between ends(k)+1 and ends(k+1).
func (p *Parser) ends(k int) []uint32 { return p.block[k*p.room:][:p.held] }

// flush moves the records in p.block to the batch. If the text is suspect, the block holds one record at a time, so
// that each can be checked.
func (p *Parser) flush(dst *table.Batch, text []byte) {
	if p.held == 0 {
		return
	}
	first, last := dst.Rows, dst.Rows+p.held
	reserve(dst, last)
	for w, c := range p.Want {
		column := &dst.Columns[w]
		fillCells(column.Start[first:last], column.End[first:last], column.Missing[first:last], p.ends(c), p.ends(c+1))
		if p.text.spaces {
			trimCells(column, first, last, text)
		}
	}
	if p.text.suspect {
		p.accept(dst, text, text[p.ends(0)[0]+1:p.ends(p.Columns)[0]])
	} else {
		dst.Rows = last
	}
	p.held = 0
}

// fillCells sets cells from the positions of the separators before and after them.
func fillCells(starts, ends []uint32, missing []bool, before, after []uint32) {
	for row := fillCellsWide(starts, ends, missing, before, after); row < len(starts); row++ {
		start, end := before[row]+1, after[row]
		starts[row], ends[row], missing[row] = start, end, start == end
	}
}

// trimCells takes the spaces off the cells [first, last) of a column.
func trimCells(c *table.Column, first, last int, text []byte) {
	ends := c.End[first:last]
	for row, start := range c.Start[first:last] {
		if end := ends[row]; start < end && (text[start] == ' ' || text[end-1] == ' ') {
			s, e := trim(text, int(start), int(end))
			c.Start[first+row], ends[row], c.Missing[first+row] = uint32(s), uint32(e), s == e
		}
	}
}

// reserve grows dst to hold the given number of rows, since Parser.begin has not counted bad rows.
func reserve(dst *table.Batch, rows int) {
	if len(dst.Columns) > 0 && rows > len(dst.Columns[0].Start) {
		dst.Reserve(2 * rows)
	}
}
