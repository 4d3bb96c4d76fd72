package decode

import (
	"errors"
	"fmt"
	"math"
	"strconv"

	"parley/datashard/format/jsonl"
	"parley/predict"
)

// tensor is an input of the Open Inference Protocol. Its values are read one after the other.
type tensor struct {
	name        []byte
	rows, width int  // width is the number of values in a row
	matrix      bool // it has more than one dimension
	list        bool // each row is a list, so the width may be 0
	datatype    datatype
	data        jsonl.Cursor // the values in JSON; unset if they are binary
	binary      []byte
}

// Tensors reads the inputs of the Open Inference Protocol. binary is what follows the JSON in the body.
func Tensors(inputs jsonl.Cursor, binary []byte) Source {
	return func(s *Sink) error {
		tensors, err := s.tensorsOf(inputs, binary)
		if err != nil || len(tensors) == 0 {
			return err
		}
		for range tensors[0].rows {
			for i := range tensors {
				s.tensorRow(&tensors[i], len(tensors) == 1)
			}
			if err := s.End(); err != nil {
				return err
			}
		}
		return nil
	}
}

// tensorRow reads the values of a tensor for one row. alone says that there is no other tensor.
func (s *Sink) tensorRow(t *tensor, alone bool) {
	if name := onlyArray(s.Model); name != nil && alone && t.matrix {
		t.name = name
	}
	if s.Model.TakesArray(t.name) {
		s.tensorArray(t)
		return
	}
	unnamed := alone && t.matrix && !s.knows(t.name) || s.Model.Sparse && t.width > 1 && string(t.name) == predict.FeaturesField
	if t.list { // a row that has nothing but padding is an empty list
		s.Rows.BeginList(t.name)
	}
	if t.width > 1 && !unnamed && !t.list && s.Model.Reads(t.name) {
		s.Rows.Reject("input %q has %d values for it: give one", t.name, t.width)
	}
	vector := t.matrix && s.Model.ReadsWithin(t.name)
	if vector {
		s.Rows.EndVector(t.name, t.width)
	}
	for i := range t.width {
		cell := s.next(t)
		s.Echo.tensorCell(t, i, cell, unnamed && alone)
		switch {
		case unnamed:
			s.Rows.Add(cell)
		case vector:
			s.Rows.Set(fmt.Appendf(nil, "%s.%d", t.name, i), cell)
		case i == 0, t.list:
			s.Rows.Set(t.name, cell)
		}
	}
}

// next reads a value of a tensor that has one more.
func (s *Sink) next(t *tensor) (cell predict.Cell) {
	if t.data.Peek() == 0 {
		cell, t.binary = t.datatype.cut(s.buffer[:0], t.binary)
	} else {
		for !t.data.More() { // passes closing brackets
		}
		for t.data.Peek() == '[' {
			t.data.Enter()
			t.data.More()
		}
		cell = t.datatype.round(s.cell(t.name, &t.data))
	}
	return s.inTensor(t.name, cell)
}

// inTensor treats an empty string as a missing value, since tensors have no null, unless the model knows it as a
// category.
func (s *Sink) inTensor(name []byte, cell predict.Cell) predict.Cell {
	if len(cell.Text) == 0 && !cell.Binary {
		in := s.Model.Input(name)
		cell.Missing = cell.Missing || in == nil || len(in.Known) == 0 || in.Known[0] != ""
	}
	return cell
}

func (s *Sink) tensorsOf(c jsonl.Cursor, binary []byte) (tensors []tensor, err error) {
	if c.Peek() != '[' {
		return nil, errors.New(`the body lacks the array "inputs": give one such as [{"name": "age", "shape": [1], "datatype": "FP64", "data": [31]}]`)
	}
	for c.Enter(); c.More(); c.Skip() {
		t := tensor{name: []byte(c.Member("name").String())}
		t.list = s.Model.IsList(t.name) || s.Model.TakesArray(t.name)
		if binary, err = t.read(c, binary); err != nil {
			return nil, fmt.Errorf("input %.64q: %w", t.name, err)
		}
		if tensors = append(tensors, t); len(tensors) > MaxColumns {
			return nil, errColumns
		}
		if first := &tensors[0]; t.rows != first.rows {
			return nil, unequal(first.name, first.rows, t.name, t.rows)
		}
	}
	if len(binary) > 0 {
		return nil, fmt.Errorf("%d bytes after the JSON belong to no input: correct binary_data_size", len(binary))
	}
	return tensors, nil
}

// read parses the JSON description of a tensor, and checks that its data matches its shape. A binary tensor takes its
// data from the start of binary, and rest is what remains for the following tensors.
func (t *tensor) read(c jsonl.Cursor, binary []byte) (rest []byte, err error) {
	if t.datatype, err = datatypeOf(c.Member("datatype").String()); err != nil {
		return nil, err
	}
	if !t.readShape(c.Member("shape")) {
		return nil, errors.New(`"shape" must be an array of positive integers, the first of which is the number of rows`)
	}
	var values int
	if size := c.Member("parameters").Member("binary_data_size").String(); size != "" {
		n, err := strconv.Atoi(size)
		if err != nil || n < 0 || n > len(binary) {
			return nil, fmt.Errorf("binary_data_size is %.20s, but %d bytes remain after the JSON", size, len(binary))
		}
		t.binary, binary = binary[:n], binary[n:]
		values = t.datatype.count(t.binary)
	} else if t.data = c.Member("data"); t.data.Peek() == '[' {
		data := t.data
		values = leaves(&data)
	}
	if values != t.rows*t.width {
		return nil, fmt.Errorf("its data does not match its shape of %d rows of %d values: correct one of them", t.rows, t.width)
	}
	return binary, nil
}

func (t *tensor) readShape(c jsonl.Cursor) bool {
	if c.Peek() != '[' {
		return false
	}
	t.width = 1
	for c.Enter(); c.More(); {
		n, err := strconv.Atoi(string(c.Skip()))
		switch {
		case err == nil && n == 0 && t.list && t.rows > 0:
			t.width, t.matrix = 0, true
		case err != nil || n < 1 || n > math.MaxInt32/max(1, t.width):
			return false
		case t.rows == 0:
			t.rows = n
		default:
			t.width, t.matrix = t.width*n, true
		}
	}
	return t.rows > 0
}

// leaves counts the values in nested arrays. It returns 0 if an array is empty, or if the arrays are ragged.
func leaves(c *jsonl.Cursor) (all int) {
	if c.Peek() != '[' {
		c.Skip()
		return 1
	}
	before := 0
	for c.Enter(); c.More(); {
		n := leaves(c)
		if n == 0 || before != 0 && n != before {
			return 0
		}
		before, all = n, all+n
	}
	return all
}
