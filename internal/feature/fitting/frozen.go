package fitting

import (
	"parley/internal/job/compat"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// This file infers types as releases up to 0.7.0 did. Their checkpoints have no transform, so an interrupted job is
// resumed by fitting its data again. It must not change.

// frozenType returns the reading of an inferred column, and whether that takes its markers for missing values.
func (f *Fit) frozenType(column, auto int) (r cell.Reading, marked bool) {
	p, kind := &f.columns.Columns[column], f.plan.spec.Kinds[f.plan.names[column]]
	names := f.frozenCategoryStats(column, auto)
	names.RowNumbers = f.numbersRows(column)
	return p.WithMarkers(p.Decide(kind, names), kind, names, false)
}

// numbersRows reports whether a column is a row counter. A random holdout leaves gaps in one, so all rows are examined.
func (f *Fit) numbersRows(column int) bool {
	c := &f.columns.stats[column]
	if f.held != nil && f.plan.spec.holdsOutAtRandom() {
		c = &f.AllRows().columns.stats[column]
	}
	return f.columns.Columns[column].Fractions+f.columns.Columns[column].Others == 0 && c.counts()
}

// counts reports whether a column of integers has the range and the mean of row numbers that begin at 0 or 1.
func (c *columnStats) counts() bool {
	n := float64(c.numbers)
	if c.least != 0 && c.least != 1 || c.most-c.least != n-1 {
		return false
	}
	return c.total.Over(c.numbers) == (c.least+c.most)/2
}

// frozenCategoryStats is categoryStatsOf.
func (f *Fit) frozenCategoryStats(column, auto int) coltype.CategoryStats {
	n := f.features.auto[auto].categoryStats()
	// Bytes and Words are weighted by the row counts and the profile is not, so the two cannot be compared.
	if f.plan.spec.Counted {
		n.Bytes, n.Words = 0, 0
	}
	n.IDName = isIDName(f.plan.names[column], f.plan.config.Rules)
	n.CodeName = f.plan.config.Rules.Has(compat.CodeNames) && coltype.IsCodeName(f.plan.names[column])
	if f.plan.spec.Decomposition.mayCountTerm(&f.columns.Columns[column]) {
		n.IDName, n.CodeName = false, false
	}
	n.RatioName = f.columns.Columns[column].Clocks > 0 && coltype.IsRatioName(f.plan.names[column])
	n.DurationName = f.columns.Columns[column].Durations > 0 && coltype.IsDurationName(f.plan.names[column])
	return n
}

// isIDName reports whether some rules take a column for ids by its name.
func isIDName(name string, rules compat.DataRules) bool {
	if rules.Has(compat.StrictIDNames) {
		return coltype.IsIDName(name)
	}
	return rules.Has(compat.IDNames) && coltype.HasIDWord(name)
}
