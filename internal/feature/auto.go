package feature

import (
	"cmp"
	"fmt"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

const (
	// maxAutoCategories and maxAutoBytes bound the dictionary of a column whose type is inferred, so that ids and documents
	// do not fill the memory. oldAutoCategories is the bound without compat.LargeDictionaries.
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
func (f *Fit) checkAuto(in *batchParser) {
	for i, column := range f.binding.auto {
		r := f.binding.readings[column]
		switch {
		case r.IsTime():
			in.checkTimes(column)
			continue
		case !r.IsNumber() || in.dense(column) != nil:
			continue
		}
		n, spec := in.number(column), featureSpec{Kind: numeric, Column: f.binding.Auto[i], Scale: 1}
		for row, state := range n.states {
			if !in.bad[row] && state != absent && (state == wrong || cell.TooLarge(n.values[row])) && spec.infinity(in, column, row) == 0 {
				spec.reject(in, column, row, state)
			}
		}
	}
}

// add updates the statistics with a column of a batch. If categories is set, it also counts the cells as categories,
// unless the column seems to be numeric: that would take most of the time, and the few such columns that turn out to be
// categorical get a second pass (see Fit.Settle). squares asks for the sum of squares, which only standardization
// needs.
func (a *inferredColumnStats) add(in *batchParser, column int, categories, squares bool) {
	if a.reading.IsTime() {
		a.times.add(in, column)
		return
	}
	numbers, others := true, false
	if d := in.dense(column); d != nil {
		a.moments.AddDense(d, squares)
	} else {
		numbers, others = a.addCounts(in.countSingle(column), squares)
	}
	a.described = nil
	switch {
	case !categories || a.reading.IsNumber():
	case a.reading == cell.AsCategory || !in.binding.Rules.Has(compat.TypeInference):
		a.values.addColumn(in, column, allCells)
	case others:
		a.values.addColumn(in, column, exceptNumbers)
	}
	a.dropIfNumeric()
	if a.numbers != nil && numbers && !a.nonNumeric && len(in.b.Columns) > manyColumns {
		a.numbers.forget()
	} else if a.numbers != nil && numbers {
		a.numbers.addColumn(in, column, onlyNumbers)
	}
}

// addCounts updates the moments, and reports whether there are numbers, and whether there are other cells.
func (a *inferredColumnStats) addCounts(counts *valueCounts, squares bool) (numbers, others bool) {
	a.moments.Missing += counts.absent
	a.nonNumeric = a.nonNumeric || counts.wrong > 0
	others = counts.absent+counts.wrong > 0
	values, tooLarge := counts.values, func(v stats.ValueCount) bool { return cell.TooLarge(v.Value) }
	if slices.ContainsFunc(values, tooLarge) {
		a.nonNumeric, others = true, true
		values = slices.DeleteFunc(slices.Clone(values), tooLarge)
	}
	a.moments.AddAll(values, squares)
	return len(counts.values) > 0, others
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
func (f *Fit) finishAuto(t *Transform) error {
	if len(f.auto) == 0 {
		return nil
	}
	t.config.Auto = nil
	t.config.Features = slices.Clip(t.config.Features)
	categories := make([]fittedFeature, len(f.auto)) // of each column, if it turns out to be categorical
	minCount := f.plan.autoMinCount()
	f.eachAuto(func(i int) { categories[i].choose(f.plan.limited(&f.auto[i].values, minCount), 1, minCount) })
	for i := range f.auto {
		a, name := &f.auto[i], f.plan.config.Auto[i]
		r := cell.AsCategory
		switch {
		case f.whyNotForTrees(name) != "", f.whyNotCounts(name) != "":
			r = cell.AsIgnored
		case t.config.Rules.Has(compat.TypeInference):
			r = f.reading(name)
		case !a.nonNumeric && a.moments.Present == 0:
			r = cell.AsIgnored
		case !a.nonNumeric:
			r = cell.AsNumber
		}
		if err := a.finish(t, name, r, f.plan, categories[i]); err != nil {
			return err
		}
	}
	return nil
}

// eachAuto calls visit with the index of each inferred column, on several cores if they have many categories.
func (f *Fit) eachAuto(visit func(i int)) {
	const nanosecondsPerCategory = 30
	categories := 0
	for i := range f.auto {
		categories += f.auto[i].values.named()
	}
	parallel.Do(len(f.auto), categories*nanosecondsPerCategory, visit)
}

// autoMinCount returns the min_count of the inferred columns.
func (p *Plan) autoMinCount() int64 {
	if p.spec.KeepsSingles {
		return cmp.Or(p.spec.MinCount, 1)
	}
	return cmp.Or(p.spec.MinCount, AutoMinCount)
}

// finish adds the features that a column gives. categories is its feature if it is categorical.
func (a *inferredColumnStats) finish(t *Transform, name string, r cell.Reading, p *Plan, categories fittedFeature) error {
	var b fittedFeature
	switch {
	case r == cell.AsIgnored:
		return nil
	case r.IsTime():
		a.times.finish(t, name, r, &p.spec)
		return nil
	case r.IsNumber():
		b.Indicator = a.moments.Missing > 0
		if p.spec.Stream && a.moments.SingleValued() {
			b.setOpen(&a.moments, p.spec.AnyScale)
		} else if a.moments.Present == 0 {
			return nil
		} else {
			b.set(a.moments, true, t.config.Rules)
		}
		t.config.Features = append(t.config.Features, featureSpec{Kind: numeric, Column: name, Scale: 1, Standardize: true})
	case p.spec.Decomposition != nil && a.countBooleans(): // Decomposition.finish fits it
		t.config.Features = append(t.config.Features, featureSpec{Kind: numeric, Column: name, Scale: 1, Binary: true})
	case t.config.HashBits == 0 && a.values.full && t.config.Rules.Has(compat.IDNames) && coltype.IsIDName(name, t.config.Rules):
		return nil // the id column gets no feature, and Fit.Dropped warns of that
	case t.config.HashBits == 0 && a.values.full:
		bound := fmt.Sprintf("%d distinct categories", a.values.limit)
		if t.config.Rules.Has(compat.LargeDictionaries) {
			bound += fmt.Sprintf(", or %d MiB of them", maxAutoBytes>>20)
		}
		return param.Errorf(param.Invalid, "data.features: column %s has more than %s: set data.hash, or leave it out with {ignore: %s}", name, bound, name)
	default:
		if t.config.HashBits == 0 {
			b = categories
		}
		t.config.Features = append(t.config.Features, categorySpec(name, "", p.autoMinCount()))
	}
	t.fitted = append(t.fitted, b)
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
