package decode

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"parley/datashard/format/columnar"
	"parley/internal/linalg/buffer"
	"parley/internal/rows/table"
	"parley/predict"
)

// Parquet reads the rows of a Parquet file. most limits the total decompressed size of its pages, in bytes.
func Parquet(file []byte, most int64) Source {
	return func(s *Sink) error {
		if s.Model.Output == predict.Items { // a column with lists of items would be ignored
			return errors.New("recommendations cannot be requested in Parquet: send JSON, or a csv of users")
		}
		f, err := columnar.OpenBounded(bytes.NewReader(file), int64(len(file)), "the body", most)
		if err != nil {
			return err
		}
		defer f.Close()
		var want []int
		for i, field := range f.Schema().Fields {
			name := []byte(field.Name)
			isVector := field.List != 0 || s.Model.Transform().VectorLength(string(s.Model.Spelling(name))) > 0
			if s.Model.TakesArray(name) {
				f.ReadJSONLists(i)
				want = append(want, i)
			} else if isVector && s.Model.ReadsWithin(name) || !field.List.HasNumbers() && s.Model.Reads(name) {
				f.ReadLists(i)
				want = append(want, i)
			}
		}
		if len(want) == 0 {
			return fmt.Errorf("the table has none of the fields of the model: give %.400s", strings.Join(s.Model.Order(), ", "))
		}
		ignored := s.Echo.openIgnored(file, most, f.Schema().Fields, want)
		defer ignored.close()
		for b := new(table.Batch); err == nil; {
			if err = f.NextTable(b, want); errors.Is(err, io.EOF) {
				return nil
			} else if err == nil {
				err = s.table(b, f.Schema().Fields, want, ignored)
			}
		}
		return err
	}
}

// table reads a batch that has some of the fields of a file.
func (s *Sink) table(b *table.Batch, fields []columnar.Field, want []int, ignored *ignoredColumns) error {
	var text []byte
	zones := buffer.Map(want, func(at int) string { return fields[at].Zone() })
	for row := range b.Rows {
		for i, at := range want {
			c, field := &b.Columns[i], &fields[at]
			if field.List.HasNumbers() && !s.Model.TakesArray([]byte(field.Name)) {
				s.Rows.SetVector(field.Name, columnar.Numbers(c.Cell(row)))
				continue
			}
			cell := predict.Cell{Missing: c.IsMissing(row), Plain: field.IsNumber(), Zone: zones[i]}
			if c.Kind == table.Number && !cell.Missing {
				cell.Number = c.Numbers[row]
				cell.Binary = true
			} else {
				text = c.AppendText(text[:0], row)
				cell.Text = text
			}
			s.Rows.Set([]byte(field.Name), cell)
		}
		s.Echo.parquetRow(b, row, fields, want, ignored)
		if err := s.End(); err != nil {
			return err
		}
	}
	return nil
}
