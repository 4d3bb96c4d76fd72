package batch

// Field is a run of consecutive columns that belong to one feature, such as the categories of a
// one-hot encoding: from First up to the next field's First.
type Field struct {
	First  uint32
	Number bool `json:",omitempty"` // a lone column, whose values are quantities
	Trend  bool `json:",omitempty"` // a number that is the time, which later rows extrapolate
}

// FieldsOrOne returns fields or, if there are none, one field of all columns.
func FieldsOrOne(fields []Field) []Field {
	if len(fields) > 0 {
		return fields
	}
	return []Field{{}}
}

// Contribution is the part that one column has in the prediction for a row.
type Contribution struct {
	Column uint32
	Value  float32
}
