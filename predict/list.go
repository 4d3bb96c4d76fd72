package predict

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/parse/cell"
)

// listType is the feature.Input.Type of a list of ids.
const listType = "list"

// TakesArray reports whether a field is a list that the user's own model reads. Its cell is the text of a JSON array,
// as in a csv file. RowEncoder.SetArray makes that of single values.
func (s *Schema) TakesArray(name []byte) bool {
	if !s.hasArrays {
		return false
	}
	in := s.Input(name)
	return in != nil && in.Type == listType
}

// HasArrays reports whether TakesArray is true for any field.
func (s *Schema) HasArrays() bool { return s.hasArrays }

func hasLists(inputs []feature.Input) bool {
	return slices.ContainsFunc(inputs, func(in feature.Input) bool { return in.Type == listType })
}

// AddElement appends a value to the list that the next SetArray sets.
func (r *RowEncoder) AddElement(c Cell) {
	c = r.asText(c)
	if !r.fits(len(r.array) + len(c.Text)) {
		return
	}
	r.array = append(r.array, ',')
	switch {
	case c.Missing:
		r.array = append(r.array, "null"...)
	case c.Plain: // the digits are kept, since a float64 would round long ids
		r.array = append(r.array, c.Text...)
	default:
		r.array = cell.AppendListString(r.array, c.Text)
	}
}

// SetArray sets a field for which TakesArray is true to the values that AddElement has got since the last call.
func (r *RowEncoder) SetArray(name []byte) {
	if len(r.array) == 0 {
		r.array = append(r.array, ',')
	}
	r.array[0] = '['
	r.array = append(r.array, ']')
	r.Set(name, Cell{Text: r.array})
	r.array = r.array[:0]
}
