package scoring

import (
	"bytes"
	"context"
	"io"
	"slices"

	"parley/datashard/convert"
	"parley/datashard/format/columnar"
	"parley/datashard/format/jsonl"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/predict/offline"
)

// cellFormatter formats cells by the exact types of their fields.
type cellFormatter struct {
	fields  []columnar.Field
	scratch []byte
	// arraysAreJSON says that the cells of columnar.VectorType are JSON already. Named outputs may have nested arrays.
	arraysAreJSON bool
}

func newTextWriter(to io.Writer, format string, fields []columnar.Field, arraysAreJSON bool) *convert.TextWriter {
	f := &cellFormatter{fields: fields, arraysAreJSON: arraysAreJSON}
	w := convert.NewTextWriter(to, format, namesOf(fields))
	w.Value = f.appendText
	if format == "jsonl" {
		w.Value = f.appendJSON
		w.OptionalLast = true // only bad rows have the field error
	}
	return w
}

func namesOf(fields []columnar.Field) []string {
	return buffer.Map(fields, func(f columnar.Field) string { return f.Name })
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
	if f.arraysAreJSON && f.fields[i].Exact.ID == columnar.VectorType {
		return append(dst, c.Cell(row)...), nil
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
	case columnar.IntType, columnar.UintType, columnar.DecimalType, columnar.BoolType, columnar.VectorType:
		quoted = false
	}
	if quoted {
		return jsonl.AppendQuoted(dst, f.scratch), nil
	}
	return append(dst, f.scratch...), nil
}

// KeptValues calls add with the kept cells of each row, in order: as JSON values, or else as text that is empty if they
// are missing.
func KeptValues(ctx context.Context, d *offline.Dataset, asJSON bool, add func(cells []string)) error {
	scan := func(each func(*table.Batch) error) error { return d.Data().KeptCells(ctx, offline.BatchRows, each) }
	fields, err := keptFields(d, map[bool]string{true: "jsonl", false: "tsv"}[asJSON], scan)
	if err != nil {
		return err
	}
	f := &cellFormatter{fields: fields}
	return scan(func(b *table.Batch) (err error) {
		for row := range b.Rows {
			cells := make([]string, len(fields))
			for i := range cells {
				var text []byte
				if c := &b.Columns[i]; asJSON {
					text, err = f.appendJSON(nil, i, c, row)
				} else if !c.IsMissing(row) {
					text, err = f.appendText(nil, i, c, row)
				}
				if err != nil {
					return err
				}
				cells[i] = string(text)
			}
			add(cells)
		}
		return nil
	})
}

// keptFields returns the kept columns with the types of all their rows. scan passes the kept cells of these rows to its
// argument, and is called only if some type depends on them.
func keptFields(d *offline.Dataset, format string, scan func(each func(*table.Batch) error) error) ([]columnar.Field, error) {
	kept, err := keptColumns(d, format)
	if err != nil {
		return nil, err
	}
	seen := make([]typeSet, len(kept))
	if slices.ContainsFunc(kept, func(k keptColumn) bool { return k.fits != nil }) {
		err = scan(func(b *table.Batch) error {
			for i, k := range kept {
				if k.fits != nil {
					seen[i] = k.observe(seen[i], &b.Columns[i], b.Rows)
				}
			}
			return nil
		})
	}
	var fields []columnar.Field
	for i, k := range kept {
		fields = append(fields, field(k.name, k.typeFor(seen[i])))
	}
	return fields, err
}
