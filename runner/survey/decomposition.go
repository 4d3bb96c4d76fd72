package survey

import (
	"fmt"
	"slices"
	"strings"

	"parley/internal/feature"
	"parley/internal/feature/datastats"
	"parley/internal/job/kind"
	"parley/internal/parse/coltype"
	"parley/internal/report/display"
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
		if c.isNumeric() && (!c.whole || c.Numbers.Min < 0) {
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
		return !c.isRowNumber() && !(c.Distinct == c.Values && coltype.IsIDName(c.Name, feature.Rules))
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

// unsupervised writes the columns and the model of a job without labels.
func (d *jobDraft) unsupervised() {
	if len(d.texts) > 0 && d.survey.Format != "text" { // its lines are the documents
		d.line("  text: {field: %s}   # stop words, and very rare and very common terms, are left out", d.textField())
	}
	if d.choosesMatrix() {
		d.matrixFeatures()
	}
	options, why := "", "more topics are more specific"
	if d.given.Model.Center {
		options, why = ", center: true", "the topics are the principal components"
	}
	if d.given.Model.Center && d.choosesMatrix() {
		options += fmt.Sprintf(", standardize: %t", d.standardizes())
	}
	d.line("model: {kind: %s, topics: %d%s}   # %s", d.given.Model.Kind, d.topics(), options, why)
}

// matrixFeatures writes data.features. A wide table gets a pattern, since the size of a job file is limited.
func (d *jobDraft) matrixFeatures() {
	const mostListed = 1000
	item := func(key string, names []string) {
		for _, entry := range appendNames(nil, key, names) {
			d.line("    - {%s}", entry)
		}
	}
	d.line("  features:")
	numbers := wholeNames(d.matrix.numbers)
	if len(numbers) > mostListed {
		label := datastats.UsualLabel(feature.Spec{Rules: feature.Rules}, numbers)
		numbers = []string{"*"}
		if label != "" { // no pattern matches it
			numbers = append(numbers, label)
		}
		item("ignore", wholeNames(d.matrix.others))
	}
	item("numeric", numbers)
	item("category", namesOf(d.matrix.categories))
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

// matrixNotes says which columns are decomposed, and in which units.
func (d *jobDraft) matrixNotes() (notes []string) {
	note := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	switch m := &d.given.Model; {
	case m.About().Values != kind.AnyValues, d.matrix == nil && !m.Center:
	case len(d.texts) > 0:
		note("The term weights of %s are centered, and not standardized.", d.textField())
	case d.matrix == nil:
		note("The columns are centered, and not standardized, since the rows are sparse.")
	case m.Init != "":
		note("The columns are standardized only if those of model.init are.")
	case d.standardizes() && d.given.Data.Weight != nil:
		note("The columns are standardized by their unweighted deviations. To keep their units, add model.standardize=false.")
	case d.standardizes():
		note("The columns are standardized, so each counts the same. To keep their units, add model.standardize=false.")
	case !d.choosesMatrix():
		note("data.features decides which columns are standardized. For all, add model.standardize=true.")
	case m.Center:
		note("The columns are not standardized, so those that vary most count most. To change that, add model.standardize=true.")
	default:
		note("The columns are neither centered nor standardized. For a principal component analysis, use --model pca.")
	}
	if !d.choosesMatrix() {
		return notes
	}
	others := slices.DeleteFunc(wholeNames(d.matrix.others), func(name string) bool { return d.given.Data.Read[name] != "" })
	if len(others) > 0 {
		note("The model leaves out %s. To use a column, add data.read.COLUMN=number or =category, or data.text=COLUMN "+
			"for its words alone.", display.Abbreviate(others, 5))
	}
	return notes
}
