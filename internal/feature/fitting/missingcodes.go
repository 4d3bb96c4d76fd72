package fitting

import (
	"fmt"
	"maps"
	"slices"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/plan"
	"parley/internal/rows/table"
)

// This file is about numbers that stand for a missing value, such as -999 among positive ones. The first pass finds them.
// In a feature, the usual ones are missing values from the second pass on. The missing indicator then has their effect,
// so little is lost if they were real numbers. In a label they are refused, and all others get a warning. The entry
// number in data.read says that a column has no codes. Numbers such as -999 eur are only parsed once their notation is
// known, so their codes take one more pass.

// missingCodes returns the codes of each column in which they count as missing values.
func (f *Fit) missingCodes() (codes map[string][]float64) {
	for i, name := range f.plan.names {
		if found := f.columns.Columns[i].UsualMissingCodes(); found != nil && f.mayHaveCodes(i) && f.imputes(i) {
			codes = with(codes, name, found)
		}
	}
	return codes
}

// NextFindings returns the Findings for a pass that follows f. hasNewCodes says that they have the codes of some
// formatted numbers, which f has counted as numbers. That happens at most once for each column.
func (f *Fit) NextFindings() (next *plan.Findings, hasNewCodes bool) {
	next = new(*f.Findings())
	next.MissingCodes = maps.Clone(next.MissingCodes)
	for name, codes := range f.AllRows().missingCodes() {
		if next.MissingCodes[name] == nil && f.reading(name).HasFormat() {
			next.MissingCodes, hasNewCodes = with(next.MissingCodes, name, codes), true
		}
	}
	return next, hasNewCodes
}

// mayHaveCodes reports whether a column has numbers, and the job has not confirmed all of them.
func (f *Fit) mayHaveCodes(column int) bool {
	name := f.plan.names[column]
	if f.columns.modes[column] != profileNumbers || f.plan.spec.Given[name] == cell.AsNumber {
		return false
	}
	// The numbers of a label with few values are classes.
	if column == f.binding.LabelAt && len(f.columns.Columns[column].Tails[0]) < stats.TailSize {
		return false
	}
	r := f.reading(name)
	return r == cell.Undecided || r.IsNumber()
}

// imputes reports whether a column is a numeric feature, in which a code does more harm than a missing value.
// Trees split it off. The features of a warm start have learned it as a number.
func (f *Fit) imputes(column int) bool {
	p, name := f.plan, f.plan.names[column]
	r, spec := &p.config, &p.spec
	reading := f.reading(name)
	refuses := func(x feature.Feature) bool { return x.Column == name && x.Refuse }
	switch {
	case r.Rules.IsFrozen() || spec.Trees || spec.Module != nil || spec.Decomposition.isNonnegative():
		return false
	case p.isElement(name) || reading == cell.Duration || slices.Contains(r.Reserved(), name):
		return false
	case reading.HasFormat() && reading != f.binding.Readings[column]: // this pass has missed most of its numbers
		return false
	}
	return p.auto.Has(name) || spec.Earlier == "" && r.IsNumeric(name) && !slices.ContainsFunc(r.Features, refuses)
}

// CheckLabelCodes returns an Invalid error if a numeric label has usual codes. They would ruin the model.
func (f *Fit) CheckLabelCodes() error {
	all, at := f.AllRows(), f.binding.LabelAt
	if at < 0 || f.plan.config.Rules.IsFrozen() || !f.columns.hasNumericLabel() || !all.mayHaveCodes(at) {
		return nil
	}
	if all.columns.Columns[at].UsualMissingCodes() == nil {
		return nil
	}
	values, rows := all.columns.Columns[at].SuspectedMissingCodes()
	return param.Errorf(param.Invalid, "the label %s has %s in %d of %d rows, far from all other values: if that is "+
		"a code for a missing value, set data.missing=[%[2]s] and data.quality.max_bad_rows=%[3]d to leave these rows "+
		"out, and otherwise set data.read={%[1]s: number}", f.plan.names[at], values, rows, all.rows)
}

// whyCodes is the reason of the decision about a column whose codes count as missing values.
func whyCodes(column string, codes []float64) string {
	texts := buffer.Map(codes, func(x float64) string { return string(table.AppendNumber(nil, x)) })
	return fmt.Sprintf("a usual code far from all other values counts as missing (%s): if it is a real number, set "+
		"data.read={%s: %s}", feature.ListOf(texts), column, cell.AsNumber)
}

// MissingCodes warns of the numbers that may be codes, and are still used as numbers.
func (f *Fit) MissingCodes() (all []param.Warning) {
	const most = 10
	more := 0
	for i, name := range f.plan.names {
		values, rows := f.columns.Columns[i].SuspectedMissingCodes()
		if values == "" || !f.mayHaveCodes(i) {
			continue
		}
		if len(all) == most {
			more++
			continue
		}
		message := fmt.Sprintf("column %s has %s in %d of %d rows, far from all other values: if that is a code for a "+
			"missing value, set data.missing=[%s]", name, values, rows, f.rows, values)
		if i == f.binding.LabelAt || i == f.binding.WeightAt || i == f.binding.ExposureAt || i == f.binding.OffsetAt {
			message += ", and data.quality.max_bad_rows to leave these rows out"
		}
		all = append(all, param.Warning{Code: "missing_value_code", Message: message})
	}
	if more > 0 {
		all[most-1].Message += fmt.Sprintf(" (%d more columns have such values: parley data profile names them)", more)
	}
	return all
}
