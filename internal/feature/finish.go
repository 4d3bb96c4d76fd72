package feature

import (
	"fmt"
	"slices"

	"parley/internal/job/compat"
	"parley/internal/param"
)

// Finish returns the fitted Transform. An Invalid error names the feature that cannot be built, and says why.
func (f *Fit) Finish() (*Transform, error) {
	p := f.plan
	t := &Transform{config: p.config, sparse: p.sparse}
	if f.good() == 0 && f.AllRows().good() > 0 {
		return nil, param.Errorf(param.Invalid, "data.holdout: all %d rows are held out: nothing is left to train on", f.AllRows().good())
	}
	if f.good() == 0 {
		return nil, param.Errorf(param.Invalid, "there are no usable rows (%d are bad)", f.rows)
	}
	if f.good() == f.weightless { // not Invalid, so that the job fails as it does when training finds this out
		return nil, fmt.Errorf("data.weight: all %d training rows have sample weight 0, so there is nothing to learn: give some of them a positive weight", f.weightless)
	}
	if p.config.hasModule() {
		return f.module.finish(f)
	}
	if p.spec.Module != nil { // the rows are only checked, and the job file names none of the model's columns
		return t, nil
	}
	if p.sparse {
		t.columns = f.largestColumn + 1
	}
	if p.config.Label != nil && p.config.Label.named() {
		classes, err := f.labelClasses().merge(&f.labels).classes()
		if err != nil {
			return nil, err
		}
		if classes != nil && len(p.config.Labels) > 0 {
			return nil, param.Errorf(param.Invalid, "data.quality.labels: the labels are strings such as %s, not numbers", f.labels.firstName.text)
		}
		t.classes = p.warm.Classes(classes)
	}
	if err := f.finishCoding(t); err != nil {
		return nil, err
	}
	if err := f.finishFeatures(t); err != nil {
		return nil, err
	}
	if f.terms != nil {
		terms, err := f.finishTerms()
		if err != nil {
			return nil, fmt.Errorf("data.text: %w", err)
		}
		t.terms = terms
	}
	t.config.Read = formatsOf(f.Readings(), t.config.needs())
	f.finishTimes(t)
	f.finishInfinities(t)
	f.flagMarkers(t)
	// A stream is fitted to its first rows only. Later rows may exceed their range, so it is not kept.
	for i := 0; p.spec.Stream && i < len(t.fitted); i++ {
		t.fitted[i].Range = nil
	}
	f.markBinary(t)
	t.config.Unreadable = sortedKeys(f.Unreadable())
	t.config.Rare = f.rare(t.config.needs())
	p.warm.keepReadings(t)
	if err := t.layOut(p.paths); err != nil || !p.spec.Inference {
		return t, err
	}
	return t, t.setReferences(p.paths)
}

// good returns the number of rows that can be used.
func (f *Fit) good() int64 {
	n := f.rows
	for _, bad := range f.bad {
		n -= bad
	}
	return n
}

// finishFeatures fits the features of t. Numeric and binned ones come first, because crosses need the bin edges.
func (f *Fit) finishFeatures(t *Transform) error {
	if f.events != nil {
		return t.setIDs(f.events.users.sorted(), f.events.items.sorted())
	}
	t.fitted = make([]fittedFeature, len(f.features))
	t.config.Features = slices.Clone(t.config.Features)
	for i := range f.features {
		if spec := &t.config.Features[i]; spec.Kind != category && f.plan.warm.continues(i) {
			t.fitted[i] = f.continueNumbers(i)
		} else if m := &f.features[i].moments; f.plan.spec.Stream && spec.Kind == numeric && !spec.Trend && m.SingleValued() {
			t.fitted[i].setOpen(m, f.plan.spec.AnyScale || len(spec.Logs) > 0)
			t.fitted[i].Indicator, spec.Standardize = m.Missing > 0, true
		} else if spec.Kind != category && m.Present == 0 && f.held != nil && f.held.features[i].moments.Present > 0 {
			t.fitted[i] = withoutNumbers(spec) // only held-out rows have numbers in this column
		} else if spec.Kind != category {
			if err := f.features[i].finish(&t.fitted[i], spec, f.plan.paths[i], t.config.Rules); err != nil {
				return err
			}
			if f.plan.spec.Inference && spec.Kind == numeric && m.NarrowerThan(narrowForInference) {
				spec.Standardize = true // center it, as featureStats.finish does for narrow ranges
			}
		}
	}
	for i := range f.features {
		if t.config.Rules.Has(compat.Products) {
			f.findProduct(t, i)
		}
		spec := &t.config.Features[i]
		if t.config.Rules.Has(compat.CenteredSlopes) && spec.Slope != "" {
			f.centerSlopes(t, i)
		}
		t.fitted[i].Other = spec.isProduct()
		if len(spec.Parts) > 0 && t.config.HashBits == 0 {
			if err := f.finishCategories(t, i); err != nil {
				return err
			}
		}
	}
	if err := f.finishAuto(t); err != nil {
		return err
	}
	if f.plan.spec.Trees {
		return f.finishForTrees(t)
	}
	if d := f.plan.spec.Decomposition; d != nil {
		d.finish(t, f)
	}
	f.shareIndicators(t)
	return nil
}

// withoutNumbers returns a numeric or binned feature that has the same value for all numbers.
func withoutNumbers(spec *featureSpec) fittedFeature {
	if spec.Kind == binned {
		return fittedFeature{Edges: []float64{0}}
	}
	return fittedFeature{Deviation: 1, Constant: true}
}

// finish fits a numeric or binned feature.
func (f *featureStats) finish(b *fittedFeature, spec *featureSpec, path string, rules compat.DataRules) error {
	if f.moments.Present == 0 {
		return param.Errorf(param.Invalid, "%s: column %s has no numbers: remove the feature", path, spec.Column)
	}
	b.Indicator = f.moments.Missing > 0
	if spec.Kind == binned {
		b.Edges = f.quantiles.Edges(spec.Bins)
		return nil
	}
	b.set(f.moments, spec.Standardize, rules)
	if spec.Monotone != "" {
		b.Far = 0 // keep outliers: replacing them by the mean would break monotonicity
	}
	if rules.Has(compat.LargeOffsets) && f.moments.NarrowerThan(narrow) {
		// Center the feature, so that float32 can tell its values apart. The deviation is 1 unless the job standardizes
		// it, so the unit stays the same, and the bias absorbs the shift.
		spec.Standardize = true
	}
	return nil
}

// finishCategories fits a categorical or crossed feature.
func (f *Fit) finishCategories(t *Transform, i int) error {
	spec, path := &t.config.Features[i], f.plan.paths[i]
	d := f.plan.limited(f.countsOf(t, i), spec.MinCount)
	if d.full {
		return param.Errorf(param.Invalid, "%s: %s has more than %d distinct values: set data.hash, or remove the feature", path, spec.name(), maxCategories)
	}
	if f.plan.warm.continues(i) {
		f.continueCategories(t, i, d)
		return nil
	}
	if d.isEmpty() && (f.held == nil || f.held.features[i].dictionary.isEmpty()) && len(f.plan.config.Features[i].Parts) == 1 {
		return param.Errorf(param.Invalid, "%s: column %s has only missing values: remove the feature", path, spec.Parts[0].Column)
	}
	t.fitted[i].choose(d, len(spec.Parts), spec.MinCount)
	return nil
}

// isEmpty reports whether there are only missing values.
func (d *categoryCounts) isEmpty() bool {
	for name := range d.all {
		if string(name) != missing {
			return false
		}
	}
	return !d.full
}

// cutName returns the parts of a combination.
func cutName(name []byte, parts int) []string {
	out := make([]string, parts)
	for i := range out {
		var part []byte
		part, name, _ = cutPart(name)
		out[i] = string(part)
	}
	return out
}
