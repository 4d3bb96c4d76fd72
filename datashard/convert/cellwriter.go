package convert

import (
	"io"
	"strconv"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/cell"
	"parley/internal/table"
)

// flushBytes is how much text is gathered before it goes on to be compressed or
// written.
const flushBytes = 64 << 10

// textBuffer buffers rows of text before they are written.
type textBuffer struct {
	w    io.Writer
	rows []byte
}

// flushIfFull writes what was gathered if there is enough of it.
func (t *textBuffer) flushIfFull() error {
	if len(t.rows) < flushBytes {
		return nil
	}
	return t.Close()
}

// Close writes the rest.
func (t *textBuffer) Close() error {
	_, err := t.w.Write(t.rows)
	t.rows = t.rows[:0]
	return err
}

// csvCellWriter writes csv or tsv.
type csvCellWriter struct {
	textBuffer
	comma byte
}

// newCSV begins with a header.
func newCSV(w io.Writer, names []string, comma byte) (*csvCellWriter, error) {
	c := &csvCellWriter{textBuffer{w: w}, comma}
	for i, name := range names {
		if i > 0 {
			c.rows = append(c.rows, comma)
		}
		c.rows = csv.AppendCell(c.rows, []byte(name), comma, false)
	}
	c.rows = append(c.rows, '\n')
	return c, c.flushIfFull()
}

func (c *csvCellWriter) Table(b *table.Batch) error {
	for row := range b.Rows {
		for i := range b.Columns {
			if i > 0 {
				c.rows = append(c.rows, c.comma)
			}
			column := &b.Columns[i]
			if !column.IsMissing(row) {
				c.rows = csv.AppendCell(c.rows, column.Cell(row), c.comma, false)
			}
		}
		c.rows = append(c.rows, '\n')
		if err := c.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// jsonlCellWriter writes JSON lines.
type jsonlCellWriter struct {
	textBuffer
	columns []outputColumn
	begins  []string // by column: what stands before a cell without quotes
}

func newJSONL(w io.Writer, columns []outputColumn) *jsonlCellWriter {
	j := &jsonlCellWriter{textBuffer: textBuffer{w: w}, columns: columns}
	for i, column := range columns {
		j.begins = append(j.begins, string(jsonl.AppendName(nil, column.field.Name, i == 0)))
	}
	return j
}

func (j *jsonlCellWriter) Table(b *table.Batch) error {
	for row := range b.Rows {
		for i := range j.columns {
			j.cell(i, &b.Columns[i], row)
		}
		j.rows = append(j.rows, '}', '\n')
		if err := j.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

// cell writes numbers and booleans without quotes. Cells among numbers that stand for no
// value become null.
func (j *jsonlCellWriter) cell(i int, c *table.Column, row int) {
	column := &j.columns[i]
	if c.IsMissing(row) {
		j.rows = append(append(j.rows, j.begins[i]...), "null"...)
		return
	}
	text := c.Cell(row)
	if column.reading == cell.AsNumber { // one written as 1.234,5 is read by that
		x, ok := column.reading.Number(text)
		switch {
		case isLiteral(text):
			j.rows = append(append(j.rows, j.begins[i]...), text...)
			return
		case ok:
			j.rows = table.AppendNumber(append(j.rows, j.begins[i]...), x)
			return
		case cell.SpellsMissing(text):
			j.rows = append(append(j.rows, j.begins[i]...), "null"...)
			return
		}
	}
	if column.truth == "true" {
		j.rows = append(append(j.rows, j.begins[i]...), text...)
		return
	}
	j.rows = jsonl.AppendString(j.rows, column.field.Name, i == 0, text)
}

// typedCellWriter writes arrow or parquet.
type typedCellWriter struct {
	w       columnar.Writer
	columns []outputColumn
	batch   table.Batch
}

func (t *typedCellWriter) Table(b *table.Batch) error {
	if t.batch.Columns == nil {
		t.batch.Columns = make([]table.Column, len(b.Columns))
	}
	t.batch.Rows = b.Rows
	for i := range b.Columns {
		if t.columns[i].field.Kind == table.Text {
			t.batch.Columns[i] = b.Columns[i]
			continue
		}
		t.columns[i].convert(&t.batch.Columns[i], &b.Columns[i], b.Rows)
	}
	return t.w.Table(&t.batch)
}

func (t *typedCellWriter) Close() error { return t.w.Close() }

// convert makes numbers or times of cells. What is neither stands for no value.
func (c *outputColumn) convert(to, from *table.Column, rows int) {
	to.Kind, to.Missing, to.Numbers, to.Times = c.field.Kind, to.Missing[:0], to.Numbers[:0], to.Times[:0]
	for row := range rows {
		there, number, at := !from.IsMissing(row), 0.0, parsedTime{}
		if there && c.isTime() {
			at, there = parseTimeCell(from.Cell(row), c.reading)
		} else if there {
			number, there = c.number(from.Cell(row))
		}
		to.Missing, to.Numbers, to.Times = append(to.Missing, !there), append(to.Numbers, number), append(to.Times, at.micros)
	}
}

// number reads a cell of a column of numbers. Typed files have infinite ones, and their NaN
// stays what it is.
func (c *outputColumn) number(cell []byte) (float64, bool) {
	x, ok := c.reading.Number(cell)
	if !ok && !c.cells {
		var err error
		x, err = strconv.ParseFloat(string(cell), 64)
		ok = err == nil && x-x != 0
	}
	return x, ok
}
