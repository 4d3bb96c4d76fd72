package decode

import (
	"encoding/json"
	"unicode/utf8"

	"parley/datashard/format/jsonl"
	"parley/predict"
)

// This file reads the lists of a user's own model, for which predict.Schema.TakesArray is true.

// array reads a list from an array of JSON.
func (s *Sink) array(name []byte, c *jsonl.Cursor) {
	for c.Enter(); c.More(); {
		s.Rows.AddElement(s.cell(name, c))
	}
	s.Rows.SetArray(name)
}

// onlyArray returns the name of a model's only field if that is a list, and otherwise nil. As in TensorFlow Serving, an
// instance may then be the list itself.
func onlyArray(m *predict.Model) []byte {
	if order := m.Order(); m.HasArrays() && len(order) == 1 {
		return []byte(order[0])
	}
	return nil
}

// unnamedArrays reads a row that is an array, for a model with lists. Values without names are usually flattened, which
// would lose where a list ends.
func (s *Sink) unnamedArrays(c *jsonl.Cursor) {
	if name := onlyArray(s.Model); name != nil {
		s.array(name, c)
		return
	}
	c.Skip()
	s.Rows.Reject("it has no field names, which a model with lists needs: give an object with %q", s.Model.Order())
}

// tensorArray reads one row of a tensor as a list. The rows of a tensor have one length, so missing values and empty
// strings are padding, and are left out. A row may also be a single string with the whole list as JSON.
func (s *Sink) tensorArray(t *tensor) {
	e := s.Echo
	e.beginArray(t.name)
	for range t.width {
		cell := s.next(t)
		if t.width == 1 && (!t.matrix || isArrayText(cell.Text)) {
			e.replaceArray(cell)
			s.Rows.Set(t.name, cell)
			return
		}
		if !cell.Missing {
			e.arrayElement(cell)
			s.Rows.AddElement(cell)
		}
	}
	e.endArray()
	s.Rows.SetArray(t.name)
}

func isArrayText(text []byte) bool { return len(text) > 0 && text[0] == '[' && json.Valid(text) }

// beginArray starts a field with an array, which arrayElement fills and endArray ends.
func (e *Echo) beginArray(name []byte) {
	if e != nil {
		e.key(name)
		e.text = append(e.text, '[')
	}
}

func (e *Echo) arrayElement(c predict.Cell) {
	if e == nil {
		return
	}
	if e.text[len(e.text)-1] != '[' {
		e.text = append(e.text, ',')
	}
	e.cell(c, false)
}

func (e *Echo) endArray() {
	if e != nil {
		e.text = append(e.text, ']')
	}
}

// arrayText adds a list that has been written as JSON. If that is not strict JSON, it becomes a string, which the model
// reads in the same way.
func (e *Echo) arrayText(text []byte) {
	if isVerbatim(text) && utf8.Valid(text) && json.Valid(text) {
		e.text = append(e.text, text...)
	} else {
		e.text = jsonl.AppendQuoted(e.text, text)
	}
}

// replaceArray gives the field of beginArray a single value after all.
func (e *Echo) replaceArray(c predict.Cell) {
	if e != nil {
		e.text = e.text[:len(e.text)-1]
		e.cell(c, false)
	}
}
