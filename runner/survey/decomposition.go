package survey

import (
	"slices"
	"strings"

	"parley/internal/parse/coltype"
)

// tableMatrix is the part of a table that a drafted topic model or PCA decomposes.
type tableMatrix struct {
	numbers    []*Column // numeric and boolean columns, and the elements of vectors
	categories []*Column // only those that data.read asks for
	others     []*Column
}

func (c *Column) inVector() bool { return c.vector != "" }

// chooseMatrix decides whether a job without labels decomposes the text of a table, its vectors or its numbers.
func (d *jobDraft) chooseMatrix() {
	m, read, centers := new(tableMatrix), d.given.Data.Read, d.given.Model.Center
	hasVector := slices.ContainsFunc(d.inputs, func(c *Column) bool { return c.inVector() && read[c.vector] != "ignore" })
	largest := largestCount(d.inputs)
	for _, c := range d.inputs {
		switch r := read[c.Name]; {
		case checkColumnName(c.Name) != "" || c.Type == Unread:
		case r == "category":
			m.categories = append(m.categories, c)
		case r == "ignore" || read[c.vector] == "ignore":
			m.others = append(m.others, c)
		case r != "" || c.inVector() || !hasVector && c.isMeasurement(largest):
			m.numbers = append(m.numbers, c)
		default:
			m.others = append(m.others, c)
		}
	}
	listed := d.given.Data.Features != nil
	if len(d.texts) > 0 {
		// A column of names such as "Mazda RX4" does not make a table a corpus. For a PCA, neither does one of remarks.
		text := d.texts[0]
		open := d.given.Data.Text == nil && d.givenFields() == nil && (text.Type == ID || centers)
		if !open || !listed && (d.given.Model.Init != "" || !hasVector && float64(len(m.numbers)) <= text.Texts.Words) {
			return
		}
	}
	if listed || len(m.numbers)+len(m.categories) > 0 {
		m.others = append(m.others, d.texts...)
		d.matrix, d.texts = m, nil
	}
}

// largestCount returns the largest number in a table of counts, and 0 for a table with other numbers.
func largestCount(columns []*Column) (largest float64) {
	for _, c := range columns {
		if c.isNumeric() && (c.Type != Integer || c.Numbers.Min < 0) {
			return 0
		} else if c.isNumeric() {
			largest = max(largest, c.Numbers.Max)
		}
	}
	return largest
}

// isMeasurement reports whether a column has booleans, or numbers other than ids, codes and labels. In a table of
// counts up to largest, a name such as "user" or "code" is that of a term.
func (c *Column) isMeasurement(largest float64) bool {
	if slices.Contains([]string{"label", "target"}, strings.ToLower(c.Name)) {
		return false
	}
	switch c.Type {
	case Boolean:
		return !slices.ContainsFunc(c.Top, func(v ValueCount) bool {
			return !strings.EqualFold(v.Text, "true") && !strings.EqualFold(v.Text, "false")
		})
	case Category:
		return c.Numbers != nil && !c.isLevels && (c.Numbers.Min == 0 || c.Missing > 0) && c.Numbers.Max <= 2*largest
	case Integer:
		return c.typed.Content != coltype.OldRowNumbers && !(c.Distinct == c.Values && coltype.IsIDName(c.Name))
	}
	return c.Type == Number
}

// choosesMatrix reports whether the draft chooses the columns of the matrix, and not the user or an earlier model.
func (d *jobDraft) choosesMatrix() bool {
	return d.matrix != nil && d.given.Data.Features == nil && d.given.Model.Init == ""
}

// standardizes reports whether the job has model.standardize. By default a PCA has it, since the columns of a table
// may have any units. The elements of a vector share theirs.
func (d *jobDraft) standardizes() bool {
	if given := d.given.Model.Standardize; given != nil {
		return *given
	}
	return d.choosesMatrix() && d.given.Model.Center && slices.ContainsFunc(d.matrix.numbers, func(c *Column) bool { return !c.inVector() })
}

// wholeNames returns the names of columns, with that of a vector in place of all its elements.
func wholeNames(columns []*Column) (names []string) {
	elements := map[string]int{}
	for _, c := range columns {
		elements[c.vector]++
	}
	for _, c := range columns {
		if elements[c.vector] == c.Length {
			names = append(names, c.vector)
		} else {
			names = append(names, c.Name)
		}
	}
	return slices.Compact(names)
}
