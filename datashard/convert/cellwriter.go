package convert

import (
	"strconv"

	"parley/datashard/format/columnar"
	"parley/datashard/format/jsonl"
	"parley/internal/parse/cell"
	"parley/internal/parse/decimal"
	"parley/internal/rows/table"
)

// appendJSON appends a cell as JSON. Numbers and booleans get no quotes, and markers such as NA among numbers become null.
func (c *outputColumn) appendJSON(dst, text []byte) []byte {
	if c.reading == cell.AsNumber || c.borrowed { // other notations, such as 1.234,5, stay strings
		x, ok := c.reading.Number(text)
		switch {
		case isLiteral(text) && !c.borrowed:
			return append(dst, text...)
		case ok:
			return table.AppendNumber(dst, x)
		case cell.SpellsMissing(text):
			return append(dst, "null"...)
		}
	}
	if c.truth == "true" {
		return append(dst, text...)
	}
	return jsonl.AppendQuoted(dst, text)
}

// isLiteral reports whether a cell is a JSON number within the range of float64.
func isLiteral(text []byte) bool {
	_, isNumber := decimal.Float64(text)
	_, _, _, isJSON := decimal.CutMantissa(text)
	return isNumber && isJSON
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

// convert parses text cells as numbers or datetimes. Other cells become missing.
func (c *outputColumn) convert(to, from *table.Column, rows int) {
	to.Clear()
	to.Kind = c.field.Kind
	for row := range rows {
		present, number, at := !from.IsMissing(row), 0.0, parsedTime{}
		if present && c.isTime() {
			at, present = parseTimeCell(from.Cell(row), c.reading)
		} else if present {
			number, present = c.number(from.Cell(row))
		}
		to.Missing = append(to.Missing, !present)
		to.Numbers, to.Times = append(to.Numbers, number), append(to.Times, at.micros)
	}
}

// number parses a numeric cell. It keeps the infinities and NaNs of typed files.
func (c *outputColumn) number(cell []byte) (float64, bool) {
	x, ok := c.reading.Number(cell)
	if !ok && !c.cells {
		var err error
		x, err = strconv.ParseFloat(string(cell), 64)
		ok = err == nil && x-x != 0
	}
	return x, ok
}
