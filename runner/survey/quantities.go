package survey

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/internal/job"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// Integers are taken for ids, codes or row numbers because of their name, their leading zeros, or because each occurs
// once. The label can show that they are a quantity after all: their order then predicts it, better than their exact
// values do, and beyond what the other columns say. But so does the order of row numbers in a table that was sorted by
// the label.

// quantityReading returns the reading under which a column of ids, codes or row numbers would be a quantity, or
// cell.Undecided if it cannot be one.
func (c *columnAccumulator) quantityReading(column *Column, names coltype.CategoryStats) cell.Reading {
	mostlyUnique := column.Type == Integer && column.Values <= 2*column.Distinct
	suspect := column.Type == Category || column.Type == ID || mostlyUnique
	switch {
	case !suspect || column.isLevels || column.Distinct < fewRows || column.unit != "":
		return cell.Undecided
	case c.profile.Values() == c.profile.Numbers:
		return cell.AsNumber
	case c.reading != cell.AsCategory:
		return cell.Undecided
	}
	r, _ := c.profile.BesideMarkers(c.schemaType, names)
	return r
}

// findQuantities retypes the columns that the label shows to be quantities. The user's settings stand.
func (s *Survey) findQuantities() {
	infers := s.given == nil || s.given.Data.Features == nil && s.given.Model.Init == ""
	var o *orderTest
	for i := range s.Columns {
		c := &s.Columns[i]
		asQuantity := c.asQuantity
		c.asQuantity = nil // it holds the counts of all values
		open := infers && s.source.GivenRead[c.Name] == ""
		if asQuantity == nil || !open || c == s.Label.Values || c.Type == Integer && !c.isRowNumber() {
			continue
		}
		if o == nil {
			o = s.newOrderTest()
		}
		if !o.isQuantity(c) {
			continue
		}
		if c.namesRows() {
			c.overruled = fmt.Sprintf("column %s numbers the rows, and so is not a feature, although it predicts "+
				"the label: if new rows continue its numbers, as with a time, add %s",
				oneLine(c.Name), job.ReadOverride(c.Name, "number"))
			continue
		}
		s.retype(c, asQuantity())
	}
}

// namesRows reports whether a column is a row counter by its values and by its name, or by a name that leaves no doubt.
func (c *Column) namesRows() bool {
	named := coltype.IsIDName(c.Name) || mayNumberRows.MatchString(c.Name) || c.hasWord(serialWords)
	return c.Type == ID && c.reading.IsNumber() && named || rowNumberName.MatchString(plainName(c.Name)) || c.Name == ""
}

// retype replaces a column by its profile as a quantity.
func (s *Survey) retype(c *Column, quantity Column) {
	const why = "its numbers look like ids or codes, but their order predicts the label"
	quantity.sample = newSample(c.sample.cells, cell.AsNumber)
	quantity.position, quantity.reading = c.position, cell.AsNumber
	quantity.vector, quantity.Length = c.vector, c.Length
	if !quantity.marked { // the unreadable cells get a warning of their own
		quantity.decision = &coltype.Decision{Column: c.Name, As: cell.AsNumber, Missing: quantity.Missing,
			Rows: quantity.Missing + quantity.Values, Why: why}
		quantity.overruled = fmt.Sprintf("column %s is a numeric feature: %s. If they do not mean the same in new "+
			"rows, add --ignore %[1]s, or %[3]s", oneLine(c.Name), why, job.ReadOverride(c.Name, "category"))
	}
	s.Decisions = slices.DeleteFunc(s.Decisions, func(d coltype.Decision) bool { return d.Column == c.Name })
	s.Decisions = append(s.Decisions, *quantity.decision)
	*c = quantity
	s.extrapolateColumn(c)
}

// quantityWarnings warns of the columns whose looks the label contradicts.
func (d *jobDraft) quantityWarnings() []param.Warning {
	const most = 3
	var messages []string
	for _, c := range d.inputs {
		if c.overruled != "" && d.supervised() && len(messages) < most {
			messages = append(messages, c.overruled)
		}
	}
	if messages == nil {
		return nil
	}
	return []param.Warning{{Code: "uncertain_column", Message: strings.Join(messages, ". Also, ")}}
}

// orderTest compares columns with the label, in some sampled rows of a random order.
type orderTest struct {
	survey *Survey
	rows   []int
	alone  *screening // in which nothing is chosen
}

func (s *Survey) newOrderTest() *orderTest {
	const mostRows = 5000 // enough to measure a tenth of the variance
	labeled := s.Label.Values.sample.present()
	o := &orderTest{survey: s, rows: pick(labeled, shuffled(len(labeled))[:min(len(labeled), mostRows)])}
	o.alone = o.newScreening()
	return o
}

func (o *orderTest) newScreening() *screening {
	d := &jobDraft{survey: o.survey, goal: o.survey.guessTask()}
	return d.newScreening(o.sample(o.survey.Label.Values))
}

func (o *orderTest) sample(c *Column) sampledColumn {
	return newSample(pick(c.sample.cells, o.rows), c.reading)
}

// isQuantity reports whether the order of a column's numbers predicts the label.
func (o *orderTest) isQuantity(c *Column) bool {
	const (
		// The order must explain a share of the label's variance, also beside the other columns. Ids often explain less,
		// by the age of an account or the place of a store, and row numbers by how their table was put together.
		idGain, rowGain = 0.15, 0.4
		// Codes have effects of their own, so the order must be clearly better than the values. Where only markers have
		// made a column categorical, it may be a little worse, since it is measured with few bins.
		overCodes, overMarked = 1.2, 0.8
	)
	if len(o.rows) < fewRows {
		return false
	}
	values := newSample(pick(c.sample.cells, o.rows), cell.AsNumber)
	order := byBins(o.alone, values.numbers, min(mostBins, int(math.Sqrt(float64(len(o.rows))/2))))
	exact := groupBy(o.alone, nil, func(row int) string { return values.cells[row] })
	if slices.ContainsFunc(values.cells, func(text string) bool { return coltype.IsMarker([]byte(text)) }) {
		return o.alone.isPromising(order) && order.gain > overMarked*exact.gain
	}
	leastGain := idGain
	if c.namesRows() {
		leastGain = rowGain
	}
	if order.gain < max(leastGain, overCodes*exact.gain) || !o.alone.isPromising(order) || o.isSortedBy(values.numbers) {
		return false
	}
	beside := o.besideOthers(c)
	beside.measure(order)
	return order.gain > leastGain && beside.isPromising(order)
}

// besideOthers returns a screening in which the best other columns than one are chosen, without ids and row numbers.
func (o *orderTest) besideOthers(tested *Column) *screening {
	s := o.newScreening()
	var others []*grouping
	for i := range o.survey.Columns {
		c := &o.survey.Columns[i]
		usable := c.Type != ID && c.Type != Unread && !c.isRowNumber() && o.survey.source.GivenRead[c.Name] != "ignore"
		if usable && c != tested && c != o.survey.Label.Values {
			others = append(others, s.single(c, o.sample(c), false))
		}
	}
	slices.SortStableFunc(others, func(a, b *grouping) int { return cmp.Compare(b.gain, a.gain) })
	for _, g := range others[:min(len(others), screenedColumns)] {
		s.choose(g)
	}
	return s
}

// isSortedBy reports whether the labels are sorted, or stand in a few blocks, in the order of some numbers.
func (o *orderTest) isSortedBy(numbers []float64) bool {
	const blocksPerClass = 3 // as when sorted training, validation and test rows are concatenated
	label := o.sample(o.survey.Label.Values)
	rows := slices.DeleteFunc(buffer.Sequence[int](len(numbers)), func(row int) bool { return math.IsNaN(numbers[row]) })
	slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(numbers[a], numbers[b]) })
	if label.numbers != nil {
		y := pick(label.numbers, rows)
		if slices.IsSorted(y) || slices.IsSortedFunc(y, func(a, b float64) int { return cmp.Compare(b, a) }) {
			return true
		}
	}
	blocks, classes := len(slices.Compact(pick(label.cells, rows))), int(o.survey.Label.Values.Distinct)
	return blocks <= blocksPerClass*classes && 4*blocks < len(rows)
}
