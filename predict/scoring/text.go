package scoring

import (
	"bytes"
	"context"
	"encoding/json"

	"parley/datashard/format/columnar"
	"parley/datashard/format/csv"
	"parley/datashard/format/jsonl"
	"parley/internal/param"
	"parley/internal/table"
	"parley/predict/offline"
)

// textWriter writes the rows of a table as csv, tsv or jsonl, without a header.
type textWriter struct {
	to     *bytes.Buffer
	fields []columnar.Field
	comma  byte     // 0 for jsonl
	keys   [][]byte // of jsonl: what comes before each value
	cell   []byte
}

func separator(format string) byte { return map[string]byte{"csv": ',', "tsv": '\t'}[format] }

func newTextWriter(to *bytes.Buffer, format string, fields []columnar.Field) *textWriter {
	w := &textWriter{to: to, fields: fields, comma: separator(format)}
	for i, f := range fields {
		w.keys = append(w.keys, jsonl.AppendName(nil, f.Name, i == 0))
	}
	return w
}

// header returns the first line of csv or tsv.
func header(format string, fields []columnar.Field) (line []byte) {
	for _, f := range fields {
		line = append(csv.AppendCell(line, []byte(f.Name), separator(format), false), separator(format))
	}
	return append(line[:len(line)-1], '\n')
}

func (w *textWriter) Table(b *table.Batch) (err error) {
	appendRow := w.appendCSV
	if w.comma == 0 {
		appendRow = w.appendJSON
	}
	for row := range b.Rows {
		line, err := appendRow(w.to.AvailableBuffer(), b, row)
		if err != nil {
			return err
		}
		w.to.Write(line)
	}
	return nil
}

func (w *textWriter) Close() error { return nil }

// format sets w.cell to the text of a cell that is not missing.
func (w *textWriter) format(b *table.Batch, i, row int) error {
	f, c, ok := &w.fields[i], &b.Columns[i], false
	if w.cell, ok = f.Exact.AppendText(w.cell[:0], c, row); !ok {
		return param.Errorf(param.Invalid, "column %s: %s is not a valid %v: correct it, or omit the column", table.Quote(f.Name), table.Quote(c.AppendText(nil, row)), f.Exact)
	}
	return nil
}

func (w *textWriter) appendCSV(dst []byte, b *table.Batch, row int) ([]byte, error) {
	for i := range b.Columns {
		if !b.Columns[i].IsMissing(row) {
			if err := w.format(b, i, row); err != nil {
				return nil, err
			}
			dst = csv.AppendCell(dst, w.cell, w.comma, false)
		}
		dst = append(dst, w.comma)
	}
	dst[len(dst)-1] = '\n'
	return dst, nil
}

// appendJSON leaves out the last field, the error, unless the row has one.
func (w *textWriter) appendJSON(dst []byte, b *table.Batch, row int) (_ []byte, err error) {
	for i := range b.Columns {
		if i < len(b.Columns)-1 || !b.Columns[i].IsMissing(row) {
			if dst, err = w.appendValue(append(dst, w.keys[i]...), b, i, row); err != nil {
				return nil, err
			}
		}
	}
	return append(dst, '}', '\n'), nil
}

// appendValue appends a cell as JSON, which has no NaN and no infinity: the first is null, and the others are strings.
func (w *textWriter) appendValue(dst []byte, b *table.Batch, i, row int) ([]byte, error) {
	c := &b.Columns[i]
	if c.IsMissing(row) {
		return append(dst, "null"...), nil
	}
	if err := w.format(b, i, row); err != nil {
		return nil, err
	}
	quoted := c.Plain == nil || !c.Plain[row]
	switch w.fields[i].Exact.ID {
	case columnar.FloatType:
		if string(w.cell) == "NaN" {
			return append(dst, "null"...), nil
		}
		quoted = bytes.HasSuffix(w.cell, []byte("Inf"))
	case columnar.IntType, columnar.UintType, columnar.DecimalType, columnar.BoolType:
		quoted = false
	}
	if quoted {
		return jsonl.AppendQuoted(dst, w.cell), nil
	}
	return append(dst, w.cell...), nil
}

// KeptValues returns the kept cells of some rows, which count from 0: as JSON values, or else as text that is empty if they
// are missing.
func KeptValues(ctx context.Context, d *offline.Dataset, rows []int64, asJSON bool) (values [][]json.RawMessage, err error) {
	format := map[bool]string{true: "jsonl", false: "tsv"}[asJSON]
	s := &scorer{data: d}
	if s.kept, err = keptColumns(d, format); err != nil {
		return nil, err
	}
	fields, err := s.keptFields(ctx)
	if err != nil {
		return nil, err
	}
	w := newTextWriter(nil, format, fields)
	for _, row := range rows {
		cells := make([]json.RawMessage, len(fields))
		_, err = d.Read(ctx, offline.Unit{First: row, Rows: 1}, func(b *offline.Batch) (err error) {
			for i := 0; i < len(cells) && err == nil; i++ {
				if asJSON {
					cells[i], err = w.appendValue(nil, &b.Cells, i, 0)
				} else if !b.Cells.Columns[i].IsMissing(0) {
					err = w.format(&b.Cells, i, 0)
					cells[i] = bytes.Clone(w.cell)
				}
			}
			return err
		})
		if values = append(values, cells); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// keptFields returns the kept columns with the types of all their rows.
func (s *scorer) keptFields(ctx context.Context) (fields []columnar.Field, err error) {
	for i, k := range s.kept {
		var all typeSet
		if k.fits != nil {
			_, err = offline.Scan(ctx, s.data, s.units(offline.BatchRows), func(e *typeSet, b *offline.Batch) error {
				*e = k.observe(*e, &b.Cells.Columns[i], b.Cells.Rows)
				return nil
			}, func(e *typeSet) error {
				all |= *e
				return nil
			})
		}
		if fields = append(fields, field(k.name, k.typeFor(all))); err != nil {
			return nil, err
		}
	}
	return fields, nil
}
