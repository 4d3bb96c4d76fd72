package table

// Select sets b to some rows of src, whose numbers must ascend. b reuses its memory, and shares texts and dictionaries
// with src, so it is valid only as long as src is.
func (b *Batch) Select(src *Batch, rows []int32) {
	b.Rows, b.Bad = len(rows), b.Bad[:0]
	if len(b.Columns) != len(src.Columns) {
		b.Columns = make([]Column, len(src.Columns))
	}
	for i := range src.Columns {
		b.Columns[i].selectFrom(&src.Columns[i], rows)
	}
	for i := 0; i < len(rows) && len(src.Bad) > 0; i++ {
		if at := src.Bad.find(int(rows[i])); at < len(src.Bad) && src.Bad[at].Row == int(rows[i]) {
			b.Bad = append(b.Bad, BadRow{i, src.Bad[at].Code, src.Bad[at].Reason})
		}
	}
}

func (c *Column) selectFrom(src *Column, rows []int32) {
	c.Kind, c.Zone, c.Text, c.Values = src.Kind, src.Zone, src.Text, src.Values
	c.Codes = pick(c.Codes, src.Codes, rows)
	switch {
	case src.Codes != nil:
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

// pick returns the values of some rows in the memory of dst, or nil if values is nil.
func pick[T any](dst, values []T, rows []int32) []T {
	if values == nil {
		return nil
	}
	dst = resize(dst, len(rows))
	for i, row := range rows {
		dst[i] = values[row]
	}
	return dst
}
