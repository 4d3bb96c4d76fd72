package table

import "parley/internal/linalg/buffer"

// Select sets b to some rows of src, whose numbers must ascend. b reuses its memory, and shares texts and dictionaries
// with src, so it is valid only as long as src is.
func (b *Batch) Select(src *Batch, rows []int) {
	b.Rows, b.Bad = len(rows), b.Bad[:0]
	if len(b.Columns) != len(src.Columns) {
		b.Columns = make([]Column, len(src.Columns))
	}
	for i := range src.Columns {
		b.Columns[i].Select(&src.Columns[i], rows)
	}
	for i := 0; i < len(rows) && len(src.Bad) > 0; i++ {
		if at := src.Bad.find(rows[i]); at < len(src.Bad) && src.Bad[at].Row == rows[i] {
			b.Bad = append(b.Bad, BadRow{i, src.Bad[at].Code, src.Bad[at].Reason})
		}
	}
}

// Select sets c to the cells of some rows of src, whose numbers must ascend. c may be src itself.
func (c *Column) Select(src *Column, rows []int) {
	c.Kind, c.Zone, c.Text, c.Values = src.Kind, src.Zone, src.Text, src.Values
	c.Declared = src.Declared
	isCoded := src.Codes != nil
	c.Codes = pick(c.Codes, src.Codes, rows)
	switch {
	case isCoded:
		return
	case src.Kind == Number:
		c.Numbers = pick(c.Numbers, src.Numbers, rows)
	case src.Kind == Time:
		c.Times = pick(c.Times, src.Times, rows)
	default:
		c.Start, c.End = pick(c.Start, src.Start, rows), pick(c.End, src.End, rows)
	}
	c.Missing, c.Plain = pick(c.Missing, src.Missing, rows), pick(c.Plain, src.Plain, rows)
}

// pick returns the values of some rows in the memory of dst, or nil if there are no values.
func pick[T any, Row int | uint16](dst, values []T, rows []Row) []T {
	if len(values) == 0 {
		return nil
	}
	return buffer.Gather(dst, values, rows)
}
