package columnar

import (
	"slices"

	"parley/internal/parse/cell"
	"parley/internal/rows/table"
)

// ReadJSONLists is like ReadLists, but each cell is a JSON array. That keeps nulls, all digits of integers, and strings
// with any characters. NaN and infinite numbers are written as words.
func (f *File) ReadJSONLists(field int) {
	f.ReadLists(field)
	f.jsonLists = append(f.jsonLists, field)
}

// listKind returns the form in which the elements of a field are appended to its cells.
func (f *File) listKind(field int) ListKind {
	switch kind := f.schema.Fields[field].List; {
	case kind == SparkVectors || !slices.Contains(f.jsonLists, field):
		return kind
	case kind == NumberLists:
		return jsonNumbers
	}
	return jsonStrings
}

// enclosed returns the function that reads the cells of a field, given one that appends their elements.
func (f *File) enclosed(field int, elements listFunc) listFunc {
	if !slices.Contains(f.jsonLists, field) {
		return elements
	}
	if f.listKind(field) == SparkVectors {
		elements = numbersAsJSON(elements)
	}
	return func(dst []byte) (_ []byte, null bool, err error) {
		if dst, null, err = elements(append(dst, '[')); err != nil {
			return nil, false, err
		}
		if dst[len(dst)-1] == ',' {
			dst = dst[:len(dst)-1]
		}
		return append(dst, ']'), null, nil
	}
}

// numbersAsJSON converts the packed numbers that a function reads.
func numbersAsJSON(packed listFunc) listFunc {
	var numbers []byte
	return func(dst []byte) (_ []byte, null bool, err error) {
		numbers, null, err = packed(numbers[:0])
		for _, x := range Numbers(numbers) {
			dst = append(table.AppendNumber(dst, x), ',')
		}
		return dst, null, err
	}
}

// appendJSON appends the cursor's next n cells as elements of a JSON array, each followed by a comma.
func (c *columnCursor) appendJSON(dst []byte, n int, kind ListKind) []byte {
	values := &c.vector.values
	for i := range n {
		switch at := c.vector.at(c.first + i); {
		case at < 0:
			dst = append(dst, "null"...)
		case kind == jsonStrings:
			c.element = values.text(c.element[:0], at)
			dst = cell.AppendListString(dst, c.element)
		default:
			if x, fits := values.number(at); fits {
				dst = table.AppendNumber(dst, x)
			} else {
				dst = values.text(dst, at)
			}
		}
		dst = append(dst, ',')
	}
	return dst
}

// isInteger reports whether a name in Field.Type is that of integers.
func isInteger(typeName string) bool {
	t, ok := ParseType(typeName, "")
	return ok && (t.ID == IntType || t.ID == UintType || t.ID == DecimalType && t.Scale == 0)
}

// Declared returns what the schema says about the values of a field, or about the elements of its lists.
func (f Field) Declared() table.Declared {
	t, known := ParseType(f.Type, "")
	switch {
	case f.IntegerElements || isInteger(f.Type):
		return table.Integers
	case f.List.HasNumbers() || f.IsNumber() || known && t.ID == BoolType:
		return table.Floats
	case f.List == NullLists:
		return table.Undeclared
	}
	return table.NoNumbers
}
