package batch

import (
	"math"
	"slices"
)

// MaxCount is the most rows that one row can stand for.
const MaxCount = 1e12

// Count returns how many rows a row stands for if its weight is a count. A positive weight is at least one.
func Count(weight float64) int64 {
	if !(weight > 0) {
		return 0
	}
	return int64(max(1, min(math.Round(weight), MaxCount)))
}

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
