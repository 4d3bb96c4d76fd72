package batch

// OwnParts calls use with copies of consecutive runs of the rows, each renumbered as by Own(d), and stops at its first
// error. A copy is valid during the call. It has at most the given number of distinct columns, or twice those of its
// longest row if that is more: dense rows all have the same columns, so dividing them further would gain nothing.
func (c *CSR) OwnParts(d int64, most int, use func(part *CSR) error) error {
	var part CSR
	for first, n := 0, c.Rows(); first < c.Rows(); {
		part.Reset()
		part.Reserve(0, 0)
		allowed := most
		for i := first; i < min(first+n, c.Rows()); i++ {
			lo, hi := c.Offsets[i], c.Offsets[i+1]
			part.AddRow(c, i, c.Columns[lo:hi], c.Values[lo:hi])
			allowed = max(allowed, 2*int(hi-lo))
		}
		part.Own(d)
		if len(part.Names) > allowed {
			n = (part.Rows() + 1) / 2
			continue
		}
		if err := use(&part); err != nil {
			return err
		}
		first += n
		if len(part.Names) <= allowed/2 {
			n *= 2
		}
	}
	return nil
}
