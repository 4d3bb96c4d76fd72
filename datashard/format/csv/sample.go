package csv

import (
	"slices"
	"strconv"

	"parley/internal/param"
)

// sampledCell is a cell of a sampled row.
type sampledCell struct {
	text   []byte
	quoted bool
}

// sampledRow is one of the first rows of a file.
type sampledRow []sampledCell

// headSample is the first rows of a file, without malformed ones. The layout is inferred from it.
type headSample []sampledRow

// sampleRows is the number of rows from which the layout is inferred.
const sampleRows = 1000

// sample returns up to limit rows of text. If it is cut, the last one is left out.
func sample(text []byte, d Dialect, cut bool, limit int) (all headSample) {
	if cut {
		text = text[:CompleteLength(text[:max(0, len(text)-1)], d)]
	}
	for i := 0; i < len(text) && len(all) < limit; {
		if blank(text, i, d.Comma) || d.isComment(text, i) {
			i = find(text, i, '\n') + 1
			continue
		}
		var cells sampledRow
		whole := true
		for c := new(cellSpan); ; i++ {
			c.scan(text, i, d)
			cells, whole = append(cells, sampledCell{text[c.start:c.end], c.quoted}), whole && c.fault == wellFormed
			if i = c.stop; i == len(text) || text[i] == '\n' {
				break
			}
		}
		if i++; whole {
			all = append(all, cells)
		}
	}
	return all
}

// width returns the number of cells per row. That is names, the number of cells in the header, unless no sampled row
// has that many and 90% of them agree on another number.
func (r headSample) width(names int) int {
	count := map[int]int{}
	for _, row := range r {
		count[len(row)]++
	}
	for n, times := range count {
		if count[names] == 0 && times > 1 && 10*times >= 9*len(r) {
			return n
		}
	}
	return names
}

// usualWidth returns the most frequent number of cells in a row, or 0 without rows.
func (r headSample) usualWidth() (width int) {
	count := map[int]int{}
	for _, row := range r {
		if count[len(row)]++; count[len(row)] > count[width] {
			width = len(row)
		}
	}
	return width
}

// empty reports that no row has anything in the cells from the i-th on.
func (r headSample) empty(i int) bool {
	for _, row := range r {
		for _, c := range row[min(i, len(row)):] {
			if len(c.text) > 0 {
				return false
			}
		}
	}
	return true
}

// blank reports that no row has anything in column i.
func (r headSample) blank(i int) bool {
	return !slices.ContainsFunc(r, func(row sampledRow) bool { return i < len(row) && len(row[i].text) > 0 })
}

// distinct reports whether all rows have different values in column i.
func (r headSample) distinct(i int) bool {
	seen := make(map[string]bool, len(r))
	for _, row := range r {
		if i < len(row) {
			seen[string(row[i].text)] = true
		}
	}
	return len(seen) == len(r)
}

// align matches the header's names with the cells of the rows. It returns a name for each cell, which is empty if the
// cell is not read.
func (r headSample) align(names []string, comma byte) ([]string, error) {
	width := r.width(len(names))
	switch {
	case width > len(names) && r.empty(len(names)):
		names = append(names, make([]string, width-len(names))...)
	case width == len(names)+1 && r.named(comma):
		names = append([]string{""}, names...)
	case width > len(names):
		return nil, param.Errorf(param.Invalid, "the rows have %d cells and the header has %d: if the first line is a title, delete it; if the first cells are row names, give their column a name; if commas are part of numbers or text, quote these cells", width, len(names))
	}
	for len(names) > width && names[len(names)-1] == "" {
		names = names[:len(names)-1]
	}
	index := true // whether the leading columns hold row names
	for i, name := range names {
		if index = index && name == ""; name == "" && !index && !r.blank(i) || index && i == len(names)-1 {
			return nil, noName(i)
		}
	}
	return names, nil
}

// named reports whether the first cell of each row is clearly a row name, which R either quotes or numbers. In a
// comma-separated file, any other extra cell might be part of a number with a decimal comma.
func (r headSample) named(comma byte) bool {
	quoted, counted, plain, seen := true, true, false, map[string]bool{}
	for i, row := range r {
		first, err := strconv.Atoi(string(row[0].text))
		begin, _ := strconv.Atoi(string(r[0][0].text))
		counted = counted && err == nil && begin <= 1 && first == begin+i
		quoted, seen[string(row[0].text)] = quoted && row[0].quoted, true
		for _, c := range row[1:] {
			plain = plain || !c.quoted && len(c.text) > 0
		}
	}
	return len(r) > 1 && (comma != ',' && len(seen) == len(r) || counted || quoted && plain)
}
