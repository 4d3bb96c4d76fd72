package fitting

import (
	"fmt"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// This file has what differs under Spec.Trees.

// MostRowsWithSingles is the size of a table up to which trees keep the categories that occur only once. The statistics
// of such a category still help to predict its next row. In larger tables they would mostly fill the dictionaries.
const MostRowsWithSingles = 1 << 17

// MaxTreeCategories is the most categories that a feature of trees keeps under the current rules.
const MaxTreeCategories = 1 << 17

// maxTreeCategories returns the most categories that a feature keeps. Every trainer has the statistics of all of them.
// Without statistics, each needs a bin of a histogram.
func (p *Plan) maxTreeCategories() int {
	if p.config.Rules.Has(compat.CategoryStatistics) {
		return MaxTreeCategories
	}
	return 4094
}

// finishForTrees makes the features of t keep the order of their numbers, and give a row at most one category.
func (t *transformBuilder) finishForTrees() error {
	moments := t.fit.features.momentsByColumn()
	for i := range t.States {
		switch b, spec := &t.States[i], &t.Config.Features[i]; {
		case spec.Slope != "" && !spec.IsProduct():
			return param.Errorf(param.Invalid, "%s: %s would have a slope for each category, which trees cannot split: remove the cross", t.plan.paths[i], spec.Name())
		case spec.IsCross():
			b.Other = true // unseen combinations go to (other), since trees cannot use Averages
		case spec.Kind == feature.NumericKind:
			if inferred := i >= len(t.fit.features.listed); !spec.Trend && !t.plan.warm.continues(i) &&
				(inferred || !spec.Standardize) {
				spec.Standardize = fitFloat32(b)
			}
			b.Far = 0
			widenRange(b, moments[spec.Column], t.Config.Rules)
			addTreeIndicator(b, t.Config.Rules)
		case spec.Kind == feature.BinnedKind:
			addTreeIndicator(b, t.Config.Rules)
		}
	}
	for _, name := range t.plan.config.Auto {
		if why := t.fit.whyNotForTrees(name); why != "" && len(t.States) == 0 {
			return param.Errorf(param.Invalid, "data.features: no feature is left without column %s: %s", name, why)
		}
	}
	return nil
}

// addTreeIndicator adds a missing indicator to a feature that had no missing values in training. With it, a split can
// send a missing number to the child with more rows, whereas the imputed mean of a skewed column would go to the
// smaller child. A constant feature is never split, and needs none.
func addTreeIndicator(b *feature.State, rules compat.DataRules) {
	if rules.Has(compat.TreeIndicators) && !b.Indicator && !b.Constant {
		b.Indicator, b.Complete = true, true
	}
}

// fitFloat32 sets the scale of a numeric feature of trees, and reports whether it must be centered because float32
// could not tell its values apart. Other features are not centered: subtracting the large mean of a heavy-tailed column
// would round its small numbers to the same value.
func fitFloat32(b *feature.State) (center bool) {
	const tiny = 1e-30
	b.Deviation = 1
	if b.Range == nil || b.Range[0] == b.Range[1] {
		return false
	}
	width := b.Range[1] - b.Range[0]
	if width < tiny && b.Far == 0 {
		b.Deviation = width
		return true
	}
	return width < narrow*math.Abs(b.Range[0])
}

// whyNotForTrees says why an inferred column is left out, or returns "".
func (f *Fit) whyNotForTrees(name string) string {
	column, auto := f.plan.index.Of(name), f.plan.auto.Of(name)
	if !f.plan.spec.Trees || auto < 0 || f.reading(name) != cell.AsCategory {
		return ""
	}
	switch n, values := f.categoryStatsOf(column, auto), f.columns.Columns[column].Values(); {
	case f.features.auto[auto].values.full:
		return "it has too many distinct values for trees: to use it, train a linear model or fm with data.hash"
	case coltype.IsText(n, values) && 2*n.Distinct > values &&
		(f.plan.config.Rules.IsFrozen() || coltype.HardlyRecur(n.Distinct, values)):
		return fmt.Sprintf("its values are text documents, which trees cannot split: to use them, train a linear model with data.text={field: %s}", name)
	}
	return ""
}

// limited returns the categories that may get a column. For trees these are the maxTreeCategories most frequent ones,
// plus one with a count of 0, which makes the feature get a column for (other).
func (p *Plan) limited(d *categoryCounts, minCount int64) *categoryCounts {
	most := p.maxTreeCategories()
	if !p.spec.Trees || d.named() <= most {
		return d
	}
	frequent := d.countsFrom(minCount)
	if len(frequent) <= most {
		return d
	}
	slices.Sort(frequent)
	least, top := frequent[len(frequent)-most-1], newCategoryCounts(maxCategories)
	for name, n := range d.all {
		if n > least {
			top.addNew(name, n)
		}
	}
	// Of the categories with the count least, the first by name fill the remaining places, and the next gets the 0.
	for m := d.sorted(); m.Valid() && top.named() <= most; m.Next() {
		if m.Count() == least {
			top.addNew(m.Key(), least*int64(bit(top.named() < most)))
		}
	}
	return &top
}

// countsFrom returns the counts that are at least minCount.
func (d *categoryCounts) countsFrom(minCount int64) []int64 {
	counts := make([]int64, 0, d.named())
	for _, n := range d.all {
		if n >= minCount {
			counts = append(counts, n)
		}
	}
	return counts
}

// exceedsTrees reports whether over 1% of the rows have a recurring category that is not among the most frequent.
func (d *categoryCounts) exceedsTrees(most int, minCount int64) bool {
	const recurring = 3
	if d == nil || d.named() <= most {
		return false
	}
	frequent := d.countsFrom(max(recurring, minCount))
	slices.Sort(frequent)
	return 100*linalg.Sum(frequent[:max(0, len(frequent)-most)]) > d.singles.Distinct+d.namedRows()
}
