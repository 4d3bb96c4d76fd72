package fitting

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job/compat"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

const (
	// maxAutoCategories and maxAutoBytes bound the dictionary of a column whose type is inferred, so that ids and
	// documents do not fill the memory. oldAutoCategories is the bound without compat.LargeDictionaries.
	maxAutoCategories = 5_000_000
	maxAutoBytes      = 256 << 20
	oldAutoCategories = 100_000
	// AutoMinCount is the min_count of a column whose type is inferred.
	AutoMinCount = 2
	// A column that begins with more than numericRun numbers seems to be numeric. Beyond manyColumns any number
	// is enough, since a unit of the fit then has so few rows that most cells would be counted as categories.
	numericRun, manyColumns = 128, 1000
)

func newAutoDictionary(rules compat.DataRules) categoryCounts {
	if !rules.Has(compat.LargeDictionaries) {
		return newCategoryCounts(oldAutoCategories)
	}
	d := newCategoryCounts(maxAutoCategories)
	d.room = maxAutoBytes
	return d
}

// inferredColumnStats holds the statistics of a column whose type is inferred, for each type that it
// may turn out to have.
type inferredColumnStats struct {
	reading    cell.Reading // Undecided in the first pass, unless data.read sets it
	moments    stats.ExactMoments
	nonNumeric bool // some cell is not a number
	values     categoryCounts
	times      datetimePartCounts
	// numbers counts the numeric cells as categories while the column's type is undecided, since a column of ids such
	// as fed01255 also has ids that parse as numbers, such as 84432565. It stops counting (is marked full) once the
	// column seems to be numeric, and is nil if it is not needed.
	numbers *categoryCounts

	described *coltype.CategoryStats // caches categoryStats; nil after values has changed
}

// checkAuto marks rows as bad whose cell does not match the inferred type of its column.
func (ff *featureFit) checkAuto(in *profile.Counter) {
	for i, column := range ff.binding.AutoAt {
		r := ff.binding.Readings[column]
		switch {
		case r.IsTime():
			in.CheckTimes(column)
			continue
		case !r.IsNumber() || in.Dense(column) != nil:
			continue
		}
		n, spec := in.Numbers(column), feature.Feature{Kind: feature.NumericKind, Column: ff.binding.Auto[i], Scale: 1}
		for row, state := range n.States {
			if !in.Bad[row] && state != feature.CellAbsent && (state == feature.CellWrong ||
				cell.TooLarge(n.Values[row])) && spec.Infinity(&in.Parser, column, row) == 0 {
				spec.Reject(&in.Parser, column, row, state)
			}
		}
	}
}

// add updates the statistics with a column of a batch. If categories is set, it also counts the cells as categories,
// unless the column seems to be numeric: that would take most of the time, and the few such columns that turn out to be
// categorical get a second pass (see Fit.Settle). squares asks for the sum of squares, which only standardization
// needs.
func (a *inferredColumnStats) add(in *profile.Counter, column int, categories, squares bool) {
	if a.reading.IsTime() {
		a.times.add(in, column)
		return
	}
	numbers, others := true, false
	if d := in.Dense(column); d != nil {
		a.moments.AddDense(d, squares)
	} else {
		numbers, others = a.addCounts(in.CountWeighted(column), squares)
	}
	a.described = nil
	switch {
	case !categories || a.reading.IsNumber():
	case a.reading == cell.AsCategory || !in.Binding.Rules.Has(compat.TypeInference):
		a.values.addColumn(in, column, feature.AllCells)
	case others:
		a.values.addColumn(in, column, feature.ExceptNumbers)
	}
	a.dropIfNumeric()
	if a.numbers != nil && numbers && !a.nonNumeric && len(in.Batch.Columns) > manyColumns {
		a.numbers.forget()
	} else if a.numbers != nil && numbers {
		a.numbers.addColumn(in, column, feature.OnlyNumbers)
	}
}

// addCounts updates the moments, and reports whether there are numbers, and whether there are other cells.
func (a *inferredColumnStats) addCounts(counts *profile.Counts, squares bool) (numbers, others bool) {
	a.moments.Missing += counts.Absent
	a.nonNumeric = a.nonNumeric || counts.Wrong > 0
	others = counts.Absent+counts.Wrong > 0
	values, tooLarge := counts.Values, func(v stats.ValueCount) bool { return cell.TooLarge(v.Value) }
	if slices.ContainsFunc(values, tooLarge) {
		a.nonNumeric, others = true, true
		values = slices.DeleteFunc(slices.Clone(values), tooLarge)
	}
	a.moments.AddAll(values, squares)
	return len(counts.Values) > 0, others
}

func (a *inferredColumnStats) dropIfNumeric() {
	if a.numbers != nil && !a.nonNumeric && a.moments.Present > numericRun {
		a.numbers.forget()
	}
}

// adoptNumbers merges the counts of the numeric cells into those of the other categories, for a column that has turned
// out to be categorical.
func (a *inferredColumnStats) adoptNumbers() {
	a.values.mergeFew(a.numbers)
	if a.values.full {
		a.described = nil
	} else if a.described != nil {
		a.numbers.describe(a.described)
	}
	a.numbers = new(categoryCounts)
}

// finishAuto adds the features of the columns whose type is inferred. A column without values gives none.
func (t *transformBuilder) finishAuto() error {
	if len(t.fit.features.auto) == 0 {
		return nil
	}
	t.Config.Auto = nil
	t.Config.Features = slices.Clip(t.Config.Features)
	categories := make([]feature.State, len(t.fit.features.auto)) // of each column, if it turns out to be categorical
	minCount := t.plan.autoMinCount()
	t.fit.features.eachAuto(func(i int) {
		chooseCategories(&categories[i], t.plan.limited(&t.fit.features.auto[i].values, minCount), 1, minCount)
	})
	for i := range t.fit.features.auto {
		a, name := &t.fit.features.auto[i], t.plan.config.Auto[i]
		r := cell.AsCategory
		switch {
		case t.fit.whyNotForTrees(name) != "", t.fit.whyNotCounts(name) != "":
			r = cell.AsIgnored
		case t.Config.Rules.Has(compat.TypeInference):
			r = t.fit.reading(name)
		case !a.nonNumeric && a.moments.Present == 0:
			r = cell.AsIgnored
		case !a.nonNumeric:
			r = cell.AsNumber
		}
		if err := a.finish(t, name, r, categories[i]); err != nil {
			return err
		}
	}
	return nil
}

// eachAuto calls visit with the index of each inferred column, on several cores if they have many categories.
func (ff *featureFit) eachAuto(visit func(i int)) {
	const nanosecondsPerCategory = 30
	categories := 0
	for i := range ff.auto {
		categories += ff.auto[i].values.named()
	}
	parallel.Do(len(ff.auto), categories*nanosecondsPerCategory, visit)
}

// autoMinCount returns the min_count of the inferred columns.
func (p *Plan) autoMinCount() int64 {
	if p.spec.KeepsSingles {
		return cmp.Or(p.spec.MinCount, 1)
	}
	return cmp.Or(p.spec.MinCount, AutoMinCount)
}

// finish adds the features that a column gives. categories is its feature if it is categorical.
func (a *inferredColumnStats) finish(t *transformBuilder, name string, r cell.Reading, categories feature.State) error {
	p := t.plan
	spec := feature.Feature{Kind: feature.NumericKind, Column: name, Scale: 1}
	var b feature.State
	switch {
	case r == cell.AsIgnored:
		return nil
	case r.IsTime():
		a.times.finish(t, name, r)
		return nil
	case r.IsNumber():
		b.Indicator = a.moments.Missing > 0
		if p.spec.Stream && a.moments.SingleValued() {
			fitOpenRange(&b, &a.moments, p.spec.AnyScale)
		} else if a.moments.Present == 0 {
			return nil
		} else {
			fitMoments(&b, a.moments, true, t.Config.Rules)
		}
		spec.Standardize = true
	case p.spec.Decomposition != nil && a.countBooleans(): // finishDecomposition fits it
		spec.Binary = true
	case t.Config.HashBits == 0 && a.values.full && isIDName(name, t.Config.Rules):
		return nil // the id column gets no feature, and Fit.Dropped warns of that
	case t.Config.HashBits == 0 && a.values.full:
		bound := fmt.Sprintf("%d distinct categories, or %d MiB of them", a.values.limit, maxAutoBytes>>20)
		return param.Errorf(param.Invalid, "data.features: column %s has more than %s: set data.hash, or leave it out with {ignore: %s}", name, bound, name)
	default:
		if t.Config.HashBits == 0 {
			b = categories
		}
		spec = categorySpec(name, "", p.autoMinCount())
	}
	t.add(spec, b)
	return nil
}

func (a *inferredColumnStats) merge(b *inferredColumnStats) {
	a.moments.Merge(&b.moments)
	a.nonNumeric = a.nonNumeric || b.nonNumeric
	a.described = nil
	a.values.merge(&b.values)
	a.times.merge(&b.times)
	a.dropIfNumeric()
	if a.numbers != nil {
		a.numbers.merge(b.numbers)
	}
}

func (a *inferredColumnStats) code(c *stats.Codec) {
	a.moments.Code(c)
	a.nonNumeric = c.Flag(a.nonNumeric)
	a.values.code(c)
	if a.numbers != nil {
		a.numbers.code(c)
	}
	if a.reading.IsTime() {
		a.times.code(c)
	}
}

// categoryStats describes the cells that were counted as categories.
func (a *inferredColumnStats) categoryStats() coltype.CategoryStats {
	if a.described == nil {
		a.described = new(coltype.CategoryStats)
		a.values.describe(a.described)
	}
	return *a.described
}

func (d *categoryCounts) describe(dst *coltype.CategoryStats) {
	dst.Merge(d.singles)
	for name, rows := range d.all {
		dst.Add(name, int64(len(name)), rows)
	}
}
