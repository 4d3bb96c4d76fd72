package feature

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/job/compat"
)

// numberOf returns the position of the numeric feature of a column, or -1.
func (r *featureConfig) numberOf(column string) int {
	return slices.IndexFunc(r.Features, func(f featureSpec) bool { return f.Kind == numeric && !f.Trend && f.Column == column })
}

// sloped resolves a cross with slope: true. Its slope is the first of its columns that is a numeric feature, or else
// the first that is not a feature, which then becomes a numeric one.
func (c *planCompiler) sloped(x pendingCross) {
	r, path := &c.plan.config, c.plan.paths[x.feature]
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
		if r.Rules.Has(compat.Products) && r.mayMultiply(p) {
			r.Features[x.feature].Factors = append(r.Features[x.feature].Factors, name)
			continue
		}
		if p.Bins != nil || r.numberOf(name) >= 0 {
			c.fault(path, "the slope of %s cannot depend on %s, which is numeric too: remove slope, or set model.gam", x.names[at], name)
			return
		}
		parts = append(parts, p)
	}
	r.Features[x.feature].Parts, r.Features[x.feature].Slope = parts, x.names[at]
}

// isCross reports whether the feature has combinations or slopes.
func (f *featureSpec) isCross() bool { return len(f.Parts) > 1 || f.Slope != "" }

// isProduct reports whether the feature is a product of numeric features without a categorical part. Its single model
// column is laid out like the category (other).
func (f *featureSpec) isProduct() bool { return f.Slope != "" && len(f.Parts) == 0 }

// Numbers returns the numeric columns of a feature with slopes, or nil for other features. Their product is the value
// of the row's category, instead of 1.
func (f *featureSpec) Numbers() []string {
	if f.Slope == "" {
		return nil
	}
	return append([]string{f.Slope}, f.Factors...)
}

// withNumbers returns a crossed feature in which some parts are numbers instead of categories.
func (f featureSpec) withNumbers(columns []string) featureSpec {
	f.Parts = slices.DeleteFunc(slices.Clone(f.Parts), func(p categorySource) bool { return slices.Contains(columns, p.Name) })
	f.Slope, f.Factors = columns[0], columns[1:]
	return f
}

// mayMultiply reports whether a part of a cross may be used as a numeric factor instead of as categories: its column is
// a numeric feature without a monotone constraint, and is neither binned here nor a categorical feature too.
func (r *featureConfig) mayMultiply(p categorySource) bool {
	at := r.numberOf(p.Name)
	return at >= 0 && p.Bins == nil && r.Features[at].Monotone == "" && r.categoryOf([]categorySource{p}) < 0
}

// categoryOf returns the position of the feature without slopes that has these parts in any order, or -1.
func (r *featureConfig) categoryOf(parts []categorySource) int {
	return slices.IndexFunc(r.Features, func(f featureSpec) bool {
		lacks := func(p categorySource) bool { return f.partAt(p.Name) < 0 }
		return f.Kind == category && f.Slope == "" && len(f.Parts) == len(parts) && !slices.ContainsFunc(parts, lacks)
	})
}

func (f *featureSpec) partAt(name string) int {
	return slices.IndexFunc(f.Parts, func(p categorySource) bool { return p.Name == name })
}

// A cross multiplies its continuous parts if it has fewer than denseCross rows for each combination. Integers
// within discreteRange, such as hours or days, are not continuous.
const denseCross, discreteRange = 10, 31

// findProduct turns the continuous parts of cross i into numeric factors, if its combinations are too rare to learn.
func (f *Fit) findProduct(t *Transform, i int) {
	r, spec, d := &t.config, t.config.Features[i], &f.features[i].dictionary
	if len(spec.Parts) < 2 || spec.Slope != "" || f.plan.warm.continues(i) || !d.full && d.namedRows() >= denseCross*int64(d.named()) {
		return
	}
	var numbers []string
	for _, p := range spec.Parts {
		at := f.plan.index.Of(p.Name)
		if r.mayMultiply(p) && (f.profiles[at].Fractions > 0 || f.columns[at].most-f.columns[at].least > discreteRange) {
			numbers = append(numbers, p.Name)
		}
	}
	if numbers == nil || r.withBins(i) {
		return
	}
	product := spec.withNumbers(numbers)
	if !slices.ContainsFunc(r.Features, func(g featureSpec) bool { return g.identity() == product.identity() }) {
		r.Features[i] = product
	}
}

// countsOf returns the counts of the categories of feature i of t: by bins, and without the parts that findProduct has removed.
func (f *Fit) countsOf(t *Transform, i int) *categoryCounts {
	from, to, d := &f.plan.config.Features[i], &t.config.Features[i], &f.features[i].dictionary
	if t.config.withBins(i) && !d.full {
		binned := d.mapBinned(to.Parts, func(feature int, bits uint64) []byte {
			return strconv.AppendInt(nil, int64(t.fitted[feature].binOf(math.Float64frombits(bits))), 10)
		})
		return &binned
	}
	if len(from.Parts) == len(to.Parts) || d.full {
		return d
	}
	out := newCategoryCounts(maxCategories)
	for name, n := range d.all {
		out.add([]byte(to.keyFrom(from, cutName(name, len(from.Parts)))), n)
	}
	return &out
}

// keyFrom returns the key of f's category for a combination of another feature, which has all the parts of f.
func (f *featureSpec) keyFrom(other *featureSpec, combination []string) string {
	if len(f.Parts) == 1 {
		return combination[other.partAt(f.Parts[0].Name)]
	}
	var key []byte
	for _, p := range f.Parts {
		key = appendPart(key, []byte(combination[other.partAt(p.Name)]))
	}
	return string(key)
}

// centerSlopes sets the centers and the deviation of feature i, which has slopes. If a number is far from 0, its slope
// columns are nearly collinear with the main effects of the categories. So it is centered if the job has those main
// effects, which then absorb the shift. Only hashed columns are scaled here, since training scales the others.
func (f *Fit) centerSlopes(t *Transform, i int) {
	r, spec, b := &t.config, &t.config.Features[i], &t.fitted[i]
	if w := &f.plan.warm; w.continues(i) {
		b.Centers, b.Deviation = w.fitted[i].Centers, w.fitted[i].Deviation
		return
	}
	b.Deviation = 1
	for _, column := range spec.Numbers() {
		at := r.numberOf(column)
		own := fittedFeature{Deviation: 1}
		if m := f.features[at].moments; m.Present > 0 {
			own.set(m, true, r.Rules)
		}
		zero, unit := t.fitted[at].units(&r.Features[at])
		mean, deviation, center := zero+own.Mean/unit, own.Deviation/unit, 0.0
		hasMainEffects := spec.isProduct() && len(spec.Factors) == 1 || len(spec.Factors) == 0 && r.categoryOf(spec.Parts) >= 0
		if hasMainEffects && !f.plan.spec.Decomposition.isNonnegative() {
			center = mean
		} else if len(spec.Factors) > 0 {
			center = zero
		}
		b.Centers = append(b.Centers, center)
		if r.HashBits > 0 {
			b.Deviation *= max(deviation, math.Abs(mean-center))
		}
	}
}

// units returns how a numeric feature is standardized: after scale and logarithms, x becomes zero + x/unit.
func (b *fittedFeature) units(f *featureSpec) (zero, unit float64) {
	if !f.Standardize {
		return 0, 1
	}
	return -b.Mean / b.Deviation, b.Deviation
}

// fillSlopes gives the categories of features with slopes the product of their numbers.
func (a *Applier) fillSlopes() {
	for i := range a.t.fitted {
		b := &a.t.fitted[i]
		columns, values := a.slots.slot(a.slots.first[i])
		for k, column := range a.t.config.Features[i].Numbers() {
			_, numbers := a.slots.slot(a.slots.first[a.t.config.numberOf(column)])
			for row, number := range numbers {
				x := float64(number)
				if k > 0 {
					x = float64((x - b.Centers[k]) * float64(values[row]))
				} else if b.Centers != nil {
					x = (x - b.Centers[0]) / b.Deviation
				}
				values[row] = float32(min(max(x, -math.MaxFloat32), math.MaxFloat32))
				columns[row] = columnIf(values[row] != 0, columns[row])
			}
		}
	}
}
