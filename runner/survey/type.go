package survey

import (
	"parley/internal/parse/coltype"
)

// Type is the inferred type of a column.
type Type string

// The types of columns.
const (
	Integer  Type = "integer"
	Number   Type = "number"
	Time     Type = "time"
	Boolean  Type = "boolean"
	Category Type = "category"
	Text     Type = "text"   // documents
	ID       Type = "id"     // nearly all values are unique
	Empty    Type = "empty"  // no value at all
	Vector   Type = "vector" // only in the result of Survey.WithWholeVectors
	Unread   Type = "unread" // structs and other types that are not read
)

// fewRows is the number of values that it takes to recognize an id.
const fewRows = coltype.MinValues
