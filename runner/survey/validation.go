package survey

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/feature/screening"
	"parley/internal/param"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
)

// A draft chooses its holdout to resemble the rows that the model will later predict: the latest rows, whole groups
// such as customers, rows together with their copies, or random rows.

// choosesSplit reports whether the user has left data.split open.
func (d *jobDraft) choosesSplit() bool { return d.given.Data.Split == nil && !d.given.Data.NoSplit }

// keepsRowsTogether reports whether the draft splits by groups or by copies.
func (d *jobDraft) keepsRowsTogether() bool { return d.gap.heldOut || d.copies.heldOut() }

// splitNotes say what the user must know about related rows.
func (d *jobDraft) splitNotes() []string {
	notes := []string{d.gap.note(), d.copies.note()}
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

// Warnings returns what the report of the drafted job must say, since no split of the draft prevents it: that its
// holdout score or its probabilities may not hold for new rows, or that its model is not the best one for known groups.
func (d *Draft) Warnings() (all []param.Warning) {
	j := d.draft
	all = j.gap.warnings(j.holdout() > 0)
	if j.copies != nil && j.copies.Oversampled {
		all = append(all, param.Warningf("oversampled_class", "only some classes have copies of their rows, as after "+
			"oversampling, so their predicted probabilities are too high: train without the copies, and set "+
			"model.threshold to find more rows of a rare class"))
	}
	return slices.Concat(all, j.labelWarnings(), j.quantityWarnings())
}

// datesRows reports whether the column could be the timestamp of the rows.
func (c *Column) datesRows() bool {
	if c.Type != Time || c.dateless || checkColumnName(c.Name) != "" {
		return false
	}
	n := c.Numbers
	return coltype.Datetimes{Name: c.Name, Values: c.Values, Missing: c.Missing + c.mismatches, Distinct: c.Distinct,
		LowerQuartile: n.Quartiles[0], UpperQuartile: n.Quartiles[2], Latest: n.Max}.DatesRows()
}

// splitTime returns the column by whose times the drafted job holds out rows, or nil.
func (d *jobDraft) splitTime() *Column {
	switch i := slices.IndexFunc(d.inputs, (*Column).datesRows); {
	case !d.choosesSplit() || d.gap.heldOut:
		return nil
	case d.events != nil:
		return d.events.time
	case d.gap.later:
		return d.gap.columns[0]
	case i >= 0 && d.predictsLater(d.inputs[i]):
		return d.inputs[i]
	}
	return nil
}

// negligibleHoldout is the share of the rows that adds too little to a model to be worth a refit.
const negligibleHoldout = 0.03

// sufficientHoldout returns the share of random rows that measures a model well. It is 1 for other holdouts, and where
// the rows of the rarest class are not known.
func (d *jobDraft) sufficientHoldout() float64 {
	// The metrics of a class with enoughOfClass rows have a relative standard error of about 1%.
	const enoughRows, enoughOfClass, steps = 100_000, 10_000, 10_000
	given := &d.given.Data
	random := given.Split == nil && !d.gap.heldOut && d.splitTime() == nil && (d.copies == nil || !d.copies.Oversampled)
	if !d.supervised() || !random || given.Holdout > 0 || given.Fold > 0 || d.mapsLabel() {
		return 1
	}
	label := d.survey.Label.Values
	rarest := label.Values - label.Top[0].Rows // a quantity may be 0 in nearly all rows
	if d.goal.kind == "softmax" || !label.isNumeric() || label.Distinct <= screening.FewClasses {
		rarest = label.rarest
	}
	share := max(enoughRows/float64(label.Values), enoughOfClass/float64(max(1, rarest)))
	return math.Ceil(share*steps) / steps
}

// trainingRows returns the sampled rows that have a label and are not held out, at random or as the latest ones. Only
// their labels may help to choose the features and the kind of model. Under a split by group, or one that the user gives,
// the held-out rows are not known before the job runs, so all labeled rows are returned.
func (d *jobDraft) trainingRows() []int {
	rows, share := d.survey.Label.Values.sample.Present(), d.holdout()
	if share > 0 && d.given.Data.Holdout > 0 {
		share = d.given.Data.Holdout
	}
	if time := d.splitTime(); time != nil && share > 0 {
		slices.SortStableFunc(rows, func(a, b int) int { return cmp.Compare(time.sample.Numbers[a], time.sample.Numbers[b]) })
		return rows[:len(rows)-int(math.Ceil(share*float64(len(rows))))]
	}
	if d.given.Data.Split != nil || d.keepsRowsTogether() {
		return rows
	}
	return slices.DeleteFunc(rows, func(row int) bool { return plan.HeldOut(d.survey.sampled[row], share, d.given.Data.Fold) })
}
