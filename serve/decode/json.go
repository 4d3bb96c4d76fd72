package decode

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"parley/datashard/format/jsonl"
	"parley/predict"
)

// Instances reads an array of rows. Each is an object, an array of values without names, or one such value.
func Instances(rows jsonl.Cursor) Source {
	return func(s *Sink) error { return s.each(rows, (*Sink).row) }
}

// WithContext returns a source whose rows also get the fields of context, or rows itself if the request has none.
func WithContext(rows Source, context jsonl.Cursor) Source {
	return withContext(rows, context, asField)
}

func withContext(rows Source, context jsonl.Cursor, form memberForm) Source {
	if first := context.Peek(); first == 0 || first == 'n' {
		return rows
	}
	return func(s *Sink) error {
		if context.Peek() != '{' {
			return errors.New(`"context" is not an object: give the fields that all rows share, as in {"city": "Oslo"}`)
		}
		if s.Echo != nil {
			s.Echo.shared = true
		}
		end := s.End
		defer func() { s.End = end }()
		set := func() { s.members(new(context), form) }
		s.End = func() error {
			s.Rows.SetShared(set)
			s.Echo.members(context, form)
			return end()
		}
		return rows(s)
	}
}

// memberForm says how the members of an object are read.
type memberForm bool

const (
	asField   memberForm = false
	asElement memberForm = true // a value may be wrapped in arrays of one element
)

// members reads the members of an object.
func (s *Sink) members(c *jsonl.Cursor, form memberForm) {
	for c.Enter(); c.More(); {
		if form == asElement {
			s.element(c.Key(), c)
		} else {
			s.field(c.Key(), c)
		}
	}
}

// Examples reads the examples of TensorFlow Serving's regress method: objects whose values may be wrapped in arrays of
// one element. Each example also gets the fields of context, if the request has one.
func Examples(examples, context jsonl.Cursor) Source {
	return withContext(func(s *Sink) error { return s.each(examples, (*Sink).example) }, context, asElement)
}

func (s *Sink) example(c *jsonl.Cursor) {
	if c.Peek() != '{' {
		s.Rows.Reject(`it is not an object: give its fields, as in {"age": 31}`)
		return
	}
	s.Echo.members(*c, asElement)
	s.members(c, asElement)
}

// each reads the rows of an array.
func (s *Sink) each(c jsonl.Cursor, row func(*Sink, *jsonl.Cursor)) error {
	if c.Peek() != '[' {
		return errors.New("the rows are not in an array: put [ and ] around them")
	}
	for c.Enter(); c.More(); {
		row(s, &c)
		if err := s.End(); err != nil {
			return err
		}
	}
	return nil
}

// JSONLines reads a text with a row in each line that is not blank. It ends in a newline.
func JSONLines(text []byte) Source {
	return eachLine(text, func(s *Sink, line []byte) {
		if c, err := jsonl.Check(line, nil); err != nil {
			s.Rows.Reject("%v", err)
		} else {
			s.row(&c)
		}
	})
}

// Split reads a data frame in the form {"columns": […], "data": [[…], …]}.
func Split(frame jsonl.Cursor) Source {
	return func(s *Sink) error {
		names, numbered, err := columnNames(frame.Member("columns"))
		data := frame.Member("data")
		switch {
		case err != nil:
			return err
		case data.Peek() == 0:
			return errors.New(`dataframe_split lacks "data": give {"columns": ["a", "b"], "data": [[1, 2]]}`)
		case numbered && (s.Model.Sparse || !slices.ContainsFunc(names, s.Model.Reads)):
			return s.each(data, (*Sink).row)
		}
		return s.each(data, func(s *Sink, c *jsonl.Cursor) { s.named(names, c) })
	}
}

// columnNames reads the names of a data frame. numbered says that there are none but 0, 1, 2 and so on, which
// pandas gives to the columns of an array.
func columnNames(c jsonl.Cursor) (names [][]byte, numbered bool, err error) {
	if c.Peek() == 0 {
		return nil, true, nil
	}
	if c.Peek() != '[' {
		return nil, false, errors.New(`"columns" is not an array: give the names as in ["a", "b"]`)
	}
	for c.Enter(); c.More(); {
		if names = append(names, c.Text()); len(names) > MaxColumns {
			return nil, false, errColumns
		}
	}
	return names, countFrom(0, names), nil
}

var errColumns = fmt.Errorf("there are more than %d columns: send rows as objects, or sparse ones as text", MaxColumns)

// countFrom reports whether names are the consecutive integers first, first+1, and so on.
func countFrom(first int, names [][]byte) bool {
	for i, name := range names {
		if string(name) != strconv.Itoa(first+i) {
			return false
		}
	}
	return true
}

// named reads an array with a value for each name.
func (s *Sink) named(names [][]byte, c *jsonl.Cursor) {
	if c.Peek() != '[' {
		s.Rows.Reject("it is not an array: give one with a value for each column")
		return
	}
	n := 0
	for c.Enter(); c.More(); n++ {
		if n < len(names) {
			s.Echo.field(names[n], new(*c))
			s.field(names[n], c)
		} else {
			c.Skip()
		}
	}
	s.checkWidth(n, len(names))
}

func (s *Sink) checkWidth(values, columns int) {
	if values != columns {
		s.Rows.Reject("it has %d values, but there are %d columns: give one value per column", values, columns)
	}
}

// row reads an instance that is a whole row.
func (s *Sink) row(c *jsonl.Cursor) {
	start := *c
	s.instance(c)
	s.Echo.instance(start, *c)
}

func (s *Sink) instance(c *jsonl.Cursor) {
	if c.Peek() == '[' && s.Model.HasArrays() {
		s.unnamedArrays(c)
		return
	}
	if c.Peek() != '{' || isBase64(*c) {
		s.unnamed(c)
		return
	}
	s.members(c, asField)
}

// unnamed reads values without names. Arrays may be nested, as the lines of an image are.
func (s *Sink) unnamed(c *jsonl.Cursor) {
	if c.Peek() != '[' {
		s.Rows.Add(s.cell([]byte("without a name"), c))
		return
	}
	empty := true
	for c.Enter(); c.More(); empty = false {
		s.unnamed(c)
	}
	if empty {
		s.Rows.Reject("it has an empty array: give the values")
	}
}

// field reads the value of a name.
func (s *Sink) field(name []byte, c *jsonl.Cursor) {
	switch first := c.Peek(); {
	case first != '{' && first != '[':
		s.Rows.Set(name, s.cell(name, c))
	case first == '[' && s.Model.IsList(name):
		s.list(name, c)
	case first == '[' && s.Model.TakesArray(name):
		s.array(name, c)
	case first == '[' && s.Model.TakesTags(name):
		var tags []byte
		for c.Enter(); c.More(); {
			tags = append(append(tags, s.cell(name, c).Text...), '|')
		}
		s.Rows.Set(name, predict.Cell{Text: tags})
	case s.Model.ReadsWithin(name):
		s.nested(name, c)
	case s.Model.Sparse && string(name) == predict.FeaturesField:
		s.instance(c)
	case !s.Model.Reads(name):
		s.Rows.Set(name, predict.Cell{Text: c.Skip()})
	default:
		s.Rows.Set(name, s.cell(name, c))
	}
}

// list reads the array of a field with any number of values. An empty one has a single missing value.
func (s *Sink) list(name []byte, c *jsonl.Cursor) {
	s.Rows.BeginList(name)
	empty := true
	for c.Enter(); c.More(); empty = false {
		s.Rows.Set(name, s.cell(name, c))
	}
	if empty {
		s.Rows.Set(name, predict.Cell{Missing: true})
	}
}

// nested reads the fields below a name: user.age of an object, and vector.0 of an array.
func (s *Sink) nested(name []byte, c *jsonl.Cursor) {
	prefix, object := append(slices.Clip(name), '.'), c.Peek() == '{'
	c.Enter()
	i := int64(0)
	for ; c.More(); i++ {
		if object {
			s.field(append(prefix, c.Key()...), c)
		} else {
			s.field(strconv.AppendInt(prefix, i, 10), c)
		}
	}
	if !object {
		s.Rows.EndVector(name, int(i))
	}
}

// cell reads one value.
func (s *Sink) cell(name []byte, c *jsonl.Cursor) predict.Cell {
	switch c.Peek() {
	case '"', 't', 'f':
		return predict.Cell{Text: c.Text()}
	case 'n', 'N':
		c.Skip()
		return predict.Cell{Missing: true}
	case '{', '[':
		text, err := base64.StdEncoding.DecodeString(c.Member("b64").String())
		if !isBase64(*c) || err != nil {
			s.Rows.Reject(`field %s is an object or an array: give text, a number, true, false, null or {"b64": BASE64}`, string(name))
		}
		c.Skip()
		return predict.Cell{Text: text}
	}
	return predict.Cell{Text: c.Skip(), Plain: true}
}

// isBase64 reports whether a value is {"b64": "…"}, as TensorFlow Serving has bytes.
func isBase64(c jsonl.Cursor) bool {
	if c.Peek() != '{' {
		return false
	}
	if c.Enter(); !c.More() || !bytes.Equal(c.Key(), []byte("b64")) || c.Peek() != '"' {
		return false
	}
	c.Skip()
	return !c.More()
}
