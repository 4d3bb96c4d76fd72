package survey

// This file turns the profile of a column into its Column, once all rows are read.

import (
	"math"
	"slices"
	"strings"

	"parley/internal/feature/fitting"
	"parley/internal/feature/profile"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// countedColumn is the profile of a column, with its type.
type countedColumn struct {
	*profile.TypedColumn
	index    int // in the profile
	details  *profile.Details
	sample   *profile.Sample
	values   []profile.Value // the distinct ones that were counted
	distinct int64           // of all values; for an excerpt, an estimate for the whole data
	about    bool            // distinct is an estimate, and so are the counts of values
}

// newCountedColumn completes typed with its profile at an index of t, and infers its type. rows is the number of profiled rows.
func newCountedColumn(t *profile.Table, index int, typed *profile.TypedColumn, rows int64) *countedColumn {
	c := &countedColumn{TypedColumn: typed, index: index, details: &t.Details[index], sample: t.Sample}
	counts := &c.details.Values
	c.Profile, c.values = &t.Columns[c.index], counts.List()
	for _, v := range c.values {
		if !v.IsNumber {
			c.Texts.Add([]byte(v.Text), v.Size, v.Rows)
		}
	}
	c.Texts.Words, c.Texts.Bytes = counts.Lengths.Words, counts.Lengths.Bytes
	if c.distinct, c.about = counts.Distinct(); c.about {
		c.Distinct = c.distinct
	}
	c.Type = c.Infer()
	if c.Scale > 1 && c.distinct > maxClasses && (!c.IsLabel || c.Reading != cell.AsCategory) {
		// Values that are unique in an excerpt may recur in the data, so the type follows the estimate.
		c.distinct, c.about = counts.EstimateDistinct(c.distinct, c.Values(), rows, c.Scale), true
		c.Distinct = int64(math.Round(float64(c.distinct) / c.Scale))
		c.Type = c.Infer()
	}
	return c
}

// column returns the statistics of the column under its type.
func (c *countedColumn) column() Column {
	out := Column{Name: c.Name, typed: c.TypedColumn, position: c.index, reading: c.Reading, Top: []ValueCount{},
		Values: c.Values() + c.SpelledMissing(), Missing: c.Missing}
	all := buffer.Sequence[int](len(c.sample.Positions()))
	if c.Kind.IsUnread() {
		out.Type = Unread
		out.setSample(c.sample.Column(c.index, all, cell.Undecided))
		out.decision = coltype.UnsupportedColumn(c.Name, c.Kind, out.Values+out.Missing)
		return out
	}
	values := c.values
	if c.Reading.IsNumber() || c.Reading.IsTime() || c.Values() == 0 { // the last if all cells are NA or the like
		values = c.withoutMissing(&out)
	}
	out.setSample(c.sample.Column(c.index, all, out.reading))
	out.Distinct, out.About = c.distinct-int64(len(c.values)-len(values)), c.about
	if c.Scale <= 1 {
		out.Distinct = min(out.Distinct, out.Values)
	}
	out.Top, out.rarest = mostFrequent(values)
	out.Characters = c.characters(&out)
	out.Type = c.kind(&out, values)
	c.describe(&out, values)
	out.values = newLabelValues(&out, values)
	c.decide(&out, values)
	if c.AsQuantity(c.Type).Reading != cell.Undecided {
		out.asQuantity = c.column
	}
	return out
}

// withoutMissing counts the cells of a numeric or datetime column, and returns its values without NA and the like.
func (c *countedColumn) withoutMissing(out *Column) []profile.Value {
	m := &c.details.Numbers
	if c.Reading.IsNumber() {
		out.infinite = c.Infinite
	}
	out.Values, out.Missing, out.negatives = m.Present+m.Unreadable, m.Missing, m.Negatives
	if m.Present > 0 {
		out.mismatches = m.Unreadable - out.infinities()
	} else if m.Unreadable > 0 { // no number or time can be read
		out.reading, out.infinite = cell.AsCategory, [2]int64{}
	}
	return slices.DeleteFunc(slices.Clone(c.values), func(v profile.Value) bool {
		return !v.IsNumber && c.Reading.IsMissing([]byte(v.Text))
	})
}

// topValues is the length of Column.Top.
const topValues = 10

// mostFrequent returns Column.Top, and the rows of the least frequent value.
func mostFrequent(values []profile.Value) (top []ValueCount, rarest int64) {
	count := func(i int) int64 { return values[i].Rows }
	text := func(i int) []byte { return []byte(values[i].Text) }
	top = []ValueCount{}
	for _, i := range stats.MostFrequent(len(values), topValues, count, text) {
		top = append(top, ValueCount{Text: values[i].Text, Rows: count(i), size: values[i].Size})
	}
	for i, v := range values {
		if i == 0 || v.Rows < rarest {
			rarest = v.Rows
		}
	}
	return top, rarest
}

// characters returns Column.Characters. Typed numbers have no text, so theirs are estimated from the sample.
func (c *countedColumn) characters(out *Column) int64 {
	if l := c.details.Values.Lengths; l.Cells >= out.Values {
		return l.Characters
	}
	rows, size := out.sample.Present(), 0
	for _, row := range rows {
		size += len(out.sample.Texts[row])
	}
	return int64(math.Round(float64(out.Values) * float64(size) / float64(max(1, len(rows)))))
}

// kind refines the type that training infers.
func (c *countedColumn) kind(out *Column, values []profile.Value) Type {
	isOther := func(v profile.Value) bool {
		return !slices.Contains(strings.Fields("true false yes no t f y n"), strings.ToLower(v.Text))
	}
	switch {
	case out.Values == 0:
		return Empty
	case out.reading.IsTime():
		return Time
	case c.Content == coltype.RowNumbers, c.Content == coltype.IDs:
		return ID
	case out.reading.IsNumber() && !c.details.Numbers.Fractions && !c.IsQuantity:
		return Integer
	case out.reading.IsNumber():
		return Number
	case out.Distinct <= 2 && !slices.ContainsFunc(values, isOther):
		return Boolean
	case c.Content == coltype.Documents:
		return Text
	}
	return Category
}

// describe adds the statistics that apply to the column's type.
func (c *countedColumn) describe(out *Column, values []profile.Value) {
	m := &c.details.Numbers
	out.dateless, out.isLevels = out.reading == cell.TimeOfDay, c.Kind == cell.OfLevels
	_, out.unit = out.reading.CutUnit()
	switch {
	case out.isNumeric() || out.Type == Time:
		out.Numbers, out.Histogram = c.distribution(out, values, out.reading)
	case m.Present > 0 && m.Present == out.Values:
		out.Numbers, _ = c.distribution(out, values, cell.AsNumber)
	}
	if out.Type == Time {
		out.Times = &TimeStats{Clock: m.Fractions}
		out.Times.First, out.Times.Last = out.writeTime(out.Numbers.Min), out.writeTime(out.Numbers.Max)
		return
	}
	out.mixed = 0 < m.Present && m.Present < out.Values && !out.reading.IsNumber()
	if n := out.Values - m.Present - out.infinities(); n > 0 && 2*n < out.Values {
		out.NotNumbers, out.NotNumber = n, topNonNumeric(values, out.reading)
	}
	if l, n := c.details.Values.Lengths, float64(out.Values); n > 0 && !out.isNumeric() {
		out.Texts = &TextStats{Bytes: float64(max(l.Bytes, out.Characters)) / n, Words: 1, Most: l.Longest}
		if l.Cells > 0 {
			out.Texts.Words = float64(l.Words) / float64(l.Cells)
		} else if len(out.Top) > 0 {
			out.Texts.Most = out.Top[0].size
		}
	}
}

// topNonNumeric returns the most frequent value that is no number in the notation r, and no infinity.
func topNonNumeric(values []profile.Value, r cell.Reading) (text string) {
	most := int64(0)
	for _, v := range values {
		if v.Rows <= most {
			continue
		}
		if _, ok := r.Number([]byte(v.Text)); !ok && (!r.IsNumber() || cell.Infinity([]byte(v.Text)) == 0) {
			most, text = v.Rows, v.Text
		}
	}
	return text
}

// decide sets the decision about the column, as training would make it.
func (c *countedColumn) decide(out *Column, values []profile.Value) {
	rows := out.Values + out.Missing
	out.decision = c.Explain(coltype.Type{Reading: out.reading})
	switch {
	case c.Marked:
		markers := map[string]int64{}
		for _, v := range values {
			if coltype.IsMarker([]byte(v.Text)) {
				markers[v.Text] += v.Rows
			}
		}
		out.decision.Why = coltype.WhyMarked(c.Name, out.mismatches, markers)
	case c.IsMeasured:
		out.decision = &coltype.Decision{Column: c.Name, As: cell.AsNumber, Missing: out.Missing, Rows: rows,
			Why: profile.WhyMeasured}
	case out.Type == Time:
		out.decision.NoteRange(int64(out.Numbers.Min), int64(out.Numbers.Max))
	}
	if out.reading != cell.AsCategory && out.decision != nil {
		out.MissingTexts = out.decision.Spelled
	}
	var ignored *coltype.Decision
	switch {
	case out.isNumeric() && out.Missing+out.infinities() == 0 && c.Scale <= 1:
		ignored = fitting.Constant(c.Name, out.Numbers.Min, out.Numbers.Max, rows)
	case out.reading == cell.AsCategory && out.Texts != nil:
		ignored = fitting.TooManyIDs(c.Name, out.Distinct, out.Texts.Bytes, rows)
		out.isLargeID = ignored != nil && out.Type == Category
	}
	if ignored != nil {
		out.decision = ignored
	}
}

// explain returns the entry of a column in Survey.Decisions, or nil if it needs none.
func (c *Column) explain() *coltype.Decision {
	if why := c.typed.WhyUnused(c.typed.Type); why != "" && c.Type != Unread {
		return &coltype.Decision{Column: c.Name, As: cell.AsIgnored, Rows: c.Values + c.Missing, Missing: c.Missing, Why: why}
	}
	return c.decision
}

// pick returns the values of some rows.
func pick[T any](values []T, rows []int) []T { return buffer.Gather([]T{}, values, rows) }
