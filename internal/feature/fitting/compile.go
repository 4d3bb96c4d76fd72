package fitting

import (
	"cmp"
	"math"
	"slices"

	"parley/internal/feature"
	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// planCompiler builds a Plan. Its ColumnChecker collects the faults of the job.
type planCompiler struct {
	feature.ColumnChecker
	spec    Spec
	plan    *Plan          // under construction
	crosses []pendingCross // resolved after all other features
}

func newCompiler(s Spec, columns []string, p *Plan) *planCompiler {
	return &planCompiler{ColumnChecker: feature.NewColumnChecker(columns), spec: s, plan: p}
}

// single returns the column that an optional key names, or "".
func (c *planCompiler) single(path string, column *job.Column) string {
	if column == nil || !c.Has(path, column.Column) {
		return ""
	}
	return column.Column
}

func (c *planCompiler) scale() {
	c.plan.config.Scale = cmp.Or(c.spec.Scale, 1)
	switch scale := c.plan.config.Scale; {
	case !linalg.FiniteScalar(scale):
		c.Fault("data.scale", "must be finite")
	case scale != 1 && !c.plan.sparse:
		c.Fault("data.scale", "is only for sparse formats such as libsvm: set scale on a numeric feature instead")
	}
}

func (c *planCompiler) hash(bits int, sparse bool) {
	if bits < 1 || bits > param.MaxHashBits {
		c.Fault("data.hash.bits", "must be between 1 and %d, not %d", param.MaxHashBits, bits)
		return
	}
	c.plan.config.HashBits = bits
	if t := c.plan.terms; t != nil && !sparse {
		t.HashBits = bits
	}
}

// refuseColumns reports the keys that need columns with names.
func (c *planCompiler) refuseColumns() {
	s := c.spec
	for _, key := range []struct {
		path  string
		given bool
	}{
		{"data.label", s.Label != nil && s.Label.Column != ""}, {"data.weight", s.Weight != nil},
		{"data.exposure", s.Exposure != nil}, {"data.offset", s.Offset != nil},
		{"data.user", s.User != ""}, {"data.features", len(s.Features) > 0}, {"data.missing", len(s.Missing) > 0},
		{"data.unreadable", s.Tolerant}, {"data.quality.range", s.Quality != nil && len(s.Quality.Range) > 0},
		{"data.quality.max_missing", s.Quality != nil && len(s.Quality.MaxMissing) > 0},
		{"data.quality.unique", s.Quality != nil && s.Quality.Unique != ""},
	} {
		if key.given {
			c.Fault(key.path, "this format has no named columns: remove the key, or use a format with columns such as csv")
		}
	}
}

func (c *planCompiler) label() {
	l, path := c.spec.Label, "data.label.column"
	if t := c.spec.Text; t != nil && t.Label != "" {
		switch {
		case l == nil:
			l, path = &job.Label{Column: t.Label}, "data.text.label"
		case l.Column != t.Label:
			c.Fault("data.text.label", "is %q, but data.label.column is %q: remove one of them", t.Label, l.Column)
			return
		}
	}
	if l == nil || !c.Has(path, l.Column) {
		return
	}
	c.plan.config.Label = &feature.LabelRule{Column: l.Column, Above: l.Above, Map: l.Map, Case: l.Case}
	switch {
	case l.Above != nil && l.Map != nil:
		c.Fault("data.label", "above and map are mutually exclusive: remove one of them")
	case l.Above != nil && !linalg.FiniteScalar(*l.Above):
		c.Fault("data.label.above", "must be finite")
	case l.Map != nil && len(l.Map) == 0:
		c.Fault("data.label.map", "is empty: map each value to a label, with * for all others")
	}
	for _, cell := range sortedKeys(l.Map) {
		if v := l.Map[cell]; !(math.Abs(v) <= math.MaxFloat32) {
			c.Fault("data.label.map."+cell, "%v is beyond the range of 32-bit floats", v)
		}
	}
}

func (c *planCompiler) quality() {
	q := c.spec.Quality
	if q == nil {
		return
	}
	c.plan.config.Labels, c.plan.minRows = slices.Clone(q.Labels), q.MinRows
	if c.plan.sparse {
		return
	}
	for _, name := range sortedKeys(q.MaxMissing) {
		path, most := "data.quality.max_missing."+name, q.MaxMissing[name]
		if c.Has(path, name) && !(most >= 0 && most <= 1) {
			c.Fault(path, "%v is not a fraction between 0 and 1", most)
		}
		c.plan.limits = append(c.plan.limits, missingLimit{name, most})
	}
	for _, name := range sortedKeys(q.Range) {
		path, ends := "data.quality.range."+name, q.Range[name]
		switch {
		case !c.Has(path, name):
		case len(ends) != 2 || !(ends[0] <= ends[1]) || !linalg.FiniteScalar(ends[0]) || !linalg.FiniteScalar(ends[1]):
			c.Fault(path, "must be the allowed minimum and maximum, such as [0, 100]")
		default:
			c.plan.config.Ranges = append(c.plan.config.Ranges, feature.RangeRule{Column: name, Least: ends[0], Most: ends[1]})
		}
	}
	if q.Unique != "" && c.Has("data.quality.unique", q.Unique) {
		c.plan.unique = q.Unique
	}
}

// text compiles data.text.
func (c *planCompiler) text(sparse bool) {
	t := cmp.Or(c.spec.Text, c.inferredText())
	if t == nil {
		return
	}
	o := text.Options{
		Lowercase: t.Lowercase, Stop: t.Stop.Language, NGramMin: 1, NGramMax: 1, MinDF: t.MinDF, MaxDF: t.MaxDF, MaxTerms: t.MaxTerms,
		LimitsFrom: t.LimitsFrom, AutoLimits: t.AutoLimits, MinTerms: t.MinTerms, WordsOnly: t.WordsOnly,
		Weight: t.Weight, IDF: t.IDF, Sublinear: t.Sublinear, Normalize: t.Weight == "tfidf",
	}
	if sparse { // bags of words are already tokenized
		keepVocabulary(&o)
	} else {
		o.Analyzer = t.Analyzer
		o.JoinHyphens = t.Analyzer != "" && c.spec.Rules.Has(compat.SoftHyphens)
	}
	if c.spec.Lexicon != nil {
		o.Stop, o.Lexicon = "none", c.spec.Lexicon
	}
	if len(t.NGrams) == 2 {
		o.NGramMin, o.NGramMax = t.NGrams[0], t.NGrams[1]
	}
	if t.Normalize != nil {
		o.Normalize = *t.Normalize
	}
	if _, err := text.NewCounter(o); err != nil {
		c.Fault("data.text", "%v", err)
		return
	}
	c.plan.terms = &o
	for _, field := range textFields(t) {
		if !sparse && c.Has("data.text.field", field) {
			c.plan.config.Text = append(c.plan.config.Text, field)
		}
	}
}

// keepVocabulary turns off the automatic stop words and vocabulary pruning of a topic model, for input that is already
// a matrix of term counts. These defaults are meant for raw text, but a job gets them before it is known which of the
// two its Arrow or Parquet files hold.
func keepVocabulary(o *text.Options) {
	if o.Stop == "auto" {
		o.Stop = "none"
	}
	if !o.AutoLimits {
		return
	}
	o.MinDF, o.MaxDF, o.AutoLimits, o.WordsOnly = 1, 1, false, false
	if o.MaxTerms == job.AutoMaxTerms {
		o.MaxTerms = 0
	}
}

func textFields(t *job.Text) []string {
	if len(t.Field) == 0 {
		return []string{"text"}
	}
	return t.Field
}

// wanted lists the columns that the plan needs, in the data's order.
func (c *planCompiler) wanted() {
	if c.plan.sparse {
		return
	}
	need := c.plan.config.Needs()
	for _, l := range c.plan.limits {
		need = append(need, l.Column)
	}
	need = append(need, c.plan.unique, c.spec.Group)
	need = append(need, c.plan.spec.Split.Columns()...)
	if c.spec.Module != nil { // a later pass has only the wanted columns, and checks data.read against them again
		for name := range c.spec.Read {
			need = append(append(need, name), c.Index.Elements(name)...)
		}
	}
	c.plan.want, c.plan.names = c.Find(need)
	c.plan.index, c.plan.auto = table.NewIndex(c.plan.names), table.NewIndex(c.plan.config.Auto)
}

// WithQuality returns a saved Transform with the allowed ranges and labels of q, which may be nil, in place of those
// that it was fitted with. columns are those of the data. The error is Invalid.
func WithQuality(saved []byte, q *job.Quality, columns []string) ([]byte, error) {
	if saved == nil {
		return nil, nil
	}
	t := new(feature.Transform)
	if err := t.UnmarshalJSON(saved); err != nil {
		return nil, err
	}
	c := newCompiler(Spec{Quality: q}, columns, &Plan{sparse: t.TakesSparse()})
	if t.TakesSparse() {
		c.refuseColumns()
	}
	c.quality()
	wanted := &c.plan.config
	def := *t.Definition()
	if c.Err() != nil || slices.Equal(def.Config.Ranges, wanted.Ranges) && slices.Equal(def.Config.Labels, wanted.Labels) {
		return saved, c.Err()
	}
	def.Config.Ranges = wanted.Ranges
	def.Config.Labels = wanted.Labels
	changed, err := def.Build(nil, false)
	if err != nil {
		return nil, err
	}
	return changed.MarshalJSON()
}
