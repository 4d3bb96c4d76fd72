package fitting

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
)

// features compiles data.features. If that lists no features, the remaining columns are left to type inference.
func (c *planCompiler) features() {
	ignored, listed, patterns := c.entries()
	for _, e := range ignored {
		if c.Has(e.path+".ignore", e.Ignore) && len(listed) > 0 && !patterns {
			c.Fault(e.path+".ignore", "has no effect when features are listed: unlisted columns are ignored anyway")
		}
		c.plan.ignored = append(c.plan.ignored, e.Ignore)
	}
	switch {
	case c.spec.User != "":
		c.events()
	case c.spec.Automatic():
		c.plan.whyRest = whyUnselected
		c.automatic()
	case len(listed) == 0:
		c.plan.whyRest = whyBesideText
	default:
		c.plan.whyRest = whyUnlisted
		for _, e := range listed {
			c.feature(e.path, e.Feature)
		}
		for _, x := range c.crosses {
			c.crossed(x) // after all features, since it may refer to their bins
		}
		c.repeated()
	}
}

// automatic leaves all columns without another role to type inference.
func (c *planCompiler) automatic() {
	r := &c.plan.config
	taken := table.NewIndex(append(r.Reserved(), c.plan.ignored...))
	for _, name := range c.Columns {
		switch {
		case name == "" || taken.Has(name) || name == c.spec.Group || name == c.plan.groupColumn() && c.spec.Read[name] == cell.Undecided:
		case !utf8.ValidString(name):
			c.Fault("data.features", "the name of column %q is not UTF-8: rename it", name)
		case c.Has("data.features", name):
			r.Auto = append(r.Auto, name)
			if vector, first := strings.CutSuffix(name, ".0"); first && !c.spec.Selects && r.Rules.Has(compat.VectorLengths) {
				c.addVector(vector, !r.Rules.IsFrozen() && slices.Contains(c.spec.Vectors, vector))
			}
		}
	}
	if len(r.Auto) == 0 && !c.Failed() && c.plan.terms == nil {
		c.Fault("data.features", "no feature columns are left: list them in data.features")
	}
}

// readings compiles data.read. For a column that a feature names, it may set the notation but not the type.
func (c *planCompiler) readings() {
	r := &c.plan.config
	auto := table.NewIndex(r.Auto)
	for _, name := range sortedKeys(c.spec.Read) {
		reading, path := c.spec.Read[name], "data.read."+name
		if c.readsVector(name, reading) {
			continue
		}
		if !c.Has(path, name) {
			continue
		}
		if c.plan.spec.Split.ByTime() && c.plan.spec.Split.Time == name &&
			(reading == cell.AsTime || reading == cell.AsNumber) && !auto.Has(name) && !r.IsNumeric(name) {
			continue // the type applies only to data.split.time, so no feature conflicts with it
		}
		if !auto.Has(name) && c.repeatsFeatures(name, reading) {
			continue
		}
		if reading == cell.AsNumber && !auto.Has(name) && r.IsNumeric(name) {
			continue // it only says that the column has no missing value codes
		}
		isLabel := r.Label != nil && r.Label.Column == name
		typedLabel := isLabel && (reading == cell.AsNumber || reading == cell.AsCategory && r.Label.MayBeNamed())
		numericTime := reading == cell.AsTime && r.Rules.Has(compat.NumericTimes) && r.IsNumeric(name)
		if !reading.HasFormat() && !auto.Has(name) && !typedLabel && !numericTime {
			c.Fault(path, "%s is only for columns whose type is inferred, not for those listed in the job: remove it, or change the feature", reading)
			continue
		}
		r.Read = with(r.Read, name, reading)
	}
}

// repeatsFeatures reports whether an entry of data.read says only what the listed features say too: that a column is
// ignored, or that it is a category.
func (c *planCompiler) repeatsFeatures(name string, reading cell.Reading) bool {
	r := &c.plan.config
	if slices.Contains(r.Reserved(), name) {
		return false
	}
	listed := cell.AsIgnored
	for _, f := range r.Features {
		if f.Column == name || f.Slope == name || slices.Contains(f.Factors, name) {
			return false
		}
		for _, part := range f.Parts {
			if part.Column == name && part.Time != "" {
				return false
			} else if part.Column == name {
				listed = cell.AsCategory
			}
		}
	}
	return reading == listed
}

// feature compiles one feature. The parts of a cross are resolved later.
func (c *planCompiler) feature(path string, f job.Feature) {
	given := bit(f.Numeric != "") + bit(f.Category != "") + bit(f.Time != "") + bit(f.Cross != nil)
	switch {
	case given != 1:
		c.Fault(path, "give exactly one of numeric, category, time and cross")
	case f.Numeric != "":
		c.numeric(path, f)
	case f.Category != "":
		if c.usable(path+".category", f.Category) {
			spec := categorySpec(f.Category, "", cmp.Or(c.spec.MinCount, f.MinCount))
			spec.ReferenceLevel = string(f.Reference)
			c.add(path+".category", spec)
		}
	case f.Time != "":
		c.time(path, f)
	default:
		c.crosses = append(c.crosses, pendingCross{f.Cross, len(c.plan.config.Features), f.Slope})
		c.add(path+".cross", feature.Feature{Kind: feature.CategoryKind, MinCount: max(1, f.MinCount)})
	}
}

func (c *planCompiler) add(path string, f feature.Feature) {
	c.plan.config.Features = append(c.plan.config.Features, f)
	c.plan.paths = append(c.plan.paths, path)
}

// usable reports whether a column may be a feature.
func (c *planCompiler) usable(path, name string) bool {
	if l := c.plan.config.Label; l != nil && l.Column == name {
		c.Fault(path, "%s is the label: it cannot be a feature too", name)
		return false
	}
	return c.Has(path, name)
}

func (c *planCompiler) numeric(path string, f job.Feature) {
	out := feature.Feature{Kind: feature.NumericKind, Column: f.Numeric, Scale: cmp.Or(f.Scale, 1), Bins: f.Bins,
		Refuse: f.Missing == "refuse", Spline: f.Spline, Monotone: f.Monotone}
	if f.Bins != 0 {
		out.Kind = feature.BinnedKind
	}
	switch {
	case f.Bins != 0 && (f.Bins < 2 || f.Bins > 65536):
		c.Fault(path+".bins", "must be between 2 and 65536, not %d", f.Bins)
	case !linalg.FiniteScalar(out.Scale):
		c.Fault(path+".scale", "must be finite")
	case f.Missing != "" && f.Missing != "mean" && f.Missing != "refuse":
		c.Fault(path+".missing", "unknown value %q; use mean or refuse", f.Missing)
	}
	for j, name := range f.Transform {
		at := fmt.Sprintf("%s.transform[%d]", path, j)
		switch {
		case name != "log" && name != "log1p" && name != "standardize":
			c.Fault(at, "unknown value %q; use log, log1p or standardize", name)
		case out.Standardize:
			c.Fault(at, "nothing may follow standardize: move it to the end")
		case name == "standardize" && f.Bins != 0:
			c.Fault(at, "standardize does not change quantile bins: remove it or bins")
		case name == "standardize":
			out.Standardize = true
		default:
			out.Logs = append(out.Logs, name)
		}
	}
	if c.usable(path+".numeric", f.Numeric) {
		c.add(path+".numeric", out)
	}
}

func (c *planCompiler) time(path string, f job.Feature) {
	if !c.usable(path+".time", f.Time) {
		return
	}
	if len(f.Parts) == 0 {
		c.Fault(path+".parts", "is missing: say which parts of %s are features, such as [hour, weekday]", f.Time)
	}
	for j, name := range f.Parts {
		if name == coltype.TrendPart {
			c.add(path+".time", trendOf(f.Time))
			continue
		}
		if cell.TimeParts[name] == 0 {
			c.Fault(fmt.Sprintf("%s.parts[%d]", path, j), "unknown value %q; use %s, %s", name, strings.Join(sortedKeys(cell.TimeParts), ", "), coltype.TrendPart)
			continue
		}
		c.add(path+".time", categorySpec(f.Time, name, f.MinCount))
	}
}

// pendingCross is a crossed feature whose components are not resolved yet.
type pendingCross struct {
	names   []string
	feature int
	slope   bool
}

// crossed finds the parts of a crossed feature.
func (c *planCompiler) crossed(x pendingCross) {
	names, path := x.names, c.plan.paths[x.feature]
	if len(names) < 2 {
		c.Fault(path, "a crossed feature needs at least two columns")
		return
	}
	for _, name := range names {
		c.plan.crossed = with(c.plan.crossed, name, c.plan.config.Rules.Has(compat.Products))
	}
	if x.slope {
		c.sloped(x)
		return
	}
	var parts []feature.Part
	for j, name := range names {
		if p, ok := c.part(fmt.Sprintf("%s[%d]", path, j), name); ok {
			if slices.ContainsFunc(parts, func(q feature.Part) bool { return q.Name == p.Name }) {
				c.Fault(path, "%s is listed twice", name)
			}
			parts = append(parts, p)
		}
	}
	if len(parts) == len(names) { // an incomplete cross could be reported as a duplicate feature
		c.plan.config.Features[x.feature].Parts = parts
	}
}

// part resolves a name in a cross. In order of precedence it means a binned feature or a datetime part that the job
// lists, a column, or any other datetime part.
func (c *planCompiler) part(path, name string) (feature.Part, bool) {
	for i, f := range c.plan.config.Features {
		switch {
		case f.Kind == feature.BinnedKind && f.Column == name:
			return feature.Part{Name: name, Bins: &i}, true
		case f.Kind == feature.CategoryKind && len(f.Parts) == 1 && f.Parts[0].Time != "" && f.Parts[0].Name == name:
			return f.Parts[0], true
		}
	}
	if dot := strings.LastIndexByte(name, '.'); dot > 0 && !c.Index.Has(name) && cell.TimeParts[name[dot+1:]] != 0 {
		ok := c.usable(path, name[:dot])
		return feature.Part{Name: name, Column: name[:dot], Time: name[dot+1:]}, ok
	}
	ok := c.usable(path, name)
	return feature.Part{Name: name, Column: name}, ok
}

// repeated records a fault for each duplicate feature.
func (c *planCompiler) repeated() {
	seen := map[string]bool{}
	for i, f := range c.plan.config.Features {
		key := string(f.Kind) + "\x00" + f.Name()
		if f.Name() != "" && seen[key] {
			c.Fault(c.plan.paths[i], "%s is already a feature of this kind: remove one of them", f.Name())
		}
		seen[key] = true
	}
}

// categorySpec returns the categorical feature of a column, or of its datetime part unless that is empty.
func categorySpec(column, part string, minCount int64) feature.Feature {
	source := feature.Part{Name: column, Column: column, Time: part}
	if part != "" {
		source.Name += "." + part
	}
	return feature.Feature{Kind: feature.CategoryKind, Parts: []feature.Part{source}, MinCount: max(1, minCount)}
}

// featureNeedsFit reports whether a feature depends on the data.
func featureNeedsFit(r *feature.Config, f feature.Feature) bool {
	switch {
	case r.Rules.Has(compat.TimeZones) && (readsTimes(&f) || r.Read[f.Column].IsTime()):
		return true // the fit infers the column's time zone
	case r.Rules.Has(compat.Products) && (f.Slope != "" || f.MinCount > 1 || slices.ContainsFunc(f.Parts, r.MayMultiply)):
		return true // the fit centers slopes, finds numeric products, and counts categories for warnings
	case f.Kind == feature.NumericKind:
		return f.Standardize || !f.Refuse
	}
	return f.Kind == feature.BinnedKind || r.HashBits == 0
}

// formatsOf returns the readings of the given columns that include a notation. A Transform needs no others.
func formatsOf(all map[string]cell.Reading, columns []string) map[string]cell.Reading {
	var out map[string]cell.Reading
	wanted := table.NewIndex(columns)
	for name, r := range all {
		if r.HasFormat() && wanted.Has(name) {
			out = with(out, name, r)
		}
	}
	return out
}

// events compiles data.user and data.item.
func (c *planCompiler) events() {
	c.Has("data.user", c.spec.User)
	c.Has("data.item", c.spec.Item)
	c.plan.config.User, c.plan.config.Item = c.spec.User, c.spec.Item
	c.plan.whyRest = whyNotOfEvent
}
