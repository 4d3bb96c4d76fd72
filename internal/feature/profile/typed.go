package profile

import (
	"cmp"
	"slices"
	"strconv"

	"parley/internal/linalg/buffer"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// TestedRows is the number of sampled rows from which a Typed decides. It is enough to measure a tenth of the variance.
const TestedRows = 5000

// Typed is a table whose columns have their types. It decides what takes a look at the rows.
type Typed struct {
	Columns []TypedColumn // in the order of the cells of Sample
	Sample  *Sample       // at least SampleRows(TestedRows, len(Columns)) rows, if the data has as many
	Rows    int64         // of the data that was profiled
	Label   int           // the position of the label among the Columns, or -1
}

// TypedColumn is a column with its type.
type TypedColumn struct {
	coltype.Column
	coltype.Type
	IsInput bool // it may be a feature
	IsOpen  bool // the user has not set its type
	IsKey   bool // it is a partition key

	// FindQuantities sets these.
	IsMeasured bool   // the label has shown that its numbers are a quantity
	Doubt      string // a warning that the label contradicts what the column looks like
}

// Unused returns the reason for each open input that is no feature, by name. If there is nothing else to learn from,
// partition keys stay, and so does a single input that counts the rows under a name such as x.
func (t *Typed) Unused() map[string]string {
	unused := map[string]string{}
	for i := range t.Columns {
		if c := &t.Columns[i]; c.IsInput && c.IsOpen && c.WhyUnused(c.Type) != "" {
			unused[c.Name] = c.WhyUnused(c.Type)
		}
	}
	inputs := slices.DeleteFunc(slices.Clone(t.Columns), func(c TypedColumn) bool { return !c.IsInput })
	if len(inputs) == 1 && inputs[0].Content == coltype.RowNumbers && !inputs[0].NamesRows(inputs[0].Type) {
		return nil
	}
	keys := t.idleKeys(unused)
	isFeature := func(c TypedColumn) bool { return c.isFeature(unused) && keys[c.Name] == "" }
	if slices.ContainsFunc(t.Columns, isFeature) {
		for name, why := range keys {
			unused[name] = why
		}
	}
	return unused
}

func (c *TypedColumn) isFeature(unused map[string]string) bool {
	return c.IsInput && c.Reading != cell.AsIgnored && unused[c.Name] == ""
}

// testedRows returns the rows of the sample from which a Typed decides, in a random order. They are the same in any
// sample that is large enough.
func (t *Typed) testedRows() []int {
	positions, tested := t.Sample.Positions(), NewSelector(SampleRows(TestedRows, len(t.Columns)), t.Rows)
	rows := slices.DeleteFunc(buffer.Sequence[int](len(positions)), func(row int) bool {
		return !tested.Takes(positions[row])
	})
	slices.SortFunc(rows, func(a, b int) int { return cmp.Compare(priority(positions[a]), priority(positions[b])) })
	return rows
}

// cells returns the values of a column in some rows of the sample.
func (t *Typed) cells(column int, rows []int) Cells {
	return t.Sample.Column(column, rows, t.Columns[column].Reading)
}

// oneLine returns a name for a message, with control characters escaped.
func oneLine(name string) string {
	quoted := strconv.Quote(name)
	return quoted[1 : len(quoted)-1]
}
