package fitting

import (
	"cmp"
	"maps"
	"slices"

	"parley/internal/feature"
	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/numeric/stats"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/text"
)

// initPath is the key path of the features that only the earlier model lists.
const initPath = "model.init"

// warmStart is what a Plan takes over from an earlier model. Its zero value takes nothing.
type warmStart struct {
	*feature.WarmStartModel
	fitted  []*feature.State // the earlier model's state of the Plan's first features
	dropped []string         // its features that the job or the data no longer has
	// words and zeroBased say how the columns of the new rows are named or numbered, if those are sparse.
	words     []string
	zeroBased bool
}

// warmStart makes the features of the earlier model the first ones of the Plan, in their order. Columns whose type
// would be inferred keep their earlier features instead.
func (c *planCompiler) warmStart() {
	e, err := feature.UnpackEarlier(c.spec.Earlier)
	if err != nil {
		c.Fault("model.init", "%v", err)
	}
	c.plan.warm = warmStart{WarmStartModel: e, words: c.spec.Words, zeroBased: c.spec.ZeroBased}
	if e == nil || e.Transform == nil || e.Transform.TakesSparse() || c.plan.sparse || c.Failed() {
		return
	}
	earlier := e.Transform.Definition()
	c.continueInputs(&earlier.Config)
	r, w := &c.plan.config, &c.plan.warm
	listed, paths := r.Features, c.plan.paths
	free := c.freeColumns()
	numeric := numericColumns(r, &earlier.Config, free)
	r.Features, c.plan.paths = nil, nil
	unused := make(map[string]int, len(listed))
	for i := range listed {
		if product := asMultiplied(&earlier.Config, listed[i]); hasNumbers(&product, numeric) {
			listed[i] = product
		}
		unused[identityOf(&listed[i])] = i
	}
	for k, was := range earlier.Config.Features {
		if i, ok := unused[identityOf(&was)]; ok {
			delete(unused, identityOf(&was))
			c.add(paths[i], c.continued(paths[i], listed[i], &was))
		} else if readsOnly(&was, free, earlier.Config.Read) && hasNumbers(&was, numeric) ||
			was.IsFlag() && r.IsNumeric(was.Column) {
			c.add(initPath, was)
		} else {
			w.dropped = append(w.dropped, was.Name())
			continue
		}
		w.fitted = append(w.fitted, &earlier.States[k])
	}
	if c.spec.Trees && w.dropped != nil {
		c.Fault(initPath, "its trees need features that the data or the job lacks: %s: give the data these columns, and the job the same data.features", feature.ListOf(w.dropped))
	}
	c.takeColumns()
	for i := range listed {
		if _, ok := unused[identityOf(&listed[i])]; ok {
			c.add(paths[i], listed[i])
		}
	}
	linkBins(r)
	r.Read, r.Zones = c.withStyles(earlier.Config.Read), c.earlierZones(&earlier.Config)
	for _, name := range earlier.Config.Unused {
		if slices.Contains(r.Auto, name) && c.spec.Given[name] == cell.Undecided {
			r.Read, r.Unused = with(maps.Clone(r.Read), name, cell.AsIgnored), append(r.Unused, name)
		}
	}
	r.MissingCodes = maps.Clone(r.MissingCodes)
	for name, codes := range earlier.Config.MissingCodes {
		if r.IsNumeric(name) {
			r.MissingCodes = with(r.MissingCodes, name, codes)
		}
	}
}

// numericColumns returns the columns that have a numeric feature after a warm start: one that the job lists, or one
// that it takes from the earlier model. free is the result of freeColumns.
func numericColumns(listed, earlier *feature.Config, free map[string]cell.Reading) map[string]bool {
	numeric := map[string]bool{}
	isNumber := func(f *feature.Feature) bool { return f.Kind == feature.NumericKind && !f.Trend }
	for _, f := range listed.Features {
		if isNumber(&f) {
			numeric[f.Column] = true
		}
	}
	for _, f := range earlier.Features {
		if isNumber(&f) && readsOnly(&f, free, earlier.Read) {
			numeric[f.Column] = true
		}
	}
	return numeric
}

// hasNumbers reports whether all columns that a feature multiplies are among the numeric ones. A feature with slopes
// takes its values from their numeric features, so it cannot be kept without them.
func hasNumbers(f *feature.Feature, numeric map[string]bool) bool {
	return !slices.ContainsFunc(f.Numbers(), func(column string) bool { return !numeric[column] })
}

// asMultiplied returns the product that findProduct made of a cross when r was fitted, or else the cross itself.
func asMultiplied(r *feature.Config, f feature.Feature) feature.Feature {
	if !r.Rules.Has(compat.Products) || len(f.Parts) < 2 || f.Slope != "" || r.CategoryOf(f.Parts) >= 0 {
		return f
	}
	for _, was := range r.Features {
		if numbers := was.Numbers(); numbers != nil && len(numbers)+len(was.Parts) == len(f.Parts) {
			if product := withNumbers(f, numbers); identityOf(&product) == identityOf(&was) {
				return product
			}
		}
	}
	return f
}

// identityOf is the same for features whose columns have the same names.
func identityOf(f *feature.Feature) string {
	id := string(f.Kind) + "\x00" + f.Name()
	for _, p := range f.Parts {
		id += "\x00"
		if p.Bins != nil {
			id += "bins"
		}
	}
	return id
}

// inputColumns returns the input columns of a feature.
func inputColumns(f *feature.Feature) []string {
	if f.IsProduct() {
		return f.Numbers()
	}
	if len(f.Parts) == 0 {
		return []string{f.Column}
	}
	// Bins have the name of their column.
	return buffer.Map(f.Parts, func(p feature.Part) string { return cmp.Or(p.Column, p.Name) })
}

// freeColumns returns the columns whose type would be inferred, with their entries of data.read. Text columns count
// too, since a model may have both their words and their categories.
func (c *planCompiler) freeColumns() map[string]cell.Reading {
	free := map[string]cell.Reading{}
	for _, name := range c.plan.config.Auto {
		free[name] = c.plan.config.Read[name]
	}
	for i := 0; i < len(c.plan.config.Text) && c.spec.Automatic(); i++ {
		free[c.plan.config.Text[i]] = cell.AsCategory
	}
	return free
}

// readsOnly reports whether all inputs of a feature are among the free columns, with compatible types. before has the
// readings of the earlier model.
func readsOnly(f *feature.Feature, free, before map[string]cell.Reading) bool {
	for i, name := range inputColumns(f) {
		r, ok := free[name]
		switch {
		case !ok || r == cell.AsIgnored:
			return false
		case r == cell.Undecided:
		case f.Trend || len(f.Parts) > 0 && f.Parts[i].Time != "":
			ok = r.IsTime()
		case len(f.Parts) == 0 || f.Parts[i].Bins != nil:
			ok = r != cell.AsCategory && r.IsTime() == before[name].IsTime()
		default:
			ok = r == cell.AsCategory || r.HasFormat()
		}
		if !ok {
			return false
		}
	}
	return true
}

// takeColumns exempts the inputs of all features from type inference.
func (c *planCompiler) takeColumns() {
	r, taken := &c.plan.config, map[string]bool{}
	for i := range r.Features {
		for _, name := range inputColumns(&r.Features[i]) {
			taken[name] = true
		}
	}
	r.Auto = slices.DeleteFunc(r.Auto, func(name string) bool { return taken[name] })
}

// continued returns a listed feature, standardized as in the earlier model so that its weights stay valid.
func (c *planCompiler) continued(path string, f feature.Feature, was *feature.Feature) feature.Feature {
	if f.Scale != was.Scale || f.Bins != was.Bins || !slices.Equal(f.Logs, was.Logs) {
		c.Fault(path, "the model of model.init has %s with a different scale, transform or bins: use the same in the job, or another model", f.Name())
	}
	if f.Monotone != "" && f.Monotone != was.Monotone {
		c.Fault(path, "the model of model.init was trained without this monotone constraint of %s: remove it, or use another model", f.Name())
	}
	f.Standardize = was.Standardize
	return f
}

// linkBins points the parts of crossed features to their bins again, after features have moved.
func linkBins(r *feature.Config) {
	for i := range r.Features {
		parts := slices.Clone(r.Features[i].Parts)
		for j, p := range parts {
			if p.Bins != nil {
				at := slices.IndexFunc(r.Features, func(f feature.Feature) bool {
					return f.Kind == feature.BinnedKind && f.Column == p.Name
				})
				parts[j].Bins = &at
			}
		}
		r.Features[i].Parts = parts
	}
}

// withStyles adds the earlier model's notations to the readings of the Plan, except for typed columns. A few new rows
// may not show whether 01/02/2024 begins with the day.
func (c *planCompiler) withStyles(earlier map[string]cell.Reading) map[string]cell.Reading {
	read := formatsOf(earlier, c.plan.config.Needs())
	if read == nil {
		return c.plan.config.Read
	}
	for name := range read {
		if kind := c.spec.Kinds[name]; kind == cell.AsNumber || kind == cell.AsTime {
			delete(read, name)
		}
	}
	maps.Copy(read, c.plan.config.Read)
	return read
}

// continues reports whether feature i comes from the earlier model.
func (w *warmStart) continues(i int) bool { return i < len(w.fitted) }

// continueNumbers returns the earlier state of a numeric or binned feature. It adds a missing indicator if the new rows
// are the first to need one.
func (t *transformBuilder) continueNumbers(i int) feature.State {
	w := &t.plan.warm
	b := *w.fitted[i]
	if m := t.fit.features.listed[i].moments; b.Constant && m.Present > 0 &&
		!(m.Constant() && stats.IsConstant(min(b.Mean, m.Min()), max(b.Mean, m.Max()))) {
		// The feature was constant and now varies. The earlier model learned nothing from it, so it can be rescaled.
		fitMoments(&b, m, t.plan.config.Features[i].Standardize, t.plan.config.Rules)
	}
	if b.Range != nil {
		widenRange(&b, &t.fit.features.listed[i].moments, t.plan.config.Rules)
	}
	b.Indicator = b.Indicator || t.fit.features.listed[i].moments.Missing > 0 && !w.FixedFields
	b.Complete = b.Complete && t.fit.features.listed[i].moments.Missing == 0
	return b
}

// continueCategories fits a categorical feature to the earlier categories, and to the frequent new ones in d.
func (t *transformBuilder) continueCategories(i int, d *categoryCounts) {
	was := t.plan.warm.fitted[i]
	spec := &t.Config.Features[i]
	b := &t.States[i]
	parts, fresh := len(spec.Parts), newCategoryCounts(maxCategories)
	for name, n := range d.all {
		if !was.HasCategory(name) {
			fresh.add(name, n)
		}
	}
	chooseCategories(b, &fresh, parts, spec.MinCount)
	all := slices.Collect(slices.Chunk(slices.Concat(was.Values.Strings(), b.Values.Strings()), parts))
	slices.SortFunc(all, slices.Compare)
	b.Values = feature.CategoriesOf(slices.Concat(all...))
	b.Other = b.Other || was.Other
}

// keepReadings copies to r what the new rows may not show: the earlier model's notations, rare fields, and
// columns with unreadable cells.
func (w *warmStart) keepReadings(r *feature.Config) {
	if len(w.fitted) == 0 {
		return
	}
	was := &w.Transform.Definition().Config
	needs := setOf(r.Needs())
	for name, style := range was.Read {
		if r.Read[name] == cell.Undecided && needs[name] && style.HasFormat() {
			r.Read = with(r.Read, name, style)
		}
	}
	union := func(a, b []string) []string {
		needed := slices.DeleteFunc(slices.Concat(a, b), func(name string) bool { return !needs[name] })
		return slices.Compact(slices.Sorted(slices.Values(needed)))
	}
	r.Rare = union(r.Rare, was.Rare)
	if r.Rules.Has(compat.Markers) {
		r.Unreadable = union(r.Unreadable, was.Unreadable)
	}
}

// finishTerms returns the terms of the rows, together with those of the earlier model.
func (t *transformBuilder) finishTerms() (*text.Vectorizer, error) {
	w := &t.plan.warm
	if w.WarmStartModel == nil || w.Transform == nil || w.Transform.Definition().Terms == nil {
		return t.fit.terms.Finish()
	}
	column, _ := w.Place(w.words, w.zeroBased)
	return t.fit.terms.Extend(w.Transform.Definition().Terms, column)
}

// warnings warns of the parts of the earlier model that are dropped.
func (w *warmStart) warnings() (all []param.Warning) {
	if len(w.dropped) > 0 {
		all = append(all, param.Warningf("init_features_dropped", "the model of model.init has features that the data or the job now lacks, and their weights are dropped: %s: to keep them, give the data these columns and the job the same data.features",
			feature.ListOf(w.dropped)))
	}
	return all
}

// continueLexicon makes a warm start tokenize as the earlier model does.
func (p *Plan) continueLexicon() {
	if w := p.warm.WarmStartModel; p.terms != nil && w != nil && w.Transform != nil &&
		w.Transform.Definition().Terms != nil {
		p.terms.Lexicon = w.Transform.Definition().Terms.Lexicon()
	}
}

// Earlier returns the model that the Plan continues, nil without a warm start. The caller must
// not change it.
func (p *Plan) Earlier() *feature.WarmStartModel { return p.warm.WarmStartModel }
