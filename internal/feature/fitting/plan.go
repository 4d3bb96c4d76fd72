package fitting

import (
	"fmt"
	"slices"
	"sync"

	"parley/internal/feature"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// Plan is a Spec that has been checked against the columns of the data. It is immutable.
type Plan struct {
	spec     Spec
	config   feature.Config
	sparse   bool
	want     []int       // the position in the data of each column of a batch
	names    []string    // the name of each column of a batch
	index    table.Index // of names
	auto     table.Index // of the columns whose type is inferred
	paths    []string    // key path of each feature, for messages
	terms    *text.Options
	limits   []missingLimit // data.quality.max_missing
	unique   string         // data.quality.unique
	minRows  int64          // data.quality.min_rows
	warm     warmStart
	crossed  map[string]bool // the names in crosses, and whether they may be multiplied
	ignored  []string        // the columns that data.features ignores
	tables   [][]string      // of a user's model, by dictionary
	examined func() []bool   // by column of a batch: coltype.Profile.Integers
	whyRest  string          // why the remaining columns are not used
}

// missingLimit is the largest fraction of missing values of a column.
type missingLimit struct {
	Column string
	Most   float64
}

// Compile checks a Spec against the columns of the data, which are nil for sparse formats. Its error is Invalid, and
// has a line with the key path of each fault.
func Compile(s Spec, columns []string, sparse bool) (*Plan, error) {
	c := newCompiler(s, columns, &Plan{spec: s, sparse: sparse})
	c.plan.config.Rules = max(1, s.Rules)
	c.scale()
	c.quality()
	c.text(sparse)
	if s.Hash != nil {
		c.hash(s.Hash.Bits, sparse)
	}
	if sparse && s.Module != nil {
		c.Fault("model.kind", "the model needs named columns, but the data has sparse rows: use a table such as csv or Parquet")
	} else if sparse {
		c.refuseColumns()
	} else if s.Module != nil {
		c.plan.config.Missing = s.Missing
		c.module()
	} else {
		c.label()
		c.plan.config.Missing = s.Missing
		c.plan.config.Weight = c.single("data.weight.column", s.Weight)
		c.plan.config.WeightMap = s.WeightMap
		c.plan.config.Exposure = c.single("data.exposure.column", s.Exposure)
		c.plan.config.Offset = c.single("data.offset.column", s.Offset)
		if s.Group != "" {
			c.Has("data.group", s.Group)
		}
		c.features()
		c.readings()
		c.assumeTimes()
		if s.Findings != nil {
			c.plan.config.MissingCodes = s.Findings.MissingCodes
		}
	}
	c.decomposition()
	c.warmStart()
	c.plan.continueLexicon()
	if err := c.Err(); err != nil {
		return nil, err
	}
	c.wanted()
	c.plan.config.Unreadable = c.plan.tolerated()
	c.plan.examined = sync.OnceValue(c.plan.examinesIntegers)
	return c.plan, nil
}

// Want returns the positions of the columns that are needed: the columns of the
// batches that Fit.Add takes, in this order. The caller must not change it.
func (p *Plan) Want() []int { return p.want }

// NeedsFit reports whether the Transform depends on statistics of the data: classes, dictionaries, means, quantiles,
// document frequencies or inferred types. Quality checks do not count.
func (p *Plan) NeedsFit() bool {
	r := &p.config
	if p.terms != nil && (p.sparse && p.terms.CountsNeedFit() || !p.sparse && p.terms.NeedsFit()) {
		return true
	}
	return p.spec.Module != nil || r.HasEvents() || len(r.Auto) > 0 || r.Label != nil && r.Label.MayBeNamed() ||
		slices.ContainsFunc(r.Features, func(f feature.Feature) bool { return featureNeedsFit(r, f) })
}

// Unfitted returns the Transform of a Plan that needs no fit.
func (p *Plan) Unfitted() (*feature.Transform, error) {
	if p.NeedsFit() {
		return nil, param.Errorf(param.Invalid, "the features depend on the data: they must be fitted first")
	}
	def := &feature.Definition{Config: p.config, Sparse: p.sparse, States: make([]feature.State, len(p.config.Features))}
	def.Config.Read = formatsOf(p.config.Read, p.config.Needs())
	for i := range def.States {
		def.States[i].Deviation = 1
	}
	if p.terms != nil {
		v, err := text.NewVectorizer(*p.terms)
		if err != nil {
			return nil, fmt.Errorf("data.text: %w", err)
		}
		def.Terms = v
	}
	return def.Build(p.paths, false)
}

// SplitColumns returns the positions of the columns of data.split among those that Want lists.
func (p *Plan) SplitColumns() []int { return buffer.Map(p.spec.Split.Columns(), p.index.Of) }

// groupColumn returns the column of data.split.group, or "". It is a feature only if the job names it,
// since the values of held-out rows are never trained on.
func (p *Plan) groupColumn() string {
	if p.spec.Split == nil {
		return ""
	}
	return p.spec.Split.Group
}

// LabelColumn returns the name of the column with the label, or "".
func (p *Plan) LabelColumn() string { return p.config.LabelColumn() }
