package survey

import (
	"cmp"
	"maps"
	"slices"

	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// labelClasses are the classes that a column would have as the label. Spellings such as Yes and yes, or 1 and 1.0, form
// one class.
type labelClasses struct {
	of     map[string]string // the class of each value
	counts []ValueCount      // the most frequent first
}

// mergeClasses returns the classes that training would make of a column, or nil if they are just its values.
func (c *columnAccumulator) mergeClasses(column *Column) *labelClasses {
	if column.About || column.Distinct > maxClasses {
		return nil
	}
	rows, numbers := map[string]int64{}, map[string]string{}
	for i := range c.counter.entries {
		e := &c.counter.entries[i]
		text := string(c.counter.textOf(e))
		if column.isNumeric() && e.info.is&isNumber == 0 { // its rows are bad
			continue
		}
		if e.info.bytes > shownBytes { // only its beginning is known
			return nil
		}
		rows[text], numbers[text] = e.rows, text
		if e.info.is&isNumber != 0 {
			numbers[text] = string(cell.AppendNumber(nil, e.info.number+0)) // -0 is 0
		}
	}
	classes := &labelClasses{of: numbers}
	if !column.isNumeric() {
		classes.of = coltype.MergeClasses(rows)
	}
	merged := map[string]int64{}
	for text, class := range classes.of {
		merged[class] += rows[text]
	}
	if len(merged) < 2 || len(merged) == len(c.counter.entries) {
		return nil
	}
	for _, class := range slices.Sorted(maps.Keys(merged)) {
		classes.counts = append(classes.counts, ValueCount{Text: class, Rows: merged[class], size: int64(len(class))})
	}
	slices.SortStableFunc(classes.counts, func(a, b ValueCount) int { return cmp.Compare(b.Rows, a.Rows) })
	return classes
}

// asLabel rewrites the column's statistics and sample in terms of its merged classes, and returns the column.
func (c *Column) asLabel() *Column {
	if c.classes == nil {
		return c
	}
	c.Distinct = int64(len(c.classes.counts))
	c.rarest = c.classes.counts[c.Distinct-1].Rows
	c.Top = c.classes.counts[:min(c.Distinct, topValues)]
	if c.Type == Number && c.whole {
		c.Type = Integer
	}
	for row, text := range c.sample.cells {
		c.sample.cells[row] = cmp.Or(c.classes.of[text], text)
	}
	c.classes, c.sample.distinct = nil, distinctValues(c.sample.cells)
	return c
}
