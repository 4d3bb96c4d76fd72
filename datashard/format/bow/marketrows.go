package bow

import (
	"io"
	"strconv"

	"parley/internal/parse/decimal"
)

// Convert reads the entries, and writes a line of libsvm text to dst for each row, even an empty one. It sums repeated
// entries and leaves out zeros. The other arguments and the errors are those of the function Convert.
func (m *Matrix) Convert(dst io.Writer, spill Spill, labels io.Reader, labelsName string,
	number func(dst, label []byte) ([]byte, string), numbers []uint64) error {
	entries := sorter{spill: spill}
	err := m.readEntries(func(row, column uint64, value float64) error {
		if numbers != nil {
			column = numbers[column-1]
		}
		return entries.add(entry{row<<32 | column, value})
	})
	if err != nil {
		return err
	}
	c := &converter{dst: dst, number: number, in: m.in, documents: m.rows, document: 1}
	if labels != nil {
		c.labels = newLineReader(labels, labelsName)
	}
	if err := entries.sums(c.addEntry); err != nil {
		return err
	}
	return c.finish()
}

// addEntry adds the next entry of a sorted matrix to its row, after writing the rows before that.
func (c *converter) addEntry(e entry) error {
	row, column := e.position>>32, e.position&(1<<32-1)
	if overflows(e.value) {
		return overflowError(c.in.name, row, e.value)
	}
	for c.document < row {
		if err := c.row(); err != nil {
			return err
		}
	}
	if value := float32(e.value); value != 0 {
		c.pairs = strconv.AppendUint(append(c.pairs, ' '), column, 10)
		c.pairs = decimal.AppendFloat32(append(c.pairs, ':'), value)
	}
	return nil
}
