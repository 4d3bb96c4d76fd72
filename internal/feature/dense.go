package feature

import (
	"bytes"
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/stats"
	"parley/internal/rows/table"
)

// Embeddings and wide tables of measurements have typed numbers that are all present and valid, and hardly recur. Such
// a column of a batch is dense: vector kernels take it where it is, without a state for each cell. This is only an
// optimization, and the general path gives the same results.

// Dense returns the numbers of a column, or nil unless it is dense and all rows are still good. In a fit, a column
// of text is dense too once all its cells have been parsed as such numbers.
func (in *Parser) Dense(column int) *stats.Dense {
	n := &in.numbers[column]
	if !in.AllGood() || in.Counts != nil {
		return nil
	}
	c := &in.Batch.Columns[column]
	if c.Kind == table.Text && c.Codes == nil && !n.probed {
		if !n.fresh || in.applies || bytes.Count(n.States, []byte{CellPresent}) < len(n.States) {
			return nil
		}
		c = &table.Column{Kind: table.Number, Numbers: n.Values}
	}
	if r := in.Binding.Readings[column]; !n.probed && !r.IsTime() && !r.IsFormattedNumber() {
		n.probed = true
		n.dense.Reset(denseOf(c, in.Batch.Rows, in.applies))
		if n.dense.Values != nil && !in.applies {
			// By the time that a Fit needs the sums, the other columns have pushed this one out of the cache.
			n.dense.Sum()
		}
	}
	if n.dense.Values == nil {
		return nil
	}
	return &n.dense
}

// denseOf returns the numbers of a dense column and their bounds, or none. A repeat among the first few numbers
// suggests that there are few distinct ones, which a Fit is faster to count first. Such a column is dense only if
// repeats is set.
func denseOf(c *table.Column, rows int, repeats bool) (values []float64, least, most float64) {
	const first = 12
	if c.Kind != table.Number || c.Codes != nil || c.Missing != nil || rows < first {
		return nil, 0, 0
	}
	for i := 0; i < first && !repeats; i++ {
		if slices.Contains(c.Numbers[:i], c.Numbers[i]) {
			return nil, 0, 0
		}
	}
	least, most = linalg.Bounds(c.Numbers[:rows])
	if max(-least, most) <= math.MaxFloat32 {
		values = c.Numbers[:rows]
	}
	return values, least, most
}

// denseInput returns the numbers of a feature's column if that is dense and the feature takes them as they are.
func (f *Feature) denseInput(in *Parser, column int) *stats.Dense {
	if f.Kind != NumericKind || f.IsFlag() || f.Trend || len(f.Logs) > 0 || f.Scale != 1 {
		return nil
	}
	return in.Dense(column)
}

// denseScaling returns what feature i subtracts from its numbers and divides them by. ok says that its input is dense,
// and that this gives a valid value in each row.
func (a *Applier) denseScaling(i int) (center, scale float64, ok bool) {
	d := a.binding.Dense[i]
	center, scale, ok = a.t.def.States[i].ordinaryScaling(&a.binding.Features[i])
	return center, scale, ok && d != nil && (d.Magnitude()+math.Abs(center))/scale < math.MaxFloat32/2
}
