package batch

// AddSampled appends row i of rows to a sample, with its group, and without its values if its weight is 0. It returns 1
// if the weight is positive, and otherwise 0.
func (c *CSR) AddSampled(rows *CSR, i int) (positive int) {
	if rows.Groups != nil {
		c.Groups = append(c.Groups, rows.Groups[i])
	}
	if lo, hi := rows.Offsets[i], rows.Offsets[i+1]; Weight(rows.Weights, i) > 0 {
		c.AddRow(rows, i, rows.Columns[lo:hi], rows.Values[lo:hi])
		return 1
	}
	c.AddRow(rows, i, nil, nil)
	return 0
}
