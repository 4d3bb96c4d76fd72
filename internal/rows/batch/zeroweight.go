package batch

import "slices"

// WithoutWeightless returns the rows with no values in those of weight 0. Such a row adds nothing to
// the loss, but its values could overflow a margin or set the step sizes of AdaGrad. The result
// shares with c what does not change.
func (c *CSR) WithoutWeightless() *CSR {
	if !slices.Contains(c.Weights, 0) {
		return c
	}
	out := *c
	out.Offsets = make([]uint32, 1, len(c.Offsets))
	out.Columns, out.Values = make([]uint32, 0, len(c.Columns)), make([]float32, 0, len(c.Values))
	for i, weight := range c.Weights {
		if lo, hi := c.Offsets[i], c.Offsets[i+1]; weight != 0 {
			out.Columns, out.Values = append(out.Columns, c.Columns[lo:hi]...), append(out.Values, c.Values[lo:hi]...)
		}
		out.Offsets = append(out.Offsets, uint32(len(out.Columns)))
	}
	return &out
}
