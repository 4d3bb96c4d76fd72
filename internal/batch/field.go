package batch

// Field is neighbouring columns that go together, such as the names of a category:
// those from First on, to the next field's.
type Field struct {
	First  uint32
	Number bool `json:",omitempty"` // a lone column, whose values are quantities
	Trend  bool `json:",omitempty"` // a number that is the time, which later rows extrapolate
}

// FieldsOrOne returns the fields, or one of all columns where nobody knows them.
func FieldsOrOne(fields []Field) []Field {
	if len(fields) > 0 {
		return fields
	}
	return []Field{{}}
}
