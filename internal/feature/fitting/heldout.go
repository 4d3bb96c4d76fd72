package fitting

import (
	"slices"

	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/plan"
	"parley/internal/rows/batch"
	"parley/internal/rows/table"
)

// Features are fitted to the training rows alone. If held-out rows helped to choose a dictionary, a rare category would
// get a weight only if it recurs among them, and their score would be better than that of new rows. So a Fit counts the
// rows that are not trained on in a second Fit, f.held. That one finds their bad rows and classes, and their categories
// for a warning.

// holdsOutAtRandom reports whether a Fit sets the rows of data.holdout aside by their positions.
func (s *Spec) holdsOutAtRandom() bool { return s.FitsTrainingRows && s.Holdout > 0 && s.Split == nil }

// HoldsOut reports whether a Fit keeps some rows out of the statistics of the features.
func (s *Spec) HoldsOut() bool { return s.Split != nil || s.holdsOutAtRandom() }

// rowSelection is the memory for some rows of a batch.
type rowSelection struct {
	rows  []int
	batch table.Batch
}

// Add counts the rows of a batch that has the columns of Plan.Want, and adds unusable rows to b.Bad. Bad rows only
// count as such. Under data.split, call AddSplit instead for the training data.
func (f *Fit) Add(b *table.Batch, first BatchOrigin) {
	if !f.plan.spec.holdsOutAtRandom() {
		f.add(b, first)
		return
	}
	var weights []float64
	if f.plan.spec.Counted && f.binding.WeightAt >= 0 {
		f.in.Start(b, &f.binding)
		weights = f.in.Numbers(f.binding.WeightAt).Values
	}
	f.AddSplit(b, first, func(row int) bool {
		if weights == nil {
			return f.fitAt(first.position(row)) == f
		}
		return f.plan.spec.trainedCount(first.position(row), max(1, batch.Count(weights[row]))) > 0
	})
}

// AddSplit is Add with a given split: trains reports whether a row of the batch is a training row.
func (f *Fit) AddSplit(b *table.Batch, first BatchOrigin, trains func(row int) bool) {
	f.some.rows, f.held.some.rows = f.some.rows[:0], f.held.some.rows[:0]
	for row := range b.Rows {
		some := &f.held.some
		if trains(row) {
			some = &f.some
		}
		some.rows = append(some.rows, row)
	}
	f.addSelected(b, first)
	f.held.addSelected(b, first)
}

// addSelected counts the rows of a batch that f.some lists.
func (f *Fit) addSelected(b *table.Batch, first BatchOrigin) {
	if len(f.some.rows) == 0 {
		return
	}
	f.some.batch.Select(b, f.some.rows)
	first.rows = f.some.rows
	f.add(&f.some.batch, first)
	for _, bad := range f.some.batch.Bad {
		b.Bad.Mark(f.some.rows[bad.Row], bad.Code, bad.Reason)
	}
}

// fitAt returns the Fit that counts the row at a position of the dataset: f, or f.held if data.holdout selects the row.
func (f *Fit) fitAt(position int64) *Fit {
	if s := &f.plan.spec; s.holdsOutAtRandom() && plan.HeldOut(position, s.Holdout, s.Fold) {
		return f.held
	}
	return f
}

// trainedCount returns how many of the n single rows that the row at a position stands for are trained on.
func (s *Spec) trainedCount(position, n int64) int64 {
	return n - plan.HeldOutCount(position, n, s.Rows, s.Holdout, s.Fold)
}

// AllRows returns the statistics of the training rows and the held-out rows together, as far as Summary and Labels
// need them. It lacks those of the features, which can be as large as the data.
func (f *Fit) AllRows() *Fit {
	if f.held == nil {
		return f
	}
	if f.all != nil {
		return f.all
	}
	f.all = f.plan.newFit()
	f.all.mergeTotals(f)
	f.all.mergeTotals(f.held)
	for i := range f.features.auto {
		f.all.features.auto[i].describeBoth(&f.features.auto[i], &f.held.features.auto[i])
	}
	// The label offset is derived from this range, so it must be the range of the training rows alone.
	if f.plan.spec.FitsTrainingRows && f.labels.exact.least <= f.labels.exact.most {
		f.all.labels.exact.least, f.all.labels.exact.most = f.labels.exact.least, f.labels.exact.most
	}
	return f.all
}

// describeBoth sets the receiver's category statistics to those of the training and held-out rows together. If the
// training rows have very many, the others count as different ones, which spares copying them.
func (a *inferredColumnStats) describeBoth(train, held *inferredColumnStats) {
	const mostCopied = 10_000
	if train.values.full || train.values.distinct() > mostCopied {
		both, more := train.categoryStats(), held.categoryStats()
		if !train.values.full {
			both.Merge(coltype.CategoryStats{Distinct: more.Distinct, Words: more.Words, Bytes: more.Bytes})
		}
		a.described = &both
		return
	}
	a.values.singles = held.values.singles
	for _, d := range []*categoryCounts{&train.values, &held.values} {
		for name, n := range d.all {
			a.values.add(name, n)
		}
	}
}

// ReadingsOfAllRows returns the column types of Readings, adjusted so that the rows of a random holdout can be parsed
// too. A column that is numeric or a datetime in the training rows gets the type and notation that all of its cells
// suggest. changed reports whether any column was adjusted. Open columns have the types of all rows anyway.
func (f *Fit) ReadingsOfAllRows() (readings map[string]cell.Reading, changed bool) {
	readings = f.Readings()
	if readings == nil || !f.plan.spec.holdsOutAtRandom() {
		return readings, false
	}
	marked := f.markedColumns()
	for name, r := range f.AllRows().Readings() {
		if r == cell.AsCategory && slices.Contains(marked, name) { // the markers of the held-out rows may be uncounted
			continue
		}
		if was := readings[name]; r != was && r != cell.AsIgnored && was != cell.AsCategory && was != cell.AsIgnored {
			readings[name], changed = r, true
		}
	}
	return readings, changed
}

// UseAllLabels makes Finish take the classes, the ids of events and the number of sparse columns from all rows, so that
// the model can represent the held-out rows. No rows may be added afterwards.
func (f *Fit) UseAllLabels() {
	all := f.AllRows()
	f.labels.rounded = all.labels.rounded
	f.labels.exact = all.labels.exact
	f.largestColumn = all.largestColumn
	if f.events != nil && f.held != nil {
		f.events.merge(f.held.events)
		f.held.events = new(eventStats)
	}
}
