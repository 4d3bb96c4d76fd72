package decode

import (
	"fmt"

	"parley/datashard/format/jsonl"
)

// Inputs reads an object with an array for each column, or an array of rows. An object without arrays is one row.
func Inputs(inputs jsonl.Cursor) Source {
	if inputs.Peek() != '{' {
		return Instances(inputs)
	}
	return func(s *Sink) error {
		columns, err := columnsOf(inputs)
		if err != nil || len(columns) == 0 {
			return err
		}
		unnamed := len(columns) == 1 && !s.knows(columns[0].name)
		for range columns[0].rows {
			for i := range columns {
				c := &columns[i]
				c.values.More()
				if unnamed && c.values.Peek() == '[' {
					s.row(&c.values)
				} else {
					s.Echo.element(c.name, new(c.values))
					s.element(c.name, &c.values)
				}
			}
			if err := s.End(); err != nil {
				return err
			}
		}
		return nil
	}
}

// knows reports whether the model reads a field, or fields below it.
func (s *Sink) knows(name []byte) bool { return s.Model.Reads(name) || s.Model.ReadsWithin(name) }

// element reads one row's value of a column. In a column of shape [n, 1], each value is an array of one element.
func (s *Sink) element(name []byte, c *jsonl.Cursor) {
	if first := c.Peek(); (first == '[' || first == '"') && s.Model.IsList(name) { // it may have nothing but padding
		s.Rows.BeginList(name)
	}
	switch {
	case c.Peek() == '[' && !s.Model.ReadsWithin(name) && !s.Model.TakesArray(name) && length(*c) == 1:
		c.Enter()
		c.More()
		s.element(name, c)
		c.More()
	case c.Peek() == '"' || isBase64(*c):
		s.Rows.Set(name, s.inTensor(name, s.cell(name, c)))
	default:
		s.field(name, c)
	}
}

type column struct {
	name   []byte
	values jsonl.Cursor // before the value of the next row
	rows   int
}

// columnsOf returns the columns of an object, which must be of one length.
func columnsOf(c jsonl.Cursor) (columns []column, err error) {
	for c.Enter(); c.More(); c.Skip() {
		name := c.Key()
		next := column{name: name, values: c, rows: 1}
		if c.Peek() == '[' {
			next.rows = length(c)
			next.values.Enter()
		}
		if columns = append(columns, next); len(columns) > MaxColumns {
			return nil, errColumns
		}
		if first := columns[0]; next.rows != first.rows {
			return nil, unequal(first.name, first.rows, name, next.rows)
		}
	}
	return columns, nil
}

func unequal(one []byte, rows int, other []byte, otherRows int) error {
	return fmt.Errorf("input %.64q has %d rows, but %.64q has %d: all inputs need the same number of rows", one, rows, other, otherRows)
}

// length returns the number of elements of an array.
func length(c jsonl.Cursor) (n int) {
	for c.Enter(); c.More(); c.Skip() {
		n++
	}
	return n
}
