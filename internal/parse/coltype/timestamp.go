package coltype

// This file decides whether a model is validated on its latest rows. Drafts and the trees of any job share these rules.

import (
	"slices"
	"strings"
	"unicode"
)

// birthWords are in the names of times at which a person or a thing began.
var birthWords = strings.Fields("birth birthday birthdate dateofbirth born dob hire hired hiredate founded built")

// NameWords cuts a name such as ClaimNb or claim_count into words in lower case.
func NameWords(name string) []string {
	var b strings.Builder
	last := ' '
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(last) {
			b.WriteByte(' ')
		}
		b.WriteRune(unicode.ToLower(r))
		last = r
	}
	return strings.FieldsFunc(b.String(), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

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
	isBirth := slices.ContainsFunc(NameWords(d.Name), func(w string) bool { return slices.Contains(birthWords, w) })
	return !isBirth && d.Distinct >= 10 && 20*d.Missing <= d.Values &&
		d.LowerQuartile < d.UpperQuartile && d.UpperQuartile < d.Latest
}

// AreLater reports whether most test rows are later than nine tenths of the training rows, which allows for series that
// end on different days. The arguments return the quantiles of their times.
func AreLater(test, train func(share float64) float64) bool { return test(0.5) > train(0.9) }
