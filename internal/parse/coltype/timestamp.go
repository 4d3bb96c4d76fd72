package coltype

// This file decides whether a model is validated on its latest rows. Drafts and the trees of any job share these rules.

import (
	"strings"
)

// birthWords are in the names of times at which a person or a thing began.
var birthWords = strings.Fields("birth birthday birthdate dateofbirth born dob hire hired hiredate founded built")

// Datetimes summarizes a column of datetimes, or a sample of it.
type Datetimes struct {
	Name string
	// Values counts the cells with a datetime, and Missing the others.
	Values, Missing, Distinct int64
	// The quartiles and the latest value may have any unit.
	LowerQuartile, UpperQuartile, Latest float64
}

// DatesRows reports whether the column could be the timestamp of the rows: nearly all have a datetime in it, these are
// spread over its range, and it is not when a person or a thing began, such as a date of birth or of hiring.
func (d Datetimes) DatesRows() bool {
	return !HasWord(d.Name, birthWords) && d.Distinct >= 10 && 20*d.Missing <= d.Values &&
		d.LowerQuartile < d.UpperQuartile && d.UpperQuartile < d.Latest
}

// AreLater reports whether most test rows are later than nine tenths of the training rows, which allows for series that
// end on different days. The arguments return the quantiles of their times.
func AreLater(test, train func(share float64) float64) bool { return test(0.5) > train(0.9) }
