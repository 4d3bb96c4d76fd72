package survey

import (
	"math"

	"parley/internal/numeric/stats"
	"parley/internal/parse/coltype"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// Counting each distinct value takes about a microsecond, which is far more than training spends on a cell. But of a
// numeric feature, a draft needs only the range, the notation and the cells that are no numbers. So the draft of a wide
// table stops counting the values of a column once it has many numbers, and only summarizes the further ones.

// A table is wide if it has over wideColumns columns and over wideCells cells.
const wideColumns, wideCells = 100, 1 << 20

// wideTable is what the columns of a wide table share.
type wideTable struct {
	countedIntegers int                // the columns of many integers whose values are all counted
	numbers         []stats.ValueCount // the numbers of one column and batch that are yet to be summarized
}

// summarize adds the numbers that collectNumber has kept. typed says that they had no text.
func (c *columnAccumulator) summarize(w *wideTable, typed bool) {
	c.profile.AddNumbers(w.numbers, typed)
	for _, v := range w.numbers {
		if m := &c.overflow.moments; m.Present == 0 || v.Value < m.Min() || v.Value > m.Max() {
			m.Add(v.Value, 1, true)
		}
	}
	c.overflow.rows += int64(len(w.numbers))
	c.overflow.numbers += int64(len(w.numbers))
	w.numbers = w.numbers[:0]
}

// collectNumber appends a cell to w.numbers if it is a finite number, and reports whether it is.
func (c *columnAccumulator) collectNumber(cells *table.Column, row int, w *wideTable) (ok bool) {
	var x float64
	if cells.Kind == table.Number {
		x, ok = cells.Numbers[row], math.Abs(cells.Numbers[row]) <= math.MaxFloat64
	} else if x, ok = decimal.Float64(cells.Cell(row)); ok {
		c.profile.AddNotation(cells.Cell(row), x, 1)
	}
	if ok {
		w.numbers = append(w.numbers, stats.ValueCount{Value: x, Rows: 1})
	}
	return ok
}

// isQuantity reports whether the values so far are numbers whose counts do not matter. Integers may be ids, codes or
// dates, unless the table has very many such columns, and nothing else suggests that.
func (c *columnAccumulator) isQuantity(w *wideTable) bool {
	var numbers, fractions int
	for _, e := range c.counter.entries {
		numbers += int(e.info.is & isNumber)
		if e.info.number != math.Trunc(e.info.number) {
			fractions++
		}
	}
	named := namesTime(c.name) || coltype.IsIDName(c.name) || coltype.IsCodeName(c.name)
	if named || c.rising || 10*numbers < 9*leastEntries {
		return false
	}
	if fractions == 0 {
		w.countedIntegers++
	}
	return fractions > 0 || w.countedIntegers > wideColumns
}

// cellHash hashes a cell that is not missing.
func cellHash(cells *table.Column, row int) uint64 {
	if cells.Kind == table.Number {
		return scramble(math.Float64bits(cells.Numbers[row] + 0)) // -0 is 0
	}
	return hashOf(cells.Cell(row))
}
