package fitting

import (
	"slices"

	"parley/internal/feature"
	"parley/internal/feature/profile"
	"parley/internal/job/compat"
	"parley/internal/linalg/parallel"
	"parley/internal/numeric/stats"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
)

// maxCategories bounds the distinct values of a categorical feature that the job lists.
const maxCategories = 1 << 24

// featureFit is the part of a Fit that holds what the features are fitted to: moments, quantiles and the counts of
// categories. Unlike the other parts it can be as large as the data, so Fit.AllRows does not merge it.
type featureFit struct {
	plan    *Plan
	binding *feature.Binding // that of the Fit

	listed []featureStats        // by feature of the plan
	auto   []inferredColumnStats // by column whose type is inferred, as in Config.Auto (see auto.go)
}

func newFeatureFit(p *Plan, b *feature.Binding) featureFit {
	r := &p.config
	ff := featureFit{
		plan:    p,
		binding: b,
		listed:  make([]featureStats, len(r.Features)),
		auto:    make([]inferredColumnStats, len(r.Auto)),
	}
	for i := range ff.listed {
		s := &ff.listed[i]
		s.dictionary = newCategoryCounts(maxCategories)
		s.quantiles.Relative = r.Rules.Has(compat.LargeOffsets)
		if p.countsHashed(i) {
			s.dictionary.limit = maxHashedCategories
		}
	}
	for i := range ff.auto {
		a := &ff.auto[i]
		a.values = newAutoDictionary(r.Rules)
		a.reading = r.Read[r.Auto[i]]
		a.times.weeks = p.spec.Trees && r.Rules.Has(compat.Weeks)
		if r.Rules.Has(compat.DayOfMonth) && a.reading.IsTime() {
			a.times.labels = coltype.DailyLabels{}
		}
		if r.Rules.Has(compat.MixedColumns) && r.HashBits == 0 && a.reading == cell.Undecided {
			a.numbers = new(newAutoDictionary(r.Rules))
		}
	}
	return ff
}

// add counts the good rows of a batch whose cells have been checked. labels has read their labels.
func (ff *featureFit) add(in *profile.Counter, labels *LabelFit) {
	for i := range ff.listed {
		ff.addListed(in, i)
	}
	for i := range ff.auto {
		ff.auto[i].add(in, ff.binding.AutoAt[i], ff.binding.HashBits == 0, !ff.plan.spec.Trees)
		ff.addDailyLabels(in, i, labels)
	}
}

// addListed updates the statistics of feature i of the plan.
func (ff *featureFit) addListed(in *profile.Counter, i int) {
	fit, spec := &ff.listed[i], &ff.binding.Features[i]
	if spec.Kind == feature.CategoryKind {
		if ff.binding.HashBits == 0 || ff.plan.countsHashed(i) {
			ff.addCategories(in, i)
		}
		return
	}
	squares := spec.Standardize || ff.binding.HashBits > 0 && ff.plan.crossed[spec.Column]
	if d := ff.binding.Dense[i]; d != nil && in.AllGood() {
		fit.moments.AddDense(d, squares)
		return
	}
	values, missing := in.CountPrepared(ff.binding.Prepared[i])
	fit.moments.Missing += missing
	if spec.Kind != feature.BinnedKind {
		fit.moments.AddAll(values, squares)
		return
	}
	for _, v := range values {
		fit.moments.Present += v.Rows
		fit.moments.Extremes.Add(v.Value, v.Rows)
		fit.quantiles.Add(v.Value, v.Rows)
	}
}

// addCategories counts the categories of a categorical or crossed feature.
func (ff *featureFit) addCategories(in *profile.Counter, i int) {
	d, parts := &ff.listed[i].dictionary, ff.binding.Features[i].Parts
	if ff.binding.Features[i].IsClock() {
		ff.addClock(in, i)
		return
	}
	// PartValue may change the spelling of such a feature's categories, so its cells cannot be counted as they are.
	respelled := ff.binding.Rules.Has(compat.BooleanDigits) && (ff.binding.Features[i].Slope != "" || ff.binding.HashBits > 0)
	if len(parts) == 1 && parts[0].Time == "" && parts[0].Bins == nil && !respelled {
		d.addColumn(in, ff.binding.PartsAt[i][0], feature.AllCells)
		return
	}
	var key []byte
	for row, bad := range in.Bad {
		if !bad {
			key = ff.rawKey(key[:0], in, i, row)
			d.add(key, in.Counts.Of(row))
		}
	}
	if !ff.listed[i].coarse && ff.binding.WithBins(i) && len(d.byID) > maxFine {
		ff.listed[i].coarsen(parts)
	}
}

// addClock is addCategories for a datetime part other than the year.
func (ff *featureFit) addClock(in *profile.Counter, i int) {
	d, t := &ff.listed[i].dictionary, in.Times(ff.binding.PartsAt[i][0])
	part := ff.binding.TimeParts[i][0]
	var counts [feature.MaxClock]int64
	without := int64(0)
	for row, state := range t.States {
		switch {
		case in.Bad[row]:
		case state != feature.CellPresent:
			without += in.Counts.Of(row)
		default:
			counts[t.Values[row].Part(part)] += in.Counts.Of(row)
		}
	}
	d.addTimePart(&counts, without)
}

// momentsByColumn returns the moments of the columns that may be numeric features.
func (ff *featureFit) momentsByColumn() map[string]*stats.ExactMoments {
	all := map[string]*stats.ExactMoments{}
	for i, spec := range ff.plan.config.Features {
		if spec.Kind == feature.NumericKind && !spec.IsFlag() {
			all[spec.Column] = &ff.listed[i].moments
		}
	}
	for i, name := range ff.plan.config.Auto {
		all[name] = &ff.auto[i].moments
	}
	return all
}

// dictionaries returns the counts of the values of the categorical columns, by name.
func (ff *featureFit) dictionaries() map[string]*categoryCounts {
	r, all := &ff.plan.config, map[string]*categoryCounts{}
	for i := range slices.Backward(r.Features) {
		if spec := &r.Features[i]; spec.IsPlain() {
			all[spec.Name()] = &ff.listed[i].dictionary
		}
	}
	for i, name := range r.Auto {
		all[name] = &ff.auto[i].values
	}
	return all
}

// maxHashedCategories bounds the categories that are counted under hashing, which is meant to save memory.
const maxHashedCategories = 1 << 16

// countsHashed reports whether a Fit counts the categories of feature i although hashing needs no dictionary. The
// counts are needed by findProduct, and for the warnings about the first rows of a stream.
func (p *Plan) countsHashed(i int) bool {
	r := &p.config
	parts := r.Features[i].Parts
	isNumber := func(part feature.Part) bool { return r.NumberOf(part.Name) >= 0 }
	return r.HashBits > 0 && r.Rules.Has(compat.Products) &&
		(p.spec.Stream || len(parts) > 1 && slices.ContainsFunc(parts, isNumber))
}

// merge adds the statistics of other, which must not be used afterwards. rows is its number of rows, from which
// parallel.Do estimates the work.
func (ff *featureFit) merge(other *featureFit, rows int64) {
	for i := range ff.listed {
		ff.listed[i].merge(&other.listed[i], ff.binding.Features[i].Parts, ff.binding.WithBins(i))
	}
	parallel.Do(len(ff.auto), int(rows), func(i int) { ff.auto[i].merge(&other.auto[i]) })
}

// featureStats holds the statistics of one feature: moments, quantiles or category counts.
type featureStats struct {
	moments    stats.ExactMoments
	quantiles  stats.QuantileSketch
	dictionary categoryCounts
	coarse     bool // the numbers in the keys of a cross with bins are rounded
}

func (f *featureStats) merge(g *featureStats, parts []feature.Part, bins bool) {
	f.moments.Merge(&g.moments)
	f.quantiles.Merge(&g.quantiles)
	if g.coarse != f.coarse {
		f.coarsen(parts)
		g.coarsen(parts)
	}
	f.dictionary.merge(&g.dictionary)
	if bins && !f.coarse && len(f.dictionary.byID) > maxFine {
		f.coarsen(parts)
	}
}
