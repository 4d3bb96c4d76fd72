package table

import (
	"slices"

	"parley/internal/linalg/buffer"
)

// Clear removes the cells of a plain column, and keeps its memory.
func (c *Column) Clear() {
	c.Text, c.Start, c.End = c.Text[:0], c.Start[:0], c.End[:0]
	c.Numbers, c.Times, c.Missing = c.Numbers[:0], c.Times[:0], c.Missing[:0]
}

// AddNumber appends a cell to a Number column.
func (c *Column) AddNumber(x float64) {
	c.Numbers = append(c.Numbers, x)
	c.Missing = append(c.Missing, false)
}

// AddTime appends a cell to a Time column.
func (c *Column) AddTime(t int64) {
	c.Times = append(c.Times, t)
	c.Missing = append(c.Missing, false)
}

// AddText appends a copy of a cell to a Text column.
func (c *Column) AddText(text []byte) {
	c.Start = append(c.Start, uint32(len(c.Text)))
	c.Text = append(c.Text, text...)
	c.End = append(c.End, uint32(len(c.Text)))
	c.Missing = append(c.Missing, false)
}

// AddMissing appends a missing cell to a column of any kind.
func (c *Column) AddMissing() {
	switch c.Kind {
	case Number:
		c.AddNumber(0)
	case Time:
		c.AddTime(0)
	default:
		c.AddText(nil)
	}
	c.Missing[len(c.Missing)-1] = true
}

// Rewrite makes a plain column a Text column in new memory. text appends each cell that is not missing, and may read
// the old cells.
func (c *Column) Rewrite(rows int, text func(dst []byte, row int) []byte) {
	out := Column{Missing: c.Missing, Zone: c.Zone, Start: make([]uint32, rows), End: make([]uint32, rows)}
	for row := range rows {
		out.Start[row] = uint32(len(out.Text))
		if !c.IsMissing(row) {
			out.Text = text(out.Text, row)
		}
		out.End[row] = uint32(len(out.Text))
	}
	*c = out
}

// Compact returns a copy of the first rows of a plain column, in as little memory as possible. The copy shares nothing
// with c, and must not be changed.
func (c *Column) Compact(rows int) Column {
	flags := func(set []bool) []bool {
		if !slices.Contains(set, true) {
			return nil
		}
		return slices.Clone(set[:rows])
	}
	out := Column{Kind: c.Kind, Zone: c.Zone, Missing: flags(c.Missing)}
	if len(c.Plain) > 0 { // even if all are false, since that tells the strings of JSON from those of other formats
		out.Plain = slices.Clone(c.Plain[:rows])
	}
	switch c.Kind {
	case Number:
		out.Numbers = slices.Clone(c.Numbers[:rows])
	case Time:
		out.Times = slices.Clone(c.Times[:rows])
	default:
		offsets := make([]uint32, rows+1)
		for row := range rows {
			offsets[row+1] = offsets[row]
			if !c.IsMissing(row) {
				offsets[row+1] += uint32(len(c.Cell(row)))
			}
		}
		out.Start, out.End = offsets[:rows], offsets[1:]
		out.Text = make([]byte, offsets[rows])
		for row := range rows {
			if !c.IsMissing(row) {
				copy(out.Cell(row), c.Cell(row))
			}
		}
	}
	return out
}

// Constant returns a Text column with the same cell in all rows.
func Constant(text string, rows int) Column {
	return Column{Text: []byte(text), Start: make([]uint32, rows), End: slices.Repeat([]uint32{uint32(len(text))}, rows)}
}

// AllMissing returns a Text column without values.
func AllMissing(rows int) Column {
	return Column{Start: make([]uint32, rows), End: make([]uint32, rows), Missing: slices.Repeat([]bool{true}, rows)}
}

// FirstColumns returns the positions 0 to n-1.
func FirstColumns(n int) []int {
	return buffer.Sequence[int](n)
}
