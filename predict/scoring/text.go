package scoring

import (
	"bytes"
	"context"
	"encoding/json"
	"io"

	"parley/datashard/convert"
	"parley/datashard/format/columnar"
	"parley/datashard/format/jsonl"
	"parley/internal/param"
	"parley/internal/table"
	"parley/predict/offline"
)

// cellFormatter formats cells by the exact types of their fields.
type cellFormatter struct {
	fields  []columnar.Field
	scratch []byte
}

func newTextWriter(to io.Writer, format string, fields []columnar.Field) *convert.TextWriter {
	f := &cellFormatter{fields: fields}
	w := convert.NewTextWriter(to, format, namesOf(fields))
	w.Value = f.appendText
	if format == "jsonl" {
		w.Value = f.appendJSON
		w.OptionalLast = true // only bad rows have the field error
	}
	return w
}

func namesOf(fields []columnar.Field) (names []string) {
	for _, f := range fields {
		names = append(names, f.Name)
	}
	return names
}

// appendText appends a cell of field i that is not missing.
func (f *cellFormatter) appendText(dst []byte, i int, c *table.Column, row int) ([]byte, error) {
	field := &f.fields[i]
	dst, ok := field.Exact.AppendText(dst, c, row)
	if !ok {
		return nil, param.Errorf(param.Invalid, "column %s: %s is not a valid %v: correct it, or omit the column",
			table.Quote(field.Name), table.Quote(c.AppendText(nil, row)), field.Exact)
	}
	return dst, nil
}

// appendJSON appends a cell as JSON, which has no NaN and no infinity: the first is null, and the others are strings.
func (f *cellFormatter) appendJSON(dst []byte, i int, c *table.Column, row int) (_ []byte, err error) {
	if c.IsMissing(row) {
		return append(dst, "null"...), nil
	}
	f.scratch, err = f.appendText(f.scratch[:0], i, c, row)
	if err != nil {
		return nil, err
	}
	quoted := c.Plain == nil || !c.Plain[row]
	switch f.fields[i].Exact.ID {
	case columnar.FloatType:
		if string(f.scratch) == "NaN" {
			return append(dst, "null"...), nil
		}
		quoted = bytes.HasSuffix(f.scratch, []byte("Inf"))
	case columnar.IntType, columnar.UintType, columnar.DecimalType, columnar.BoolType:
		quoted = false
	}
	if quoted {
		return jsonl.AppendQuoted(dst, f.scratch), nil
	}
	return append(dst, f.scratch...), nil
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
	f := &cellFormatter{fields: fields}
	for _, row := range rows {
		cells := make([]json.RawMessage, len(fields))
		_, err = d.Read(ctx, offline.Unit{First: row, Rows: 1}, func(b *offline.Batch) (err error) {
			for i := 0; i < len(cells) && err == nil; i++ {
				if c := &b.Cells.Columns[i]; asJSON {
					cells[i], err = f.appendJSON(nil, i, c, 0)
				} else if !c.IsMissing(0) {
					cells[i], err = f.appendText(nil, i, c, 0)
				}
			}
			return err
		})
		values = append(values, cells)
		if err != nil {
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
		fields = append(fields, field(k.name, k.typeFor(all)))
		if err != nil {
			return nil, err
		}
	}
	return fields, nil
}
