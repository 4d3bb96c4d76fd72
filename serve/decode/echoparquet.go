package decode

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/rows/table"
	"parley/predict"
)

// ignoredColumns reads the columns of a Parquet file that the model ignores, for the Echo. It has a reader of its own,
// so that a request succeeds or fails in the same way with and without a record.
type ignoredColumns struct {
	file  *columnar.File // nil if there are none
	want  []int
	batch table.Batch
	next  int // the next row of batch
}

// openIgnored opens the columns that are not among those read. It leaves out those of unsupported types, such as maps.
func (e *Echo) openIgnored(file []byte, most int64, fields []columnar.Field, read []int) *ignoredColumns {
	c := new(ignoredColumns)
	if e == nil {
		return c
	}
	for i, field := range fields {
		_, isRead := slices.BinarySearch(read, i)
		if !isRead && (!field.Unsupported || field.List != 0) {
			c.want = append(c.want, i)
		}
	}
	if len(c.want) == 0 {
		return c
	}
	f, err := columnar.OpenBounded(bytes.NewReader(file), int64(len(file)), "the body", most)
	if err != nil {
		e.Err = err
		return c
	}
	for _, i := range c.want {
		f.ReadLists(i)
	}
	c.file = f
	return c
}

func (c *ignoredColumns) close() {
	if c.file != nil {
		c.file.Close()
	}
}

// parquetRow adds a row of a batch with the fields in want, and the next row of the ignored columns.
func (e *Echo) parquetRow(b *table.Batch, row int, fields []columnar.Field, want []int, ignored *ignoredColumns) {
	if e == nil || e.Err != nil {
		return
	}
	e.tableRow(b, row, fields, want)
	if ignored.file == nil {
		return
	}
	if ignored.next == ignored.batch.Rows {
		ignored.next = 0
		if err := ignored.file.NextTable(&ignored.batch, ignored.want); err != nil {
			e.Err = fmt.Errorf("a Parquet column that the model ignores: %w", err)
			return
		}
	}
	e.tableRow(&ignored.batch, ignored.next, fields, ignored.want)
	ignored.next++
}

func (e *Echo) tableRow(b *table.Batch, row int, fields []columnar.Field, want []int) {
	var room [40]byte
	for i, at := range want {
		c, field := &b.Columns[i], &fields[at]
		e.key([]byte(field.Name))
		switch {
		case c.IsMissing(row):
			e.text = append(e.text, "null"...)
		case field.List != 0 && e.model.TakesArray([]byte(field.Name)):
			e.arrayText(c.Cell(row))
		case field.List != 0:
			e.list(c.Cell(row), field.List)
		case c.Kind == table.Number || c.Kind == table.Time:
			e.cell(predict.Cell{Text: c.AppendText(room[:0], row), Plain: c.Kind == table.Number}, false)
		default:
			// Integers come as text if some are beyond 2^53.
			isNumber := field.IsNumber() || strings.HasPrefix(strings.TrimPrefix(field.Type, "u"), "int")
			e.cell(predict.Cell{Text: c.Cell(row), Plain: isNumber}, strings.HasPrefix(field.Type, "bool"))
		}
	}
}

// list adds a cell in the form of columnar.File.ReadLists as an array.
func (e *Echo) list(cell []byte, kind columnar.ListKind) {
	e.text = append(e.text, '[')
	if kind.HasNumbers() {
		for _, x := range columnar.Numbers(cell) {
			e.cell(predict.Float(x), false)
			e.text = append(e.text, ',')
		}
	} else if len(cell) > 0 {
		for text := range bytes.SplitSeq(cell[:len(cell)-1], []byte("|")) {
			e.cell(predict.Cell{Text: text}, false)
			e.text = append(e.text, ',')
		}
	}
	e.text = append(bytes.TrimSuffix(e.text, []byte(",")), ']')
}
