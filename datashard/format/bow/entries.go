package bow

import (
	"parley/internal/param"
)

// Entries is a sparse matrix whose shape is known.
type Entries struct {
	Name          string // of its file
	Rows, Columns int64
	Count         int64 // the number of entries
	// Each calls add with every entry, and may be called only once. Rows and columns count from 0.
	Each func(add func(row, column uint64, value float64) error) error
	// ByRows says that Each gives the rows in order. Otherwise the entries are sorted with Spill.
	ByRows bool
	Spill  Spill
	// Numbers, unless it is nil, has the id from 1 that each column gets.
	Numbers []uint64
}

// EachRow calls add with the nonzeros of each row, even an empty one, in the order of their columns. It sums repeated
// entries. The slices are valid during the call.
func (m *Entries) EachRow(add func(columns []uint32, values []float64) error) error {
	if mostlyEmpty(uint64(m.Rows), uint64(m.Count)) {
		return param.Errorf(param.Invalid, "%s: has %d rows but only %d entries: remove the empty rows", m.Name, m.Rows,
			m.Count)
	}
	rows := &rowCollector{name: m.Name, add: add}
	sorted := sorter{spill: m.Spill}
	take, finish := sorted.add, func() error { return sorted.merge(rows.addEntry) }
	if m.ByRows {
		sorted := rowSorter{each: rows.addEntry}
		take, finish = sorted.add, sorted.endRow
	}
	err := m.Each(func(row, column uint64, value float64) error {
		if m.Numbers != nil {
			column = m.Numbers[column] - 1
		}
		return take(entry{row<<32 | column, value})
	})
	if err == nil {
		err = finish()
	}
	if err != nil {
		return err
	}
	return rows.addEntry(entry{position: uint64(m.Rows) << 32})
}

// rowCollector makes rows of sorted entries.
type rowCollector struct {
	name    string
	add     func(columns []uint32, values []float64) error
	sum     entry // of the entries at the latest position
	columns []uint32
	values  []float64
}

// addEntry completes the positions and the rows before that of e.
func (c *rowCollector) addEntry(e entry) error {
	if e.position == c.sum.position {
		c.sum.value += e.value
		return nil
	}
	if overflows(c.sum.value) {
		return param.Errorf(param.Invalid, "%s: repeated entries of row %d add up to %g, which is outside the range "+
			"of 32-bit floats: scale the matrix", c.name, c.sum.row()+1, c.sum.value)
	}
	if float32(c.sum.value) != 0 {
		c.columns = append(c.columns, uint32(c.sum.position))
		c.values = append(c.values, c.sum.value)
	}
	for range e.row() - c.sum.row() {
		if err := c.add(c.columns, c.values); err != nil {
			return err
		}
		c.columns = c.columns[:0]
		c.values = c.values[:0]
	}
	c.sum = e
	return nil
}
