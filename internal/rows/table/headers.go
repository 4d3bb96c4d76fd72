package table

// MarkHeaders marks the rows as bad that repeat the names of their two or more columns, as in files that were joined.
func (b *Batch) MarkHeaders(names []string) {
	for row := 0; row < b.Rows && len(names) > 1; row++ {
		repeats := true
		for i := 0; repeats && i < len(names); i++ {
			c := &b.Columns[i]
			repeats = c.Kind == Text && c.Codes == nil && !c.IsMissing(row) && string(c.Cell(row)) == names[i]
		}
		if repeats && !b.Bad.Has(row) {
			b.Bad.Mark(row, "header", "the line repeats the header: remove it")
		}
	}
}
