// Package feature does feature engineering: it turns raw rows into the sparse rows that a model learns
// from. It reads labels and sample weights, infers column types, and builds numeric, categorical,
// datetime, binned, crossed and text features. It marks rows that cannot be used as bad.
//
// Compile checks the job's Spec against the columns of the data and returns a Plan. A Fit collects the
// statistics that the features need: categories, means, quantiles, classes, and a coltype.Profile of
// each column. Nodes fit disjoint rows; Fits merge in any order, and the same rows always give the
// same bits. Readings returns the inferred column types. If the Fit assumed other ones (see Fits), the
// rows are read again with those in the Spec. Finish turns a Fit into a Transform, which is saved with
// the model. An Applier applies the Transform to raw rows (table.Batch) and gives model rows
// (batch.CSR), for training, prediction and conversion alike.
//
// Sparse formats (libsvm, vw, bags of words) arrive as batch.CSR, and are counted, hashed, scaled and weighted here
// too. Package cell parses single values, coltype infers column types, and stats has the mergeable statistics.
//
// datashard calls this package, and internal/feature/datastats merges the Fits. A Plan and a Transform are
// immutable and safe for concurrent use. A Fit and an Applier are not.
package feature

import (
	"fmt"
	"slices"

	"parley/internal/job"
	"parley/internal/job/compat"
	"parley/internal/linalg/buffer"
	"parley/internal/param"
	"parley/internal/parse/cell"
	"parley/internal/parse/coltype"
	"parley/internal/rows/table"
	"parley/internal/text"
)

// MaxColumns bounds the number of columns: column ids stay below it, with room
// for a bias, as in internal/plan.
const MaxColumns = 1 << 28

// Spec holds the feature settings of a job (data.label, data.weight and so on); nil fields are not set
// in the job.
type Spec struct {
	Label            *job.Label
	Weight, Exposure *job.Column
	Offset           *job.Column
	Features         []job.Feature
	Text             *job.Text
	Hash             *job.Hash
	Scale            float64  // 0 is 1
	Missing          []string // cells that mark a missing value
	Quality          *job.Quality
	// Tolerant says that data.unreadable is missing.
	Tolerant bool `json:",omitempty"`
	// User and Item are the id columns of Events, and empty for other rows.
	User, Item string `json:",omitempty"`
	// Group is data.group.
	Group string `json:",omitempty"`
	// Lexicon has the stop words, stems and phrases of Text, as far as they are known. It may be nil.
	Lexicon *text.Lexicon `json:"-"`
	// Rules is data.rules.
	Rules compat.DataRules
	// Read has the column types and notations that data.read or an earlier pass has set.
	Read map[string]cell.Reading
	// LikelyTimes lists columns that begin with datetimes. If their type is inferred, a Fit reads them as datetimes at
	// once, which saves the second pass. Its statistics are valid only if Fit.ConfirmsTimes.
	LikelyTimes []string
	// Marked lists the columns that an earlier pass has found to have markers among their numbers or times.
	Marked []string `json:",omitempty"`
	// CaseVariants lists the labels that an earlier pass has found to differ from another one only in case.
	CaseVariants []string `json:",omitempty"`
	// Binary says that the job is only valid with two classes.
	Binary bool `json:",omitempty"`
	// Kinds has the column types in the schema of a typed file: cell.AsNumber, cell.AsCategory or cell.AsTime.
	Kinds map[string]cell.Reading
	// Commas says that the files are comma-separated.
	Commas bool
	// Locale is what the files say about their decimal mark.
	Locale coltype.Locale `json:",omitempty"`
	// WeightMap is data.weight.map, and MinCount is data.min_count.
	WeightMap map[string]float64 `json:",omitempty"`
	MinCount  int64              `json:",omitempty"`
	// Counted says that the weights are counts.
	Counted bool `json:",omitempty"`
	// Target says whether the model treats labels as classes, numbers or counts.
	Target LabelUse
	// Inference asks for the reference levels of categories, and for numbers that lose no digits.
	Inference bool
	// Trees says that the model uses only the order of numbers, and takes no text.
	Trees bool `json:",omitempty"`
	// Decomposition is nil unless the model factorizes the matrix of the features.
	Decomposition *Decomposition `json:",omitempty"`
	// Module is nil unless the model is the user's own, which has inputs in place of features.
	Module *ModuleSpec `json:",omitempty"`
	// KeepsSingles says that the default min_count of inferred columns is 1.
	KeepsSingles bool `json:",omitempty"`
	// Earlier is the packed WarmStartModel, or empty. Words and ZeroBased say how the columns of sparse rows are named
	// or numbered, if that is known.
	Earlier   string
	Words     []string
	ZeroBased bool
	// JSON says that the training rows are JSON objects, which may omit fields.
	JSON bool
	// Selects says that only some columns are read, which may be a part of a vector.
	Selects bool `json:",omitempty"`
	// Holdout and Fold say which rows are held out of training.
	Holdout float64
	Fold    int
	// FitsTrainingRows says that those rows have no part in the statistics of the features. It is false for data that
	// is only checked or converted, and for the interrupted jobs of releases up to 0.3.0.
	FitsTrainingRows bool `json:",omitempty"`
	// Rows is the number of rows of the dataset, if it is Counted.
	Rows int64 `json:",omitempty"`
	// Split is nil if random rows are held out. Test data need not have its column.
	Split *job.Split
	// Stream says that the rows are a part of a stream, whose other rows may have values that these lack.
	// AnyScale says that the model learns from numbers that are not standardized.
	Stream, AnyScale bool
}

// Plan is a Spec that has been checked against the columns of the data. It is immutable.
type Plan struct {
	spec    Spec
	config  featureConfig
	sparse  bool
	want    []int       // the position in the data of each column of a batch
	names   []string    // the name of each column of a batch
	index   table.Index // of names
	auto    table.Index // of the columns whose type is inferred
	paths   []string    // key path of each feature, for messages
	terms   *text.Options
	limits  []missingLimit // data.quality.max_missing
	unique  string         // data.quality.unique
	minRows int64          // data.quality.min_rows
	warm    warmStart
	crossed map[string]bool // the names in crosses, with compat.Products
	ignored []string        // the columns that data.features ignores
	tables  [][]string      // of a user's model, by dictionary
	whyRest string          // why the remaining columns are not used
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
		c.fault("model.kind", "the model needs named columns, but the data has sparse rows: use a table such as csv or Parquet")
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
			c.has("data.group", s.Group)
		}
		c.features()
		c.readings()
		c.assumeTimes()
	}
	c.decomposition()
	c.warmStart()
	c.plan.continueLexicon()
	if err := c.err(); err != nil {
		return nil, err
	}
	c.wanted()
	c.plan.config.Unreadable = c.plan.tolerated()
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
	return p.spec.Module != nil || r.hasEvents() || len(r.Auto) > 0 || r.Label != nil && r.Label.named() || slices.ContainsFunc(r.Features, r.needsFit)
}

// Unfitted returns the Transform of a Plan that needs no fit.
func (p *Plan) Unfitted() (*Transform, error) {
	if p.NeedsFit() {
		return nil, param.Errorf(param.Invalid, "the features depend on the data: they must be fitted first")
	}
	t := &Transform{config: p.config, sparse: p.sparse, fitted: make([]fittedFeature, len(p.config.Features))}
	t.config.Read = formatsOf(p.config.Read, p.config.needs())
	for i := range t.fitted {
		t.fitted[i].Deviation = 1
	}
	if p.terms != nil {
		v, err := text.NewVectorizer(*p.terms)
		if err != nil {
			return nil, fmt.Errorf("data.text: %w", err)
		}
		t.terms = v
	}
	return t, t.layOut(p.paths)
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
func (p *Plan) LabelColumn() string { return p.config.labelColumn() }
