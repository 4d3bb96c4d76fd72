package convert

import (
	"bytes"
	"context"
	"unicode/utf8"

	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

// TableWriter writes rows of raw columns. Close completes the output.
type TableWriter interface {
	Table(b *table.Batch) error
	Close() error
}

// cells converts raw columns.
func (c *conversion) cells(ctx context.Context) error {
	scan, err := c.scanner.Scan(ctx)
	if err != nil {
		return err
	}
	if err := scan.DetectLocale(ctx); err != nil {
		return err
	}
	rows, err := c.scanner.Loader(ctx, scan.Manifest, nil)
	if err != nil {
		return err
	}
	c.begin(rows)
	c.result.Columns = int64(len(c.manifest.Names))
	var columns []outputColumn
	if c.to.isTyped() || c.to.Format == "jsonl" {
		if columns, err = c.columns(ctx); err != nil {
			return err
		}
	}
	out, err := c.partWriter(columns)
	if err != nil {
		return err
	}
	if err := c.eachCells(ctx, func(b *table.Batch) error {
		c.result.Rows += int64(b.Rows)
		for i := range b.Columns {
			if !c.to.isTyped() && isLocal(b.Columns[i].Zone) {
				localize(&b.Columns[i], b.Rows)
			}
		}
		return out.Table(b)
	}); err != nil {
		return err
	}
	return out.Close()
}

// eachCells reads all cells. It fails at the first row that cannot be read or written.
func (c *conversion) eachCells(ctx context.Context, do func(b *table.Batch) error) error {
	want := table.FirstColumns(len(c.manifest.Names))
	return c.rows.Cells(ctx, want, func(b *table.Batch, first int64) error {
		row, reason := c.unwritable(b)
		if len(b.Bad) > 0 && (row < 0 || b.Bad[0].Row < row) {
			row, reason = b.Bad[0].Row, b.Bad[0].Reason
		}
		if row < 0 {
			return do(b)
		}
		return c.rows.ErrorAt(ctx, first+int64(row), reason)
	})
}

// unwritable returns the first row with a cell that the format cannot store, or -1. It first checks whole text buffers,
// which columns usually share.
func (c *conversion) unwritable(b *table.Batch) (row int, reason string) {
	row = -1
	var valid []byte
	for i := range b.Columns {
		column := &b.Columns[i]
		if text := column.Text; len(text) == 0 || len(valid) == len(text) && &valid[0] == &text[0] {
			continue
		} else if c.holds(text) {
			valid = text
			continue
		}
		for r := range b.Rows {
			if row >= 0 && r >= row {
				break
			}
			if !b.Bad.Has(r) && !column.IsMissing(r) && !c.holds(column.Cell(r)) {
				row, reason = r, "the text of column "+c.manifest.Names[i]+" is not valid UTF-8 or contains NUL, which "+c.to.Format+" cannot store: correct it"
			}
		}
	}
	return row, reason
}

// holds reports whether the format can hold a text, and datashard read it back.
func (c *conversion) holds(text []byte) bool {
	return utf8.Valid(text) && (c.to.Format == "jsonl" || bytes.IndexByte(text, 0) < 0)
}

// cellWriter returns the target's writer. columns may be nil for csv and tsv.
func (c *conversion) cellWriter(columns []outputColumn) (TableWriter, error) {
	switch c.to.Format {
	case "csv", "tsv":
		return c.textWriter(c.manifest.Names), nil
	case "jsonl":
		w := c.textWriter(c.manifest.Names)
		w.Value = func(dst []byte, i int, c *table.Column, row int) ([]byte, error) {
			return columns[i].appendJSON(dst, c.Cell(row)), nil
		}
		return w, nil
	}
	w, err := c.columnar(schemaOf(columns))
	if err != nil {
		return nil, err
	}
	return &typedCellWriter{w: w, columns: columns}, nil
}

// schemaOf returns the Arrow or Parquet schema of some columns.
func schemaOf(columns []outputColumn) columnar.Schema {
	schema := columnar.Schema{Truths: map[string]string{}, Zones: map[string]string{}}
	for _, column := range columns {
		schema.Fields = append(schema.Fields, column.field)
		if column.cells && (column.far || column.field.Kind == table.Text) {
			schema.Cells = append(schema.Cells, column.field.Name)
		}
		if column.zone != "" {
			schema.Zones[column.field.Name] = column.zone
		}
		if column.truth != "" && column.truth != "true" {
			schema.Truths[column.field.Name] = column.truth
		}
	}
	return schema
}

// columnar returns a writer of arrow or parquet.
func (c *conversion) columnar(s columnar.Schema) (columnar.Writer, error) {
	if c.to.Format == "arrow" {
		return columnar.NewArrowWriter(c.w, s)
	}
	return columnar.NewParquetWriter(c.w, s)
}
