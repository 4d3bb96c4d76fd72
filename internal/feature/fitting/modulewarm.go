package fitting

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/usermodel"
)

// continueInputs has a warm start of a user's model read its inputs as the earlier model did. The new rows alone may
// not show that a column has floats, or what is between the elements of its lists.
func (c *planCompiler) continueInputs(earlier *feature.Config) {
	r := &c.plan.config
	for i := range r.Inputs {
		in := &r.Inputs[i]
		at := slices.IndexFunc(earlier.Inputs, func(was feature.ModuleInput) bool { return was.Name == in.Name })
		if at < 0 {
			continue
		}
		was := &earlier.Inputs[at]
		if earlier.IsNumeric(was.Columns()[0]) != r.IsNumeric(in.Columns()[0]) {
			c.Fault(initPath, "only one of the job and the model standardizes %s: use the same data.features", in.Name)
		}
		if in.Type == "" && was.Type == usermodel.Float {
			in.Type = usermodel.Float
		}
		if in.List && in.Separator == "" {
			in.Separator = was.Separator
		}
	}
}

// keepIDs adds to a dictionary the ids that the earlier model has for its tables.
func (w *warmStart) keepIDs(d *feature.IDDictionary) {
	if w.WarmStartModel == nil || w.Transform == nil {
		return
	}
	for _, was := range w.Transform.Definition().Dictionaries {
		if slices.ContainsFunc(was.Tables, func(table string) bool { return slices.Contains(d.Tables, table) }) {
			ids := slices.Concat(was.Values.Strings(), d.Values.Strings())
			slices.Sort(ids)
			d.Values = feature.CategoriesOf(slices.Compact(ids))
			d.ZeroPads = d.ZeroPads || was.ZeroPads
		}
	}
}
