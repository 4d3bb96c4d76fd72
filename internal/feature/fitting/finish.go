package fitting

import (
	"fmt"
	"slices"

	"parley/internal/feature"
	"parley/internal/job/compat"
	"parley/internal/param"
	"parley/internal/rows/table"
)

// Finish returns the fitted Transform. An Invalid error names the feature that cannot be built, and says why.
func (f *Fit) Finish() (*feature.Transform, error) {
	if f.good() == 0 && f.AllRows().good() > 0 {
		return nil, param.Errorf(param.Invalid, "data.holdout: all %d rows are held out: nothing is left to train on", f.AllRows().good())
	}
	if f.good() == 0 {
		return nil, param.Errorf(param.Invalid, "there are no usable rows (%d are bad)", f.rows)
	}
	if f.good() == f.weightless { // not Invalid, so that the job fails as it does when training finds this out
		return nil, fmt.Errorf("data.weight: all %d training rows have sample weight 0, so there is nothing to learn: give some of them a positive weight", f.weightless)
	}
	t := &transformBuilder{plan: f.plan, fit: f}
	t.Config = f.plan.config
	t.Sparse = f.plan.sparse
	return t.finish()
}

// transformBuilder makes the Definition of a Transform from the statistics of a Fit. Fit.Finish runs one. The steps for
// special cases, such as trees or a warm start, are in the files of these subjects.
type transformBuilder struct {
	// Definition is under construction. Its features begin with those that the job lists, at the positions that they
	// have in the Plan. Inferred features and flags are appended. Its Config starts as a shallow copy of the Plan's,
	// so a step must clone a slice or a map before it first changes it.
	feature.Definition
	plan *Plan
	fit  *Fit // has at least one usable training row
}

// finish runs all steps, and builds the Transform.
func (t *transformBuilder) finish() (*feature.Transform, error) {
	p := t.plan
	if p.config.HasModule() {
		return t.finishModule()
	}
	if p.spec.Module != nil { // the rows are only checked, and the job file names none of the model's columns
		return t.WithoutColumns(), nil
	}
	if p.sparse {
		t.SparseColumns = t.fit.largestColumn + 1
	}
	if p.config.Label != nil && p.config.Label.MayBeNamed() {
		classes, err := t.fit.labelClasses().merge(&t.fit.labels.rounded).classes()
		if err != nil {
			return nil, err
		}
		if classes != nil && len(p.config.Labels) > 0 {
			return nil, param.Errorf(param.Invalid, "data.quality.labels: the labels are strings such as %s, not numbers", t.fit.labels.rounded.firstName.text)
		}
		t.Classes = p.warm.Classes(classes)
	}
	if err := t.finishCoding(); err != nil {
		return nil, err
	}
	if err := t.finishFeatures(); err != nil {
		return nil, err
	}
	if t.fit.terms != nil {
		terms, err := t.finishTerms()
		if err != nil {
			return nil, fmt.Errorf("data.text: %w", err)
		}
		t.Terms = terms
	}
	t.Config.Read = formatsOf(t.fit.Readings(), t.Config.Needs())
	t.finishTimes()
	t.finishInfinities()
	t.flagMarkers()
	// A stream is fitted to its first rows only. Later rows may exceed their range, so it is not kept.
	for i := 0; p.spec.Stream && i < len(t.States); i++ {
		t.States[i].Range = nil
	}
	t.markBinary()
	t.Config.Unreadable = sortedKeys(t.fit.Unreadable())
	t.Config.Unused = t.unusedColumns()
	t.Config.Rare = t.fit.rare(t.Config.Needs())
	p.warm.keepReadings(&t.Config)
	return t.Build(p.paths, p.spec.Inference)
}

// add appends a feature that the job does not list, with its fitted state.
func (t *transformBuilder) add(f feature.Feature, state feature.State) {
	t.Config.Features = append(t.Config.Features, f)
	t.States = append(t.States, state)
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
func (t *transformBuilder) finishFeatures() error {
	if t.fit.events != nil {
		return t.SetIDs(t.fit.events.users.sorted(), t.fit.events.items.sorted())
	}
	t.States = make([]feature.State, len(t.fit.features.listed))
	t.Config.Features = slices.Clone(t.Config.Features)
	for i := range t.fit.features.listed {
		if t.Config.Features[i].Kind == feature.CategoryKind {
			continue
		}
		if err := t.finishNumbers(i); err != nil {
			return err
		}
	}
	for i := range t.fit.features.listed {
		if t.Config.Rules.Has(compat.Products) {
			t.findProduct(i)
		}
		spec := &t.Config.Features[i]
		if t.Config.Rules.Has(compat.CenteredSlopes) && spec.Slope != "" {
			t.centerSlopes(i)
		}
		t.States[i].Other = spec.IsProduct()
		if len(spec.Parts) > 0 && t.Config.HashBits == 0 {
			if err := t.finishCategories(i); err != nil {
				return err
			}
		}
	}
	if err := t.finishAuto(); err != nil {
		return err
	}
	if t.plan.spec.Trees {
		return t.finishForTrees()
	}
	if d := t.plan.spec.Decomposition; d != nil {
		t.finishDecomposition(d)
	}
	t.shareIndicators()
	return nil
}

// finishNumbers fits feature i of the plan, which is numeric or binned.
func (t *transformBuilder) finishNumbers(i int) error {
	spec, b := &t.Config.Features[i], &t.States[i]
	listed, held := &t.fit.features.listed[i], t.fit.held
	m := &listed.moments
	switch {
	case t.plan.warm.continues(i):
		*b = t.continueNumbers(i)
	case t.plan.spec.Stream && spec.Kind == feature.NumericKind && !spec.Trend && m.SingleValued():
		fitOpenRange(b, m, t.plan.spec.AnyScale || len(spec.Logs) > 0)
		b.Indicator = m.Missing > 0
		spec.Standardize = true
	case m.Present == 0 && held != nil && held.features.listed[i].moments.Present > 0:
		*b = withoutNumbers(spec) // only held-out rows have numbers in this column
	default:
		if err := listed.finish(b, spec, t.plan.paths[i], t.Config.Rules); err != nil {
			return err
		}
		if t.plan.spec.Inference && spec.Kind == feature.NumericKind && m.NarrowerThan(narrowForInference) {
			spec.Standardize = true // center it, as featureStats.finish does for narrow ranges
		}
	}
	return nil
}

// withoutNumbers returns a numeric or binned feature that has the same value for all numbers.
func withoutNumbers(spec *feature.Feature) feature.State {
	if spec.Kind == feature.BinnedKind {
		return feature.State{Edges: []float64{0}}
	}
	return feature.State{Deviation: 1, Constant: true}
}

// finish fits a numeric or binned feature.
func (f *featureStats) finish(b *feature.State, spec *feature.Feature, path string, rules compat.DataRules) error {
	if f.moments.Present == 0 {
		return param.Errorf(param.Invalid, "%s: column %s has no numbers: remove the feature", path, spec.Column)
	}
	b.Indicator = f.moments.Missing > 0
	if spec.Kind == feature.BinnedKind {
		b.Edges = f.quantiles.Edges(spec.Bins)
		return nil
	}
	fitMoments(b, f.moments, spec.Standardize, rules)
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
func (t *transformBuilder) finishCategories(i int) error {
	spec, path := &t.Config.Features[i], t.plan.paths[i]
	d := t.plan.limited(t.fit.features.countsOf(&t.Definition, i), spec.MinCount)
	if d.full {
		return param.Errorf(param.Invalid, "%s: %s has more than %d distinct values: set data.hash, or remove the feature", path, spec.Name(), maxCategories)
	}
	if t.plan.warm.continues(i) {
		t.continueCategories(i, d)
		return nil
	}
	if d.isEmpty() && (t.fit.held == nil || t.fit.held.features.listed[i].dictionary.isEmpty()) &&
		len(t.plan.config.Features[i].Parts) == 1 {
		return param.Errorf(param.Invalid, "%s: column %s has only missing values: remove the feature", path, spec.Parts[0].Column)
	}
	chooseCategories(&t.States[i], d, len(spec.Parts), spec.MinCount)
	return nil
}

// isEmpty reports whether there are only missing values.
func (d *categoryCounts) isEmpty() bool {
	for name := range d.all {
		if string(name) != feature.MissingCategory {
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

// rare returns those of the columns that are JSON fields and missing in most rows.
func (f *Fit) rare(columns []string) (names []string) {
	if !f.plan.spec.JSON || !f.plan.config.Rules.Has(compat.AllJSONFields) {
		return nil
	}
	wanted := table.NewIndex(columns)
	for i, name := range f.plan.names {
		if 2*f.columns.stats[i].missing > f.rows && wanted.Has(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// markBinary sets Binary of the numeric features of t.
func (t *transformBuilder) markBinary() {
	for i := range t.Config.Features {
		spec := &t.Config.Features[i]
		if spec.Binary && t.plan.spec.Decomposition != nil { // it has read booleans in the fit already
			continue
		}
		if at := t.plan.index.Of(spec.Column); at >= 0 && t.fit.columns.stats[at].least == 0 &&
			t.fit.columns.stats[at].most == 1 {
			spec.Binary = t.Config.Rules.Has(compat.BooleanDigits) &&
				t.fit.columns.Columns[at].Fractions+t.fit.columns.Columns[at].Others == 0
		}
	}
}
