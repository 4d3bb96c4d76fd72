package feature

import (
	"cmp"
	"fmt"
	"math"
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

// mainEffect returns the position of the categorical feature by whose categories f has slopes, or -1.
func (r *featureConfig) mainEffect(f *featureSpec) int {
	return slices.IndexFunc(r.Features, func(g featureSpec) bool { return f.Slope != "" && g.Slope == "" && slices.Equal(g.Parts, f.Parts) })
}

// centerSlopes sets the mean and the deviation of feature i, which has slopes. Far from 0, its number would make its
// columns nearly collinear with its main effect. So it is centered if the job has that, which leaves the possible
// models the same. Training scales the columns, unless they are hashed.
func (f *Fit) centerSlopes(t *Transform, i int) {
	r, b := &t.recipe, &t.blocks[i]
	at := r.numberOf(r.Features[i].Slope)
	if w := &f.plan.warm; w.continues(i) {
		b.Mean, b.Deviation = w.blocks[i].Mean, w.blocks[i].Deviation
	} else if m := f.features[at].moments; m.present > 0 && !r.Features[at].Standardize {
		var number fittedFeature
		number.set(m, true, r.Rules)
		if r.mainEffect(&r.Features[i]) >= 0 {
			b.Mean = number.Mean
		}
		if r.HashBits > 0 {
			b.Deviation = max(number.Deviation, math.Abs(number.Mean-b.Mean))
		}
	}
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
		mean, deviation := a.t.blocks[i].Mean, cmp.Or(a.t.blocks[i].Deviation, 1)
		for row, number := range numbers {
			x := float32(min(max((float64(number)-mean)/deviation, -math.MaxFloat32), math.MaxFloat32))
			columns[row], values[row] = columnIf(x != 0, columns[row]), x
		}
	}
}
