package feature

import (
	"fmt"
	"slices"

	"parley/internal/compat"
	"parley/internal/decimal"
	"parley/internal/param"
	"parley/internal/text"
)

const (
	// maxAutoNames and maxAutoBytes bound the dictionary of a column whose type is inferred, so that ids and documents
	// do not fill the memory. oldAutoNames is the bound without compat.LargeDictionaries.
	maxAutoNames = 5_000_000
	maxAutoBytes = 256 << 20
	oldAutoNames = 100_000
	// AutoMinCount is the min_count of a column whose type is inferred.
	AutoMinCount = 2
)

func newAutoDictionary(rules compat.DataRules) categoryCounts {
	if !rules.Has(compat.LargeDictionaries) {
		return newDictionary(oldAutoNames)
	}
	d := newDictionary(maxAutoNames)
	d.room = maxAutoBytes
	return d
}

// inferredColumnStats holds the statistics of a column whose type is inferred, for each type that it
// may turn out to have.
type inferredColumnStats struct {
	reading Reading // Undecided in the first pass, unless data.read sets it
	moments momentStats
	names   bool // some cell is not a number
	values  categoryCounts
	times   datetimePartCounts

	described *CategoryStats // caches asNames; nil after values has changed
}

// checkAuto marks rows as bad whose cell does not match the inferred type of its column.
func (f *Fit) checkAuto(in *batchParser) {
	for i, column := range f.binding.auto {
		r := f.binding.readings[column]
		switch {
		case r.IsTime():
			in.checkTimes(column)
			continue
		case !r.IsNumber():
			continue
		}
		n, spec := in.number(column), featureSpec{Kind: numeric, Column: f.binding.Auto[i], Scale: 1}
		for row, state := range n.states {
			if !in.bad[row] && state != absent && (state == wrong || tooLarge(n.values[row])) {
				spec.reject(in, column, row, state)
			}
		}
	}
}

// add counts the cells of a column, as categories too if categories is set. While the type is undecided, numbers are
// not counted as categories: that would take most of the time, and few numeric columns turn out to be categorical.
// These need a second pass (see Fit.Fits).
func (a *inferredColumnStats) add(in *batchParser, column int, categories bool) {
	if a.reading.IsTime() {
		a.times.add(in, column)
		return
	}
	counts := in.countSingle(column)
	a.moments.missing += counts.absent
	a.names, a.described = a.names || counts.wrong > 0, nil
	others := counts.absent + counts.wrong
	for _, v := range counts.values {
		if tooLarge(v.value) {
			a.names, others = true, others+v.rows
		} else {
			a.moments.add(v.value, v.rows, true)
		}
	}
	switch {
	case !categories || a.reading.IsNumber():
	case a.reading == AsCategory || !in.binding.Rules.Has(compat.TypeInference):
		a.values.addColumn(in, column, false)
	case others > 0:
		a.values.addColumn(in, column, true)
	}
}

// finishAuto adds the features of the columns whose type is inferred. A column without values gives none.
func (f *Fit) finishAuto(t *Transform) error {
	if len(f.auto) == 0 {
		return nil
	}
	t.recipe.Auto, t.recipe.Features = nil, slices.Clip(t.recipe.Features)
	for i := range f.auto {
		a, name := &f.auto[i], f.plan.recipe.Auto[i]
		r := AsCategory
		switch {
		case t.recipe.Rules.Has(compat.TypeInference):
			r = f.reading(name)
		case !a.names && a.moments.present == 0:
			r = AsIgnored
		case !a.names:
			r = AsNumber
		}
		if err := a.finish(t, name, r, f.plan); err != nil {
			return err
		}
	}
	return nil
}

// finish adds the features that a column gives.
func (a *inferredColumnStats) finish(t *Transform, name string, r Reading, p *Plan) error {
	var b fittedFeature
	switch {
	case r == AsIgnored:
		return nil
	case r.IsTime():
		a.times.finish(t, name, p.spec.Stream)
		return nil
	case r.IsNumber():
		if b.Indicator = a.moments.missing > 0; p.spec.Stream && a.moments.mayVaryLater() {
			b.setOpen(&a.moments, p.spec.AnyScale)
		} else if a.moments.present == 0 {
			return nil
		} else {
			b.set(a.moments, true, t.recipe.Rules)
		}
		t.recipe.Features = append(t.recipe.Features, featureSpec{Kind: numeric, Column: name, Scale: 1, Standardize: true})
	case t.recipe.HashBits == 0 && a.values.full && t.recipe.Rules.Has(compat.IDNames) && IsIDName(name, t.recipe.Rules):
		return nil // see Dropped
	case t.recipe.HashBits == 0 && a.values.full:
		bound := fmt.Sprintf("%d distinct categories", a.values.limit)
		if t.recipe.Rules.Has(compat.LargeDictionaries) {
			bound += fmt.Sprintf(", or %d MiB of them", maxAutoBytes>>20)
		}
		return param.Errorf(param.Invalid, "data.features: column %s has more than %s: set data.hash, or leave it out with {ignore: %s}", name, bound, name)
	default:
		if t.recipe.HashBits == 0 {
			b.choose(&a.values, 1, AutoMinCount)
		}
		t.recipe.Features = append(t.recipe.Features, categorySpec(name, "", AutoMinCount))
	}
	t.blocks = append(t.blocks, b)
	return nil
}

func (a *inferredColumnStats) merge(b *inferredColumnStats) {
	a.moments.merge(&b.moments)
	a.names, a.described = a.names || b.names, nil
	a.values.merge(&b.values)
	a.times.merge(&b.times)
}

func (a *inferredColumnStats) code(c *Codec) {
	a.moments.Code(c)
	a.names = c.Flag(a.names)
	a.values.code(c)
	if a.reading.IsTime() {
		a.times.code(c)
	}
}

// asNames describes the cells that were counted as categories.
func (a *inferredColumnStats) asNames() CategoryStats {
	if a.described == nil {
		a.described = new(CategoryStats)
		for id, rows := range a.values.counts {
			name := a.values.names.Key(id)
			a.described.Add(name, int64(len(name)), rows)
		}
	}
	return *a.described
}

// Add counts a distinct value that occurs in a number of rows. The text may be truncated; size is its full length.
func (n *CategoryStats) Add(cell []byte, size, rows int64) {
	n.Distinct++
	n.Bytes += size * rows
	n.Words += Words(cell) * rows
	if rows > 1 && isName(cell) {
		n.Recurring++
	}
}

// isName reports whether a cell is neither a number nor known to mark a missing value.
func isName(cell []byte) bool {
	if x, ok := decimal.Float64(cell); ok {
		return tooLarge(x)
	}
	return spelledMissing(cell) < 0
}

// Words counts the whitespace-separated words of a text. In scripts without spaces, two characters count as one.
func Words(cell []byte) (n int64) {
	blank := true
	for _, b := range cell {
		if now := b == ' ' || b == '\t' || b == '\n'; now != blank {
			if blank = now; !now {
				n++
			}
		}
	}
	return n + (text.Unspaced(cell)-1)/2
}
