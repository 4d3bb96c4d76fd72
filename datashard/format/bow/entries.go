package bow

import (
	"io"
	"slices"

	"parley/internal/param"
	"parley/internal/parse/decimal"
)

// Entries describes a sparse matrix whose values are stored as numbers.
type Entries struct {
	Name        string // of its file
	Rows, Count int64  // the number of rows and of entries
	// Each calls add with every entry. Rows and columns count from 0.
	Each func(add func(row, column uint64, value float64) error) error
	// ByRows says that Each gives the rows in order. Otherwise the entries are sorted with Spill.
	ByRows bool
	Spill  Spill
	// Numbers, unless it is nil, has the id from 1 that each column gets.
	Numbers []uint64
}

// EachRow calls add with the nonzeros of each row, even an empty one, in the order of their columns. It sums repeated
// entries. The slices are valid during the call.
func (m *Entries) EachRow(add func(columns []uint32, values []float32) error) error {
	if m.Rows > manyDocuments && m.Rows/emptyDocuments > m.Count {
		return param.Errorf(param.Invalid, "%s: has %d rows but only %d entries: remove the empty rows", m.Name, m.Rows,
			m.Count)
	}
	rows := &rowCollector{name: m.Name, add: add}
	sorted := sorter{spill: m.Spill}
	take := sorted.add
	if m.ByRows {
		take = rows.addEntry
	}
	err := m.Each(func(row, column uint64, value float64) error {
		if m.Numbers != nil {
			column = m.Numbers[column] - 1
		}
		return take(entry{row<<32 | column, value})
	})
	if err == nil && !m.ByRows {
		err = sorted.sums(rows.addEntry)
	}
	if err != nil {
		return err
	}
	return rows.advanceTo(uint64(m.Rows))
}

// rowCollector makes rows of entries that come row by row.
type rowCollector struct {
	name    string
	add     func(columns []uint32, values []float32) error
	row     uint64  // the current one
	entries []entry // of that row
	columns []uint32
	values  []float32
}

func (c *rowCollector) addEntry(e entry) error {
	if err := c.advanceTo(e.position >> 32); err != nil {
		return err
	}
	c.entries = append(c.entries, e)
	return nil
}

// advanceTo passes on the rows before the given one.
func (c *rowCollector) advanceTo(row uint64) error {
	for ; c.row < row; c.row++ {
		slices.SortFunc(c.entries, entry.compare)
		c.columns = c.columns[:0]
		c.values = c.values[:0]
		sum := 0.0
		for i, e := range c.entries {
			sum += e.value
			if i+1 < len(c.entries) && c.entries[i+1].position == e.position {
				continue
			}
			if overflows(sum) {
				return overflowError(c.name, c.row+1, sum)
			}
			if float32(sum) != 0 {
				c.columns = append(c.columns, uint32(e.position))
				c.values = append(c.values, float32(sum))
			}
			sum = 0
		}
		c.entries = c.entries[:0]
		if err := c.add(c.columns, c.values); err != nil {
			return err
		}
	}
	return nil
}

// overflowError is the error for repeated entries whose sum is too large. row counts from 1.
func overflowError(name string, row uint64, sum float64) error {
	return param.Errorf(param.Invalid, "%s: repeated entries of row %d add up to %g, "+
		"which is outside the range of 32-bit floats: scale the matrix", name, row, sum)
}

// Labels reads a file with a label for each row of a matrix.
type Labels struct{ c converter }

// Labels returns the reader of the matrix's labels. name and number are as labelsName and number of Convert.
func (m *Entries) Labels(r io.Reader, name string, number func(dst, label []byte) ([]byte, string)) *Labels {
	return &Labels{converter{in: &lineReader{name: m.Name}, labels: newLineReader(r, name), number: number,
		documents: uint64(m.Rows), document: 1}}
}

// Next returns the label of the next row. At the last row it also fails if there are further labels.
func (l *Labels) Next() (float64, error) {
	c := &l.c
	c.out = c.out[:0]
	if err := c.label(); err != nil {
		return 0, err
	}
	label, _ := decimal.Float64(c.out) // label has checked it
	if c.document++; c.document > c.documents {
		return label, c.checkNoMoreLabels()
	}
	return label, nil
}
