package fitting

import (
	"slices"

	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// assumeTimes reads those Spec.LikelyTimes as datetimes whose type is inferred, and removes the others from the list.
func (c *planCompiler) assumeTimes() {
	r := &c.plan.config
	c.plan.spec.LikelyTimes = slices.DeleteFunc(slices.Clone(c.spec.LikelyTimes), func(name string) bool {
		return r.Read[name] != cell.Undecided || !slices.Contains(r.Auto, name)
	})
	for _, name := range c.plan.spec.LikelyTimes {
		r.Read = with(r.Read, name, cell.AsTime)
	}
}

// ConfirmsTimes reports whether all columns have the types that they would have without Spec.LikelyTimes.
func (f *Fit) ConfirmsTimes() bool {
	for _, name := range f.plan.spec.LikelyTimes {
		p := &f.columns.Columns[f.plan.index.Of(name)]
		if p.Numbers > 0 || p.Decide(f.plan.spec.Kinds[name], coltype.CategoryStats{}) != cell.AsTime {
			return false
		}
		// A row with a stray among the datetimes is bad, and so is missing from the statistics of the other columns.
		if p.Times < p.Values() && slices.ContainsFunc(f.plan.config.Auto, f.columns.typeNeedsStatistics) {
			return false
		}
	}
	return true
}

// typeNeedsStatistics reports whether a column's type may depend on its coltype.CategoryStats, beside its profile.
func (cf *columnFit) typeNeedsStatistics(name string) bool {
	p := &cf.Columns[cf.plan.index.Of(name)]
	return p.Clocks+p.Periods+p.Durations > 0 || p.Limits(cell.Undecided) != cell.Undecided ||
		p.Numbers > 0 && (p.Values() > p.Numbers || coltype.HasIDWord(name) || coltype.IsCodeName(name))
}
