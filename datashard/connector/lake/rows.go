package lake

import (
	"context"
	"encoding/hex"
	"io"
	"slices"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
)

// RowReader reads the rows of a data file in order, with the table's schema and without deleted
// rows.
type RowReader struct {
	table   *Table
	part    *DataFile
	file    *columnar.File
	on      File
	from    []int // for each column of the table, its field in the file, or -1
	schema  columnar.Schema
	deletes Deletes
	tested  []testedColumn // those of all equality deletes in order, and then those of the condition
	next    int64          // position in the file of the first row of read
	read    table.Batch    // of the file
	keep    []int
}

// testedColumn is a column that equality deletes or the condition compare.
type testedColumn struct {
	field int // its position in the file; if -1, all rows have the value cell
	cell  Scalar
	of    Type
}

// Open opens a part of a table. The caller closes it. A part without a path has no rows.
func (t *Table) Open(ctx context.Context, folder Directory, part *DataFile) (*RowReader, error) {
	if part.Path == "" {
		r := &RowReader{table: t, part: part}
		r.findColumns(nil)
		return r, nil
	}
	file, err := folder.Open(ctx, part.Path)
	if err != nil {
		return nil, Missing(folder.Name(), part.Path, err)
	}
	r := &RowReader{table: t, part: part, on: file}
	if r.file, err = columnar.OpenPart(file, file.Size(), file.Name()); err == nil && part.Deletes != nil {
		r.deletes, err = part.Deletes(ctx)
	}
	if err != nil {
		_ = r.Close() // err says more
		return nil, err
	}
	r.findColumns(r.file.Schema().Fields)
	r.findKeys()
	if t.where != nil {
		for _, column := range t.where.Columns {
			r.tested = append(r.tested, testedColumn{r.from[column], r.cellOf(column), t.Columns[column].Type})
		}
	}
	return r, nil
}

// Close closes the file.
func (r *RowReader) Close() error {
	if r.file != nil {
		_ = r.file.Close() // it is only read
	}
	if r.on == nil {
		return nil
	}
	return r.on.Close()
}

// Size returns how many bytes the file has.
func (r *RowReader) Size() int64 {
	if r.on == nil {
		return 0
	}
	return r.on.Size()
}

// findColumns finds the columns of the table among the fields of the file.
func (r *RowReader) findColumns(fields []columnar.Field) {
	for i, c := range r.table.Columns {
		field, at := c.Type.field(c.Name), c.in(fields)
		if _, set := r.part.Set[i]; set {
			at = -1
		}
		if at >= 0 && !field.Unsupported {
			field.Unsupported = fields[at].Unsupported
			if field.Kind == table.Number { // the file gives Text for integers that a float64 cannot hold
				field.Kind = fields[at].Kind
			}
		} else if at >= 0 {
			field.List, field.IntegerElements = fields[at].List, fields[at].IntegerElements
		} else if field.Unsupported { // the column was added later, and may have lists in other files
			field.List = columnar.NullLists
		}
		r.from, r.schema.Fields = append(r.from, at), append(r.schema.Fields, field)
	}
}

// in returns where a file has a column, or -1.
func (c *Column) in(fields []columnar.Field) int {
	if c.ID != 0 && slices.ContainsFunc(fields, func(f columnar.Field) bool { return f.ID != 0 }) {
		return slices.IndexFunc(fields, func(f columnar.Field) bool { return f.ID == c.ID })
	}
	for _, same := range []func(a, b string) bool{func(a, b string) bool { return a == b }, strings.EqualFold} {
		if at := slices.IndexFunc(fields, func(f columnar.Field) bool {
			return slices.ContainsFunc(c.Names, func(name string) bool { return same(f.Name, name) })
		}); at >= 0 {
			return at
		}
	}
	return -1
}

// Schema returns the columns of the table. The caller must not change them.
func (r *RowReader) Schema() columnar.Schema { return r.schema }

// ShowTypes is columnar.File.ShowTypes.
func (r *RowReader) ShowTypes() {
	if r.file != nil {
		r.file.ShowTypes()
	}
}

// ReadLists is columnar.File.ReadLists.
func (r *RowReader) ReadLists(field int) {
	if at := r.from[field]; at >= 0 {
		r.file.ReadLists(at)
	}
}

// ReadJSONLists is columnar.File.ReadJSONLists.
func (r *RowReader) ReadJSONLists(field int) {
	if at := r.from[field]; at >= 0 {
		r.file.ReadJSONLists(at)
	}
}

// Rows returns the rows of the data file, including deleted ones.
func (r *RowReader) Rows() int64 {
	if r.file == nil {
		return 0
	}
	return r.file.Rows()
}

// Only is columnar.File.Only.
func (r *RowReader) Only(runs []columnar.Run) {
	if r.file != nil {
		r.file.Only(runs)
	}
}

// KeepCodes is columnar.File.KeepCodes.
func (r *RowReader) KeepCodes(rows int) {
	if r.file != nil {
		r.file.KeepCodes(rows)
	}
}

// NextTable is columnar.File.NextTable for the columns of the table, without the deleted rows.
func (r *RowReader) NextTable(dst *table.Batch, want []int) error {
	if r.file == nil {
		return io.EOF
	}
	var fields []int // to read from the file, the tested ones at the end
	for _, i := range want {
		if at := r.from[i]; at >= 0 {
			fields = append(fields, at)
		}
	}
	own := len(fields)
	for _, k := range r.tested {
		if k.field >= 0 {
			fields = append(fields, k.field)
		}
	}
	for {
		if err := r.file.NextTable(&r.read, fields); err != nil {
			return err
		}
		for i := own; i < len(fields); i++ {
			r.read.Columns[i].Expand()
		}
		r.next = r.file.Position() - int64(r.read.Rows)
		kept := r.remaining(r.read.Columns[own:])
		if kept && len(r.keep) == 0 {
			continue // all were deleted
		}
		dst.Rows, dst.Bad, dst.Columns = r.read.Rows, dst.Bad[:0], dst.Columns[:0]
		if kept {
			dst.Rows = len(r.keep)
		}
		column := 0
		for _, i := range want {
			if r.from[i] < 0 {
				dst.Columns = append(dst.Columns, r.cellOf(i).column(r.table.Columns[i].Type, dst.Rows))
				continue
			}
			c := r.read.Columns[column]
			if column++; kept {
				c.Select(&c, r.keep)
			}
			fit(&c, r.table.Columns[i].Type, dst.Rows)
			dst.Columns = append(dst.Columns, c)
		}
		return nil
	}
}

// cellOf returns the cell that all rows have in a column which is not read from the file.
func (r *RowReader) cellOf(column int) Scalar {
	for _, cells := range []map[int]Scalar{r.part.Set, r.part.Fallback} {
		if c, ok := cells[column]; ok {
			return c
		}
	}
	return r.table.Columns[column].Default
}

// fit converts the cells of a column to the form of the table's type t: binary values to hexadecimal, and decimals to
// the table's scale, which may differ from that of an older file.
func fit(c *table.Column, t Type, rows int) {
	scale, isDecimal := t.scale()
	switch {
	case t != Bytes && !isDecimal:
	case c.Codes != nil:
		values := *c.Values
		fit(&values, t, values.Len())
		c.Kind, c.Values = values.Kind, &values
	case t == Bytes && c.Kind == table.Text:
		c.Rewrite(rows, func(dst []byte, row int) []byte { return hex.AppendEncode(dst, c.Cell(row)) })
	case isDecimal && c.Kind == table.Number && scale > 0:
		c.Rewrite(rows, func(dst []byte, row int) []byte {
			return rescaled(dst, c.AppendText(nil, row), scale)
		})
	case isDecimal && c.Kind == table.Text:
		for row := range rows { // all cells have the same scale, so the first one tells
			if !c.IsMissing(row) {
				if text := c.Cell(row); len(rescaled(nil, text, scale)) == len(text) {
					return
				}
				break
			}
		}
		c.Rewrite(rows, func(dst []byte, row int) []byte { return rescaled(dst, c.Cell(row), scale) })
	}
}
