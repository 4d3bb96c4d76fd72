package fitting

import (
	"fmt"
	"math"

	"parley/internal/feature"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/internal/rows/table"
)

// unseenCategoryStats counts the rows of an evaluation set whose category does not occur in the
// training data.
type unseenCategoryStats struct {
	unseen, rows int64
	example      string // the most frequent of these values
	most         int64  // its rows
	// once counts the categories with a single training row, and trained all training rows.
	once, trained int64
}

func (n *unseenCategoryStats) add(name []byte, rows int64) {
	n.unseen += rows
	if rows > n.most || rows == n.most && string(name) < n.example {
		n.example, n.most = string(name), rows
	}
}

// notable reports whether unseen categories make up a share of the rows, and clearly more than chance explains. Any
// column with many rare values has some in new rows: by the Good-Turing estimate, their share is that of the training
// rows whose category occurs once. The count must exceed twice that estimate by three Poisson standard deviations.
func (n *unseenCategoryStats) notable(share float64) bool {
	unseen, expected := float64(n.unseen), float64(n.rows)*float64(n.once)/float64(max(1, n.trained))
	return unseen >= share*float64(n.rows) && unseen > float64(2*expected)+float64(3*math.Sqrt(expected))
}

// unseenCategoriesOf counts the test rows whose category is known neither from training nor to the earlier model of a
// warm start, which b then includes. A count that is not notable may be too high.
func unseenCategoriesOf(b *feature.State, train, test *categoryCounts) (n unseenCategoryStats) {
	trained := train.tally()
	n.trained, n.once = trained.Rows, trained.Once
	n.rows, n.unseen = test.tally().Rows, test.singles.Distinct // singles do not occur in training
	bound := n
	test.eachAbsentFrom(train, bound.add)
	if !bound.notable(0) { // this spares building the index of b, which can only lower the count
		return bound
	}
	test.eachAbsentFrom(train, func(name []byte, rows int64) {
		if !b.HasCategory(name) {
			n.add(name, rows)
		}
	})
	return n
}

// eachAbsentFrom calls visit with the categories of d that e lacks, in no particular order. It compares partition with
// partition, which is several times faster than merging them all.
func (d *categoryCounts) eachAbsentFrom(e *categoryCounts, visit func(name []byte, rows int64)) {
	ofE := e.byPartition()
	for p, runs := range d.byPartition() {
		others := dictionary.MergeStored(ofE[p])
		for m := dictionary.MergeStored(runs); m.Valid(); m.Next() {
			if !others.SkipTo(m.Key()) {
				visit(m.Key(), m.Count())
			}
		}
	}
}

// UnseenIn warns of categories that the training data lacks, and that surprisingly many rows of test have, or of the
// held-out rows if that is nil. t is the Transform that Finish has made.
func (f *Fit) UnseenIn(t *feature.Transform, test *Fit) []param.Warning {
	def := t.Definition()
	set := "test"
	share := 0.01
	advice := "check their spelling, or train on rows that have them"
	if test == nil { // new categories among later rows or other groups are ordinary, and the score accounts for them
		test = f.held
		set = "holdout"
		share = 0.1
		advice = "if new rows will be like these, add features that describe the categories"
	}
	if test == nil || def.Config.HashBits > 0 {
		return nil
	}
	parts := f.module.unseen(&test.module, f.plan.tables, share)
	trained, tested := f.features.dictionaries(), test.features.dictionaries()
	counts := make([]unseenCategoryStats, len(def.States))
	parallel.Do(len(counts), int(t.Columns()), func(i int) {
		if spec := &def.Config.Features[i]; spec.IsPlain() {
			counts[i] = unseenCategoriesOf(&def.States[i], trained[spec.Name()], tested[spec.Name()])
		}
	})
	for i, n := range counts {
		if n.notable(share) {
			parts = append(parts, fmt.Sprintf("%s in %d of %d rows (such as %s)", def.Config.Features[i].Name(),
				n.unseen, n.rows, table.Quote(n.example)))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return []param.Warning{param.Warningf("unseen_categories",
		"the %s rows have unseen categories, which the model was not trained on: %s: %s", set, feature.ListOf(parts), advice)}
}
