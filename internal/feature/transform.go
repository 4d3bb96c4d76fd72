package feature

import (
	"slices"
	"strconv"
	"sync"

	"parley/internal/job/compat"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/rows/dictionary"
	"parley/internal/text"
)

// Transform is a fitted feature pipeline: the job's feature settings and the statistics of its
// training data. It is immutable.
type Transform struct {
	config    featureConfig
	sparse    bool
	fitted    []fittedFeature // by feature
	terms     *text.Vectorizer
	events    *Events
	classes   []string // nil: labels are numbers
	columns   int64    // 0 if unknown; see Columns
	firstTerm uint32   // column of the first term

	dictionaries []idDictionary // of a user's model

	averaged []int // the features that have Averages
}

// fittedFeature holds the fitted state of a feature: mean and deviation, bin edges or categories.
type fittedFeature struct {
	// Mean is imputed for missing numbers. Mean and Deviation also standardize the feature, if it asks for that.
	Mean      float64 `json:"mean,omitempty"`
	Deviation float64 `json:"deviation,omitempty"`
	// Far is the distance from which a number is an outlier, for which the mean is imputed. It is 0 if the training
	// data had no outliers.
	Far float64 `json:"far,omitempty"`
	// Constant says that all numbers count as the mean, since those of the training data
	// differed by rounding alone.
	Constant bool `json:"constant,omitempty"`
	// Limits clamp a trend, or a feature without a known scale (see setOpen).
	Limits []float64 `json:"limits,omitempty"`
	// Range is the minimum and maximum number of the training data, without outliers. A stream has none.
	Range []float64 `json:"range,omitempty"`
	// Infinities are the numbers that stand in for -inf and inf, if these are not the ends of Range. See standIn.
	Infinities []float64 `json:"infinities,omitempty"`
	// Centers are subtracted from the numbers of a feature with slopes, and their product is divided by Deviation. They
	// are nil without compat.CenteredSlopes.
	Centers []float64 `json:"centers,omitempty"`
	// Indicator says that the feature has a missing indicator column.
	Indicator bool `json:"indicator,omitempty"`
	// Complete says that no training row was missing this number. Features of tree models have an indicator even then
	// (see markMissing).
	Complete bool `json:"complete,omitempty"`
	// Edges are the bounds of bins, ascending.
	Edges []float64 `json:"edges,omitempty"`
	// Values are the sorted categories that have a column. For a cross, each combination takes one consecutive entry
	// per part. Other says that all remaining categories share one column.
	Values *categoryList `json:"values,omitzero"`
	Other  bool          `json:"other,omitempty"`
	// Reference is the position of the reference level among the categories, from 1, under model.inference.
	Reference int `json:"reference,omitempty"`

	counts     *categoryCounts      // from which Values were chosen; nil in a decoded Transform
	base       uint32               // first column
	buildIndex func() categoryIndex // builds on the first call; nil for numeric and hashed features
	byTimePart []uint32             // the column of each value of a datetime part
	averages   func() *Averages     // computes them once; nil if the feature has none
}

// categoryIndex finds the position of a category among those of a feature.
type categoryIndex struct {
	names *dictionary.Frozen
	// respelled has the positions of booleans and numbers by their canonical spellings and aliases, as far as names does
	// not give the same answer (see findCanonical). It is nil if the categories match only as they are written.
	respelled map[string]int
	// aliases has, for each part of a cross, the known values by their spellings that the training data lacks.
	aliases []map[string]string
}

// index returns the index of the feature's categories. It is built on first use, since all trainers wait while the
// coordinator fits millions of categories, of which it looks none up.
func (b *fittedFeature) index() categoryIndex {
	if b.buildIndex == nil {
		return categoryIndex{}
	}
	return b.buildIndex()
}

// bins returns the number of bins.
func (b *fittedFeature) bins() int { return max(1, len(b.Edges)-1) }

// binOf returns the bin of x, which is the number of inner edges that are at most x.
func (b *fittedFeature) binOf(x float64) int {
	if len(b.Edges) < 3 {
		return 0
	}
	inner := b.Edges[1 : len(b.Edges)-1]
	low := 0
	for n := len(inner); n > 1; n -= n >> 1 { // a binary search without branches on x
		low += n >> 1 & -int(bit(inner[low+n>>1-1] <= x))
	}
	return low + int(bit(inner[low] <= x))
}

// categories returns the number of categories that have a column of their own.
func (b *fittedFeature) categories(f *featureSpec) int { return b.Values.len() / max(1, len(f.Parts)) }

// width returns the number of columns.
func (b *fittedFeature) width(f *featureSpec) int64 {
	n := int64(0)
	switch f.Kind {
	case numeric:
		n = 1
	case binned:
		n = int64(b.bins())
	case category:
		n = int64(b.categories(f))
	}
	if b.Indicator || b.Other {
		n++
	}
	return n
}

// layOut assigns columns to the features, and prepares their lookups. paths are for messages, and may be nil.
func (t *Transform) layOut(paths []string) error {
	if t.sparse {
		switch {
		case t.config.HashBits > 0:
			t.columns = param.HashedColumns(t.config.HashBits)
		case t.terms != nil:
			t.columns = t.terms.Columns()
		}
		return nil
	}
	if t.events != nil {
		t.columns = int64(t.events.itemIDs.len())
		return nil
	}
	if t.config.hasModule() {
		return t.layOutModule()
	}
	total, categorical := int64(0), []int(nil)
	for i := range t.fitted {
		b, f := &t.fitted[i], &t.config.Features[i]
		if t.config.HashBits > 0 {
			continue
		}
		b.base = uint32(total)
		total += b.width(f)
		if total > MaxColumns {
			where := f.name()
			if paths != nil {
				where = paths[i]
			}
			return param.Errorf(param.Invalid, "%s: more than %d columns so far: raise min_count, or set data.hash", where, MaxColumns)
		}
		if len(f.Parts) > 0 {
			categorical = append(categorical, i)
		}
	}
	for _, i := range categorical {
		t.prepareLookups(i)
		if t.config.Rules.Has(compat.AveragedUnseen) {
			t.prepareAverages(i)
		}
	}
	t.firstTerm = uint32(total)
	if t.terms != nil && t.config.HashBits == 0 {
		total += t.terms.Columns()
	}
	switch {
	case t.config.HashBits > 0:
		total = param.HashedColumns(t.config.HashBits)
	case total == 0:
		return param.Errorf(param.Invalid, "data.features: no columns are left: the features have no values")
	case total > MaxColumns:
		return param.Errorf(param.Invalid, "data.text: %d columns are more than %d: set max_terms or min_df, or data.hash", total, MaxColumns)
	}
	t.columns = min(total+int64(bit(t.config.Offset != "")), param.MaxColumns) // see appendOffset
	return nil
}

// BuildIndexes builds the indexes of all features now, on several cores, so that the first rows do not wait for them.
func (t *Transform) BuildIndexes() {
	parallel.Do(len(t.fitted), t.categoryWork(), func(i int) { t.fitted[i].index() })
	parallel.Do(len(t.dictionaries), t.categoryWork(), func(i int) { t.dictionaries[i].index() })
	t.Events()
}

// categoryWork estimates the nanoseconds that it takes to hash or sort all categories, for parallel.Do.
func (t *Transform) categoryWork() int {
	categories := int(t.firstTerm)
	for _, d := range t.dictionaries {
		categories += d.Values.len()
	}
	return 100 * categories
}

// prepareLookups sets up how the categories of feature i are found.
func (t *Transform) prepareLookups(i int) {
	b, f, rules := &t.fitted[i], &t.config.Features[i], t.config.Rules
	spec, values, parts, plain := *f, b.Values, len(f.Parts), f.isPlain()
	b.buildIndex = sync.OnceValue(func() categoryIndex {
		index := categoryIndex{names: dictionaryOf(values, parts)}
		if rules.Has(compat.CanonicalCategories) && plain {
			index.respelled = respellingsOf(index.names)
		}
		if rules.Has(compat.BooleanDigits) {
			index.aliasBooleans()
		}
		if rules.Has(compat.PaddedCodes) && plain {
			index.aliasCodes(values)
		}
		if rules.Has(compat.BooleanDigits) && spec.isCross() {
			index.aliases = aliasesOfCross(values, &spec, rules)
		}
		index.names.ExpectLookups()
		return index
	})
	b.byTimePart = b.columnsOf(f)
}

// dictionaryOf indexes distinct categories, each of which takes parts entries of values.
func dictionaryOf(values *categoryList, parts int) *dictionary.Frozen {
	names := values.list()
	if parts == 1 {
		return names.Freeze()
	}
	keys := dictionary.NewScratchList(names.Len()/parts, names.Bytes()+names.Len(), func(keys *dictionary.List) {
		var key []byte
		for first := 0; first < names.Len(); first += parts {
			key = key[:0]
			for j := range parts {
				key = appendPart(key, names.Key(first+j))
			}
			keys.Append(key)
		}
	})
	return keys.Freeze()
}

// columnsOf returns the column of each value of a datetime part, which saves lookups by name. It is nil for other
// features.
func (b *fittedFeature) columnsOf(f *featureSpec) []uint32 {
	if !f.isClock() {
		return nil
	}
	columns := make([]uint32, maxClock)
	for v := range columns {
		columns[v] = b.column(strconv.Itoa(v), len(f.Parts))
	}
	return columns
}

// column returns the column of a category, or else that of (other), or else noColumn.
func (b *fittedFeature) column(key string, parts int) uint32 {
	if i := b.index().names.Find([]byte(key)); i >= 0 {
		return b.base + uint32(i)
	}
	if b.Other {
		return b.base + uint32(b.Values.len()/parts)
	}
	return noColumn
}

// Columns returns the number of model columns. It is 0 for an unfitted Transform of unhashed sparse rows, where only
// the data can tell.
func (t *Transform) Columns() int64 { return t.columns }

// Features returns the number of features, without those of text. Each gives a row about one nonzero. For a user's
// model it returns the words of a row.
func (t *Transform) Features() int { return max(len(t.fitted), t.config.words()) }

// Classes returns the names of the label's classes, in the order of their labels
// 0, 1, …; it is nil if labels are numbers. The caller must not change it.
func (t *Transform) Classes() []string { return t.classes }

// Bind returns an Applier for a dataset with the given columns, in any order. The dataset may lack the columns of
// label, weight, exposure and quality checks. Rows then have the label 0, and no weight or exposure.
func (t *Transform) Bind(columns []string) (*Applier, error) {
	return t.bindTo(t.config, columns)
}

// BindUnlabeled is Bind for prediction: the columns of label and weight are not
// read even if they are there. Events keep their weights. A user's model gets 0 for the inputs that only
// its loss has.
func (t *Transform) BindUnlabeled(columns []string) (*Applier, error) {
	if t.events != nil {
		return t.Bind(columns)
	}
	r := t.config
	ranges := slices.Clone(r.Ranges)
	r.Ranges = slices.DeleteFunc(ranges, func(rule rangeRule) bool {
		return r.Label != nil && rule.Column == r.Label.Column || rule.Column == r.Weight
	})
	r.Label, r.Weight, r.Labels = nil, "", nil
	r.skipLossInputs()
	return t.bindTo(r, columns)
}

func (t *Transform) bindTo(r featureConfig, columns []string) (*Applier, error) {
	if t.sparse {
		columns = nil
	}
	a := &Applier{t: t}
	r.Features = slices.Clone(r.Features)
	c := newCompiler(Spec{}, columns, &Plan{})
	if err := c.checkVectors(&r); err != nil {
		return nil, err
	}
	c.checkInputs(&r)
	for i := 0; i < len(r.Features) && !r.hasModule(); i++ {
		c.needs(r.Features[i].name(), r.Features[i].Column)
		for _, p := range r.Features[i].Parts {
			c.needs(r.Features[i].name(), p.Column)
		}
	}
	if r.hasEvents() {
		c.has("data.user", r.User)
		c.has("data.item", r.Item)
	}
	c.needs(r.offsetName(), r.Offset)
	for _, name := range r.Text {
		c.needs("text", name)
	}
	if err := c.err(); err != nil {
		return nil, err
	}
	var names []string
	a.want, names = c.find(r.needs())
	a.binding = r.bind(names)
	a.prepare()
	return a, nil
}

// mean returns the feature value that is imputed for a missing number.
func (b *fittedFeature) mean(f *featureSpec) float64 {
	if f.Standardize {
		return 0
	}
	return b.Mean
}

// value returns the feature value of a number.
func (b *fittedFeature) value(f *featureSpec, x float64) float64 {
	if f.Standardize {
		return (b.limit(x) - b.Mean) / b.Deviation
	}
	return x
}
