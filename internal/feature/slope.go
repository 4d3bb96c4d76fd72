package feature

import (
	"fmt"
	"slices"
)

// numberOf returns the position of the numeric feature of a column, or -1.
func (r *featureConfig) numberOf(column string) int {
	return slices.IndexFunc(r.Features, func(f featureSpec) bool { return f.Kind == numeric && !f.Trend && f.Column == column })
}

// sloped completes a crossed feature with slopes. Its number is the first of its names that is a numeric
// feature, or else the first that is no feature at all, which becomes one.
func (c *planCompiler) sloped(x pendingCross) {
	r, path := &c.plan.recipe, c.plan.paths[x.feature]
	at := slices.IndexFunc(x.names, func(name string) bool { return r.numberOf(name) >= 0 })
	if at < 0 {
		at = slices.IndexFunc(x.names, func(name string) bool {
			return c.index.Has(name) && !slices.ContainsFunc(r.Features, func(f featureSpec) bool { return f.Kind == category && f.name() == name })
		})
		if at < 0 {
			c.fault(path, "slope needs a numeric column among %v: add one, or remove slope", x.names)
			return
		}
		if !c.usable(fmt.Sprintf("%s[%d]", path, at), x.names[at]) {
			return
		}
		c.add(path, featureSpec{Kind: numeric, Column: x.names[at], Scale: 1})
	}
	if r.Features[r.numberOf(x.names[at])].Monotone != "" {
		c.fault(path, "%s is monotone, which its slopes by category would not be: remove slope or monotone", x.names[at])
	}
	var parts []categorySource
	for j, name := range x.names {
		if j == at {
			continue
		}
		p, ok := c.part(fmt.Sprintf("%s[%d]", path, j), name)
		if !ok {
			return
		}
		if p.Bins != nil || r.numberOf(name) >= 0 {
			c.fault(path, "%s and %s are both numeric, but slopes are of one number by categories: remove slope, or set model.gam", x.names[at], name)
			return
		}
		parts = append(parts, p)
	}
	r.Features[x.feature].Parts, r.Features[x.feature].Slope = parts, x.names[at]
}

// fillSlopes gives the categories of features with slopes the value of their number.
func (a *Applier) fillSlopes() {
	for i := range a.t.recipe.Features {
		f := &a.t.recipe.Features[i]
		if f.Slope == "" {
			continue
		}
		columns, values := a.slots.slot(a.slots.first[i])
		_, numbers := a.slots.slot(a.slots.first[a.t.recipe.numberOf(f.Slope)])
		for row, x := range numbers {
			columns[row], values[row] = columnIf(x != 0, columns[row]), x
		}
	}
}
