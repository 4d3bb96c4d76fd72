package fitting

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"parley/internal/feature"
	"parley/internal/job/compat"
)

// sloped resolves a cross with slope: true. Its slope is the first of its columns that is a numeric feature, or else
// the first that is not a feature, which then becomes a numeric one.
func (c *planCompiler) sloped(x pendingCross) {
	r, path := &c.plan.config, c.plan.paths[x.feature]
	at := slices.IndexFunc(x.names, func(name string) bool { return r.NumberOf(name) >= 0 })
	if at < 0 {
		at = slices.IndexFunc(x.names, func(name string) bool {
			return c.Index.Has(name) && !slices.ContainsFunc(r.Features, func(f feature.Feature) bool {
				return f.Kind == feature.CategoryKind && f.Name() == name
			})
		})
		if at < 0 {
			c.Fault(path, "slope needs a numeric column among %v: add one, or remove slope", x.names)
			return
		}
		if !c.usable(fmt.Sprintf("%s[%d]", path, at), x.names[at]) {
			return
		}
		c.add(path, feature.Feature{Kind: feature.NumericKind, Column: x.names[at], Scale: 1})
	}
	if r.Features[r.NumberOf(x.names[at])].Monotone != "" {
		c.Fault(path, "%s is monotone, which its slopes by category would not be: remove slope or monotone", x.names[at])
	}
	var parts []feature.Part
	for j, name := range x.names {
		if j == at {
			continue
		}
		p, ok := c.part(fmt.Sprintf("%s[%d]", path, j), name)
		if !ok {
			return
		}
		if r.Rules.Has(compat.Products) && r.MayMultiply(p) {
			r.Features[x.feature].Factors = append(r.Features[x.feature].Factors, name)
			continue
		}
		if p.Bins != nil || r.NumberOf(name) >= 0 {
			c.Fault(path, "the slope of %s cannot depend on %s, which is numeric too: remove slope, or set model.gam", x.names[at], name)
			return
		}
		parts = append(parts, p)
	}
	r.Features[x.feature].Parts, r.Features[x.feature].Slope = parts, x.names[at]
}

// withNumbers returns a crossed feature in which some parts are numbers instead of categories.
func withNumbers(f feature.Feature, columns []string) feature.Feature {
	f.Parts = slices.DeleteFunc(slices.Clone(f.Parts), func(p feature.Part) bool { return slices.Contains(columns, p.Name) })
	f.Slope, f.Factors = columns[0], columns[1:]
	return f
}

// A cross multiplies its continuous parts if it has fewer than denseCross rows for each combination. Integers
// within discreteRange, such as hours or days, are not continuous.
const denseCross, discreteRange = 10, 31

// findProduct turns the continuous parts of cross i into numeric factors, if its combinations are too rare to learn.
func (t *transformBuilder) findProduct(i int) {
	r := &t.Config
	spec := t.Config.Features[i]
	d := &t.fit.features.listed[i].dictionary
	if len(spec.Parts) < 2 || spec.Slope != "" || t.plan.warm.continues(i) || !d.full && d.namedRows() >= denseCross*int64(d.named()) {
		return
	}
	var numbers []string
	for _, p := range spec.Parts {
		at := t.plan.index.Of(p.Name)
		if r.MayMultiply(p) && (t.fit.columns.Columns[at].Fractions > 0 ||
			t.fit.columns.stats[at].most-t.fit.columns.stats[at].least > discreteRange) {
			numbers = append(numbers, p.Name)
		}
	}
	if numbers == nil || r.WithBins(i) {
		return
	}
	product := withNumbers(spec, numbers)
	if !slices.ContainsFunc(r.Features, func(g feature.Feature) bool { return identityOf(&g) == identityOf(&product) }) {
		r.Features[i] = product
	}
}

// countsOf returns the counts of the categories of feature i of def: by bins, and without the parts that findProduct
// has removed.
func (ff *featureFit) countsOf(def *feature.Definition, i int) *categoryCounts {
	from := &ff.plan.config.Features[i]
	to := &def.Config.Features[i]
	d := &ff.listed[i].dictionary
	if def.Config.WithBins(i) && !d.full {
		binned := d.mapBinned(to.Parts, func(feature int, bits uint64) []byte {
			return strconv.AppendInt(nil, int64(def.States[feature].BinOf(math.Float64frombits(bits))), 10)
		})
		return &binned
	}
	if len(from.Parts) == len(to.Parts) || d.full {
		return d
	}
	out := newCategoryCounts(maxCategories)
	for name, n := range d.all {
		out.add([]byte(to.KeyFrom(from, cutName(name, len(from.Parts)))), n)
	}
	return &out
}

// centerSlopes sets the centers and the deviation of feature i, which has slopes. If a number is far from 0, its slope
// columns are nearly collinear with the main effects of the categories. So it is centered if the job has those main
// effects, which then absorb the shift. Only hashed columns are scaled here, since training scales the others.
func (t *transformBuilder) centerSlopes(i int) {
	r := &t.Config
	spec := &t.Config.Features[i]
	b := &t.States[i]
	if w := &t.plan.warm; w.continues(i) {
		b.Centers, b.Deviation = w.fitted[i].Centers, w.fitted[i].Deviation
		return
	}
	b.Deviation = 1
	for _, column := range spec.Numbers() {
		at := r.NumberOf(column)
		own := feature.State{Deviation: 1}
		if m := t.fit.features.listed[at].moments; m.Present > 0 {
			fitMoments(&own, m, true, r.Rules)
		}
		zero, unit := standardUnits(&t.States[at], &r.Features[at])
		mean := zero + own.Mean/unit
		deviation := own.Deviation / unit
		center := 0.0
		hasMainEffects := spec.IsProduct() && len(spec.Factors) == 1 ||
			len(spec.Factors) == 0 && r.CategoryOf(spec.Parts) >= 0
		if hasMainEffects && !t.plan.spec.Decomposition.isNonnegative() {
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

// standardUnits returns how a numeric feature is standardized: after scale and logarithms, x becomes zero + x/unit.
func standardUnits(b *feature.State, f *feature.Feature) (zero, unit float64) {
	if !f.Standardize {
		return 0, 1
	}
	return -b.Mean / b.Deviation, b.Deviation
}
