package job

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// Feature is an item of data.features. Exactly one of Numeric, Category, Time, Cross and Ignore is
// set. A column may be a glob pattern.
type Feature struct {
	Numeric   string   `json:"numeric,omitempty" jsonschema:"minLength=1" jsonschema_description:"Numeric feature: a column, a pattern, or a list of either."`
	Transform []string `json:"transform,omitempty" jsonschema:"enum=log,enum=log1p,enum=standardize" jsonschema_description:"Transformations of a numeric feature, applied in order."`
	// Scale is applied before Transform.
	Scale     float64  `json:"scale,omitempty" jsonschema:"default=1" jsonschema_description:"Factor applied to a numeric feature."`
	Bins      int      `json:"bins,omitempty" jsonschema:"minimum=2,maximum=65536" jsonschema_description:"Number of quantile bins."`
	Spline    int      `json:"spline,omitempty" jsonschema:"minimum=2,maximum=200" jsonschema_description:"Number of knots of a piecewise linear curve, for linear models."`
	Monotone  string   `json:"monotone,omitempty" jsonschema:"enum=increasing,enum=decreasing" jsonschema_description:"Gives the feature a curve that never falls (increasing) or never rises (decreasing), for linear models and gbdt."`
	Missing   string   `json:"missing,omitempty" jsonschema:"enum=mean,enum=refuse,default=mean" jsonschema_description:"Missing values: mean imputes the mean and adds an indicator column; refuse makes the row a bad row."`
	Category  string   `json:"category,omitempty" jsonschema:"minLength=1" jsonschema_description:"Categorical feature, one-hot encoded: a column, a pattern, or a list of either."`
	MinCount  int64    `json:"min_count,omitempty" jsonschema:"minimum=1,default=1" jsonschema_description:"Minimum number of rows for a category to get its own column; rarer categories share one."`
	Reference Level    `json:"reference,omitempty" jsonschema:"minLength=1" jsonschema_description:"Reference level of a categorical feature, for model.inference; the most frequent category by default."`
	Time      string   `json:"time,omitempty" jsonschema:"minLength=1" jsonschema_description:"Datetime feature: a column, a pattern, or a list of either."`
	Parts     []string `json:"parts,omitempty" jsonschema:"minItems=1,enum=hour,enum=weekday,enum=week,enum=month,enum=day,enum=minute,enum=year,enum=trend" jsonschema_description:"Datetime components, named COLUMN.PART; trend is numeric, the others are categorical."`
	Cross     []string `json:"cross,omitempty" jsonschema:"minItems=2,minLength=1" jsonschema_description:"Crossed feature: the interaction of categorical columns, bins or datetime components."`
	Slope     bool     `json:"slope,omitempty" jsonschema_description:"Whether a crossed feature of a numeric column and categories has a slope for each category."`
	Ignore    string   `json:"ignore,omitempty" jsonschema:"minLength=1" jsonschema_description:"Column to exclude from the inferred features: a column, a pattern, or a list of either."`
	// More are the columns after the first, if Numeric, Category, Time or Ignore is written as a list.
	More []string `json:"more,omitempty" jsonschema:"-"`
}

// Level is a category. A job file may write it as a number or a boolean.
type Level string

// featureKinds are the keys of which a feature has exactly one.
var featureKinds = []string{"numeric", "category", "time", "cross", "ignore"}

// featureOptions are the other keys of a feature, and the kinds they belong to.
var featureOptions = []struct {
	key   string
	kinds []string
}{
	{"transform", []string{"numeric"}}, {"scale", []string{"numeric"}}, {"bins", []string{"numeric"}},
	{"missing", []string{"numeric"}}, {"min_count", []string{"category", "cross"}}, {"parts", []string{"time"}},
	{"reference", []string{"category"}},
	{"spline", []string{"numeric"}}, {"monotone", []string{"numeric"}}, {"slope", []string{"cross"}},
}

// feature checks the constraints of a feature that tags cannot express.
func (c *checker) feature(path string, f *Feature) {
	if c.isBad(path) {
		return
	}
	v := reflect.ValueOf(f).Elem()
	var kinds []string
	for _, kind := range featureKinds {
		if c.uses(path, v, kind) {
			kinds = append(kinds, kind)
		}
	}
	switch len(kinds) {
	case 0:
		c.fault(path, "needs one of %s", orList(featureKinds))
		return
	case 1:
	default:
		c.fault(path, "has %s; write a separate feature for each", strings.Join(kinds, " and "))
		return
	}
	for _, o := range featureOptions {
		if c.uses(path, v, o.key) && !slices.Contains(o.kinds, kinds[0]) {
			c.fault(join(path, o.key), "is for features of kind %s, and this one is %s; remove it", orList(o.kinds), kinds[0])
		}
	}
	if len(f.More) > 0 {
		c.distinct(join(path, kinds[0]), f.Columns())
	}
	c.options(path, f, kinds[0])
}

// options checks the options of a feature of one kind.
func (c *checker) options(path string, f *Feature, kind string) {
	switch kind {
	case "numeric":
		c.curveOptions(path, f)
		if f.Scale == 0 {
			c.fault(join(path, "scale"), "must not be 0")
		}
		if f.Bins != 0 && len(f.Transform) != 0 {
			c.fault(join(path, "transform"), "cannot be used together with bins, since a transform does not change quantile bins; keep one of them")
		}
	case "time":
		if len(f.Parts) == 0 {
			c.fault(join(path, "parts"), "is required; add it, such as [hour, weekday]")
		}
		c.distinct(join(path, "parts"), f.Parts)
	case "cross":
		c.distinct(join(path, "cross"), f.Cross)
	}
}

// minCount checks data.min_count, which needs dictionaries of categories.
func (c *checker) minCount(j *Job) {
	switch {
	case j.Data.MinCount == 0:
	case j.Model.About().IDsOnly:
		c.idle("data.min_count", "does nothing for model.kind %s, which keeps all ids; remove it", j.Model.Kind)
	case j.Data.Hash != nil:
		c.idle("data.min_count", "does nothing with data.hash, which has no dictionary of categories; remove it")
	}
}

// listKinds are the kinds of features of which one entry may name several columns.
var listKinds = []string{"numeric", "category", "time", "ignore"}

// Columns returns the column names and patterns of an entry. A cross has none.
func (f Feature) Columns() []string {
	first := cmp.Or(f.Numeric, f.Category, f.Time, f.Ignore)
	if first == "" {
		return nil
	}
	return append([]string{first}, f.More...)
}

// Of returns an entry with the kind and options of f for a single column.
func (f Feature) Of(column string) Feature {
	for _, key := range []*string{&f.Numeric, &f.Category, &f.Time, &f.Ignore} {
		if *key != "" {
			*key = column
		}
	}
	f.More = nil
	return f
}

// takesColumnList reports whether the key at a path takes a column or a list of them.
func takesColumnList(path string) bool {
	key, ok := strings.CutPrefix(withoutIndexes(path), "data.features[].")
	return ok && slices.Contains(listKinds, key)
}

// columnList decodes a list of columns into the field first, which takes one, and into f.More.
func (d *decoder) columnList(path string, n *yamlNode, first reflect.Value, f *Feature) {
	var names []string
	d.list(path, n, reflect.ValueOf(&names).Elem(), valueConstraints{})
	if len(names) == 0 {
		d.reject(n.at, path, "is an empty list; name a column, or remove the feature")
		return
	}
	for i, name := range names {
		switch p := itemOf(path, i); {
		case d.bad[p]:
			d.bad[path] = true
		case name == "":
			d.reject(n.items[i].at, p, "must not be empty")
			d.bad[path] = true
		}
	}
	first.SetString(names[0])
	if len(names) > 1 {
		f.More = names[1:]
	}
}
