package survey

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

var periodName = regexp.MustCompile(
	`^(t|time|timestep|step|period|year|yr|quarter|month|week|day|hour)s?(no|nr|num|number|index|idx)?$`)

// namesPeriod reports whether a column is named like a number that counts time.
func namesPeriod(name string) bool { return periodName.MatchString(plainName(name)) }

// driftColumn returns a number that counts time, such as a week, if the rows are in its order and change with it, or
// nil. The draft does not split by it, since it may as well be the age of a patient or the step of an experiment.
func (d *jobDraft) driftColumn() *Column {
	const leastPeriods = 5
	if !d.supervised() || !d.choosesSplit() || d.groups.heldOut || d.splitTime() != nil || d.holdout() == 0 {
		return nil
	}
	for _, c := range d.inputs {
		if c.sample.numbers != nil && c.Distinct >= leastPeriods && namesPeriod(c.Name) && d.driftsWith(c) {
			return c
		}
	}
	return nil
}

// driftNote names the driftColumn, or is empty if there is none.
func (d *jobDraft) driftNote() string {
	c := d.driftColumn()
	if c == nil {
		return ""
	}
	return fmt.Sprintf("The rows are in the order of %s, and change with it, which a random holdout ignores. For the "+
		"score of later rows, add data.split.time=%s.", oneLine(c.Name), scalar(c.Name))
}

// driftsWith reports whether the sampled rows are sorted by a column, and the label or its slope in a numeric input has
// a trend in it. The slope is measured by the product of both, each in standard units.
func (d *jobDraft) driftsWith(period *Column) bool {
	const standardErrors = 5
	rows, label := period.sample.present(), d.survey.Label.Values
	slices.SortFunc(rows, func(a, b int) int { return cmp.Compare(d.survey.sampled[a], d.survey.sampled[b]) })
	if !slices.IsSorted(pick(period.sample.numbers, rows)) {
		return false
	}
	labels := label.sample.numbers
	if labels == nil {
		labels = oneHot(label.sample.cells, label.Top[0].Text)
	}
	times, labels := standardized(period.sample.numbers), standardized(labels)
	hasTrend := func(values []float64) bool {
		var score, variance float64
		for row, x := range standardized(values) {
			product := float64(times[row] * x)
			score, variance = score+product, variance+float64(product*product)
		}
		return score*score > standardErrors*standardErrors*variance
	}
	return hasTrend(labels) || slices.ContainsFunc(d.inputs, func(c *Column) bool {
		if c == period || !c.isNumeric() {
			return false
		}
		products := standardized(c.sample.numbers)
		for row := range products {
			products[row] *= labels[row]
		}
		return hasTrend(products)
	})
}
