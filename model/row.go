package model

import (
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"time"

	"parley/predict"
)

// Row is a raw row: [Fields], [Sparse], [Dense] or [Text].
type Row interface{ isRow() }

// Fields is a row of a table, by the names of its columns. Values are strings, numbers, bools, time.Time, or
// pointers to them. nil and NaN are missing values. A map[string]any has nested fields, such as user.age,
// a slice of numbers is a vector, and a []string has the tags of a text field. A list of ids for a custom model is a
// slice of strings or integers.
// All of [Model.Fields] must be there. Others are ignored. To predict a rate, set the exposure to 1.
type Fields map[string]any

// Sparse is a row of numbered features. The ids are those of the training data, in any order. Ids that the
// model does not know are ignored.
type Sparse struct {
	IDs    []uint64
	Values []float32 // one for each id
}

// Dense has a number for each of [Model.Fields], or for each numbered feature. NaN is a missing value.
type Dense []float64

// Text is a document. For a model without a vocabulary it is a line of libsvm or vw, with or without a label.
type Text string

func (Fields) isRow() {}
func (Sparse) isRow() {}
func (Dense) isRow()  {}
func (Text) isRow()   {}

// setRow passes the cells of a row to the model. A method of Row would make every row escape to the heap.
func (c *scratch) setRow(m *predict.Model, row Row) {
	switch row := row.(type) {
	case Fields:
		c.fields(m, "", row)
	case Sparse:
		c.sparse(row)
	case Dense:
		if len(row) == 0 {
			c.rows.Reject("it has no values")
		}
		for _, x := range row {
			c.rows.Add(predict.Float(x))
		}
	case Text:
		if c.name = append(c.name[:0], m.Document()...); len(c.name) == 0 {
			c.name = append(c.name, predict.FeaturesField...)
		}
		c.text = append(c.text[:0], row...)
		c.rows.Set(c.name, predict.Cell{Text: c.text})
	default:
		c.rows.Reject("it is nil or a pointer: give Fields, Sparse, Dense or Text")
	}
}

func (c *scratch) sparse(row Sparse) {
	if len(row.IDs) != len(row.Values) {
		c.rows.Reject("it has %d ids and %d values: give a value for each id", len(row.IDs), len(row.Values))
		return
	}
	for i, id := range row.IDs {
		c.rows.SetFeature(id, row.Values[i])
	}
}

func (c *scratch) fields(m *predict.Model, prefix string, row map[string]any) {
	for name, value := range row {
		c.name = append(append(c.name[:0], prefix...), name...)
		if m.ReadsWithin(c.name) {
			if v := reflect.ValueOf(value); v.Kind() == reflect.Slice {
				c.rows.EndVector(c.name, v.Len())
			}
			if nested, ok := members(value); ok {
				c.fields(m, prefix+name+".", nested)
				continue
			}
		}
		if v := reflect.ValueOf(value); v.Kind() == reflect.Slice && m.TakesArray(c.name) {
			c.list(v)
			continue
		}
		if tags, ok := value.([]string); ok && m.TakesTags(c.name) {
			value = strings.Join(tags, "|")
		}
		cell, ok := c.cell(reflect.ValueOf(value))
		if !ok && m.Reads(c.name) {
			c.rows.Reject("field %q is a %v: give a string, a number, a bool, a time or nil", c.name, reflect.TypeOf(value))
		}
		c.rows.Set(c.name, cell)
	}
}

// list sets the field c.name to a list of ids.
func (c *scratch) list(v reflect.Value) {
	for i := range v.Len() {
		element := v.Index(i).Interface()
		cell, ok := c.cell(reflect.ValueOf(element))
		if !ok {
			c.rows.Reject("field %q has an element of type %T: give strings or integers", c.name, element)
		}
		c.rows.AddElement(cell)
	}
	c.rows.SetArray(c.name)
}

// members returns the fields of a nested row, or the elements of a slice by their positions.
func members(value any) (map[string]any, bool) {
	switch nested := value.(type) {
	case Fields:
		return nested, true
	case map[string]any:
		return nested, true
	}
	v := reflect.ValueOf(value)
	if v.Kind() != reflect.Slice {
		return nil, false
	}
	elements := make(map[string]any, v.Len())
	for i := range v.Len() {
		elements[strconv.Itoa(i)] = v.Index(i).Interface()
	}
	return elements, true
}

// cell converts a value to a cell. ok is false for an unsupported type.
func (c *scratch) cell(v reflect.Value) (cell predict.Cell, ok bool) {
	switch v = reflect.Indirect(v); {
	case !v.IsValid():
		return predict.Cell{Missing: true}, true
	case v.Kind() == reflect.Float32:
		return predict.Float32(float32(v.Float())), true
	case v.CanFloat():
		return predict.Float(v.Float()), true
	case v.CanInt():
		return predict.Int(c.text, v.Int()), true
	case v.CanUint():
		return predict.Uint(c.text, v.Uint()), true
	case v.Kind() == reflect.String:
		c.text, cell.Plain = append(c.text[:0], v.String()...), v.Type() == reflect.TypeFor[json.Number]()
	case v.Kind() == reflect.Bool:
		c.text = strconv.AppendBool(c.text[:0], v.Bool())
	case v.Type() == reflect.TypeFor[time.Time]():
		t, _ := reflect.TypeAssert[time.Time](v)
		c.text = t.AppendFormat(c.text[:0], time.RFC3339Nano)
	default:
		return cell, false
	}
	cell.Text = c.text
	return cell, true
}
