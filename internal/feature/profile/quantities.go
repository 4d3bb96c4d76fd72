package profile

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"parley/internal/feature/screening"
	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// Integers are taken for ids, codes or row numbers because of their name, their leading zeros, or because each occurs
// once. The label can show that they are a quantity after all: their order then predicts it, better than their exact
// values do, and beyond what the other columns say. But so does the order of row numbers in a table that was sorted by
// the label.

// WhyMeasured is the reason of the decision about a column that FindQuantities has retyped.
const WhyMeasured = "its numbers look like ids or codes, but their order predicts the label"

// FindQuantities retypes the open inputs that the label shows to be quantities.
func (t *Typed) FindQuantities() {
	var test *orderTest
	for i := range t.Columns {
		c := &t.Columns[i]
		if !c.IsInput || !c.IsOpen || t.Label < 0 || c.AsQuantity(c.Type).Reading == cell.Undecided {
			continue
		}
		if test == nil {
			test = t.newOrderTest()
		}
		switch name := oneLine(c.Name); {
		case !test.isQuantity(i):
		case c.NamesRows(c.Type):
			c.Doubt = fmt.Sprintf("column %s numbers the rows, and so is not a feature, although it predicts "+
				"the label: if new rows continue its numbers, as with a time, add %s",
				name, job.ReadOverride(c.Name, "number"))
		default:
			c.Type, c.IsMeasured = c.AsQuantity(c.Type), true
			if !c.Marked { // the unreadable cells get a warning of their own
				c.Doubt = fmt.Sprintf("column %s is a numeric feature: %s. If they do not mean the same in new rows, "+
					"add %s, or %s", name, WhyMeasured, job.ReadOverride(c.Name, "ignore"),
					job.ReadOverride(c.Name, "category"))
			}
		}
	}
}

// DoubtWarnings returns the warning about the first few doubts that are not empty, if there are any.
func DoubtWarnings(doubts []string) []param.Warning {
	const most = 3
	doubts = slices.DeleteFunc(slices.Clone(doubts), func(doubt string) bool { return doubt == "" })
	if len(doubts) == 0 {
		return nil
	}
	return []param.Warning{{Code: "uncertain_column", Message: strings.Join(doubts[:min(len(doubts), most)], ". Also, ")}}
}

// orderTest compares columns with the label, in the tested rows that have one.
type orderTest struct {
	table   *Typed
	rows    []int
	label   Cells
	classes []string             // the most frequent ones; nil if the labels are numbers
	alone   *screening.Screening // in which nothing is chosen
}

func (t *Typed) newOrderTest() *orderTest {
	const mostClasses = 3
	o := &orderTest{table: t, rows: t.testedRows()}
	labels := t.Sample.Column(t.Label, o.rows, cell.Undecided)
	reading := t.Columns[t.Label].Reading
	if numbers := ReadCells(labels.Texts, cmp.Or(reading, cell.AsNumber)); 2*len(numbers.Present()) > len(labels.Present()) {
		labels = numbers
	}
	o.rows = buffer.Gather(nil, o.rows, labels.Present())
	o.label.Texts = buffer.Map(labels.Present(), func(row int) string { return coltype.Fold(labels.Texts[row]) })
	if labels.Numbers != nil {
		o.label.Numbers = buffer.Gather(nil, labels.Numbers, labels.Present())
	} else if counts := countTexts(o.label.Texts); len(counts) > 0 {
		o.classes = slices.Sorted(maps.Keys(counts))
		slices.SortStableFunc(o.classes, func(a, b string) int { return counts[b] - counts[a] })
		o.classes = o.classes[:min(len(o.classes), mostClasses)]
	}
	o.alone = o.newScreening()
	return o
}

func countTexts(texts []string) map[string]int {
	counts := map[string]int{}
	for _, text := range texts {
		counts[text]++
	}
	return counts
}

func (o *orderTest) newScreening() *screening.Screening {
	return screening.New(o.label.Texts, o.label.Numbers, o.classes)
}

// isQuantity reports whether the order of a column's numbers predicts the label.
func (o *orderTest) isQuantity(column int) bool {
	const (
		// The order must explain a share of the label's variance, also beside the other columns. Ids often explain less,
		// by the age of an account or the place of a store, and row numbers by how their table was put together.
		idGain, rowGain = 0.15, 0.4
		// Codes have effects of their own, so the order must be clearly better than the values. Where only markers have
		// made a column categorical, it may be a little worse, since it is measured with few bins.
		overCodes, overMarked = 1.2, 0.8
	)
	if len(o.rows) < coltype.MinValues {
		return false
	}
	values := o.table.Sample.Column(column, o.rows, cell.AsNumber)
	order := o.alone.ByBins(values.Numbers, int(math.Sqrt(float64(len(o.rows))/2)))
	exact := o.alone.ByValues(nil, values.Texts)
	if slices.ContainsFunc(values.Texts, func(text string) bool { return coltype.IsMarker([]byte(text)) }) {
		return o.alone.IsPromising(order) && order.Gain > overMarked*exact.Gain
	}
	leastGain, leastAlone := idGain, idGain
	switch c := &o.table.Columns[column]; {
	case c.NamesRows(c.Type):
		leastGain, leastAlone = rowGain, rowGain
	case c.Reading == cell.AsNumber: // it only looks like row numbers, and other columns may hide its effect
		leastAlone = 0
	}
	if order.Gain < max(leastAlone, overCodes*exact.Gain) || !o.alone.IsPromising(order) || o.isSortedBy(values.Numbers) {
		return false
	}
	beside := o.besideOthers(column)
	beside.Measure(order)
	return order.Gain > leastGain && beside.IsPromising(order)
}

// besideOthers returns a screening in which the best other columns than one are chosen, without ids and row numbers.
func (o *orderTest) besideOthers(tested int) *screening.Screening {
	s := o.newScreening()
	var others []*screening.Grouping
	for i := range o.table.Columns {
		c := &o.table.Columns[i]
		if i == tested || !c.IsInput || c.Reading == cell.AsIgnored || c.WhyUnused(c.Type) != "" {
			continue
		}
		cells := o.table.cells(i, o.rows)
		mayBeCodes := c.Reading == cell.AsNumber && c.Fractions == 0
		others = append(others, s.Single(c.Name, cells.Texts, cells.Numbers, int64(len(countTexts(cells.Texts))), mayBeCodes))
	}
	s.ChooseBest(others)
	return s
}

// isSortedBy reports whether the labels are sorted, or stand in a few blocks, in the order of some numbers.
func (o *orderTest) isSortedBy(numbers []float64) bool {
	const blocksPerClass = 3 // as when sorted training, validation and test rows are concatenated
	rows := slices.DeleteFunc(buffer.Sequence[int](len(numbers)), func(row int) bool { return math.IsNaN(numbers[row]) })
	slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(numbers[a], numbers[b]) })
	if o.label.Numbers != nil {
		y := buffer.Gather(nil, o.label.Numbers, rows)
		if slices.IsSorted(y) || slices.IsSortedFunc(y, func(a, b float64) int { return cmp.Compare(b, a) }) {
			return true
		}
	}
	blocks := len(slices.Compact(buffer.Gather(nil, o.label.Texts, rows)))
	return blocks <= blocksPerClass*len(countTexts(o.label.Texts)) && 4*blocks < len(rows)
}

// LabelRows is the number of sampled rows from which LabelMeans tells hundreds of labels apart.
const LabelRows = 20_000

// LabelMeans returns the means of some rows of the features. Their numbers count by their ranks, and their categories
// and texts by their words.
func LabelMeans(labels []float64, features []Cells, rows []int) *screening.LabelMeans {
	ranks := buffer.Map(features, func(c Cells) []float64 { return screening.Standardized(screening.Ranks(c.Numbers)) })
	m := screening.NewLabelMeans()
	for _, row := range rows {
		for i, c := range features {
			if c.Numbers != nil {
				m.Add(uint64(i), ranks[i][row])
				continue
			}
			for word := range strings.FieldsSeq(c.Texts[row]) {
				m.Add(linalg.Mix(HashText([]byte(word))+uint64(i)), 1)
			}
		}
		m.EndRow(labels[row])
	}
	return m
}
